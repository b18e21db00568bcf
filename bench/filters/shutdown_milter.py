"""Gives an older Postfix the behaviour of `milter_default_action = shutdown`.

That value is the default on Debian 13, but Debian 12's Postfix does not know it. This milter runs
before the real one. While it cannot connect to that, it tells Postfix to close the session, and
Postfix greets with the same 421 reply. It takes its own port and the real milter's, on loopback.
"""

import socket
import socketserver
import struct
import sys

_NEGOTIATE, _CONNECT = b"O", b"C"
_ACCEPT, _SHUTDOWN = b"a", b"4"
# Protocol version 6, with no actions and no options.
_OPTIONS = struct.pack("!III", 6, 0, 0)


def _is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def main(own_port: int, milter_port: int) -> None:
    """Serve until the process is killed."""

    class Session(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            while length := self.rfile.read(4):
                command = self.rfile.read(int.from_bytes(length))[:1]
                if command == _NEGOTIATE:
                    self.reply(_NEGOTIATE + _OPTIONS)
                elif command == _CONNECT:
                    self.reply(_ACCEPT if _is_listening(milter_port) else _SHUTDOWN)

        def reply(self, packet: bytes) -> None:
            self.wfile.write(len(packet).to_bytes(4) + packet)

    socketserver.ThreadingTCPServer(("127.0.0.1", own_port), Session).serve_forever()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
