"""A simulated filter node whose replies a test can change while it runs."""

import asyncio
import base64
from dataclasses import dataclass, field

REPLIES = {
    "greeting": "220 filter ESMTP",
    "EHLO": "250 filter",
    "MAIL": "250 ok",
    "RCPT": "250 ok",
    "DATA": "354 go on",
    "control": "250 queued",
    "gtube": "554 5.7.1 Gtube pattern",
    "eicar": "554 5.7.1 virus found",
    "RSET": "250 ok",
    "QUIT": "221 bye",
}


@dataclass
class FilterNode:
    """`replies` and `delays` (seconds) override the defaults by step; `steps` records them."""

    replies: dict[str, str] = field(default_factory=dict)
    delays: dict[str, float] = field(default_factory=dict)
    steps: list[str] = field(default_factory=list)

    async def __call__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        step = "greeting"
        while step:
            self.steps.append(step)
            if step in self.delays and await _is_closed_within(reader, self.delays[step]):
                return
            reply = self.replies.get(step, REPLIES[step])
            writer.write(f"{reply}\r\n".encode())
            if reply.startswith(("221", "421")):
                return
            if reply.startswith("354"):
                step = _sample_in(await reader.readuntil(b"\r\n.\r\n"))
            else:
                step = (await reader.readline())[:4].decode()


async def _is_closed_within(reader: asyncio.StreamReader, seconds: float) -> bool:
    try:
        return not await asyncio.wait_for(reader.read(1), seconds)
    except TimeoutError:
        return False


def _sample_in(message: bytes) -> str:
    if b"GTUBE-STANDARD" in message:
        return "gtube"
    attachment = message.partition(b"base64\r\n\r\n")[2].partition(b"--part")[0]
    return "eicar" if b"ANTIVIRUS-TEST" in base64.b64decode(attachment) else "control"
