"""A node's resolver: every domain exists, and a DNS block list lists no client or all."""

import enum
import socket
import threading

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

BLOCK_LIST = "dnsbl.test"


class Fault(enum.Enum):
    """What is wrong with the resolver or with the block list behind it."""

    NONE = enum.auto()
    SERVFAIL = enum.auto()
    SILENT = enum.auto()
    LIST_SILENT = enum.auto()
    ALL_LISTED = enum.auto()


class Resolver:
    """Answers on port 53 of an address until the process exits."""

    def __init__(self, address: str) -> None:
        self.address = address
        self._fault = Fault.NONE
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((address, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def fail(self, fault: Fault) -> None:
        """Show this fault from now on."""
        self._fault = fault

    def _serve(self) -> None:
        while True:
            packet, client = self._socket.recvfrom(4096)
            response = _respond(dns.message.from_wire(packet), self._fault)
            if response is not None:
                self._socket.sendto(response.to_wire(), client)


def _respond(query: dns.message.Message, fault: Fault) -> dns.message.Message | None:
    question = query.question[0]
    name = question.name.to_text(omit_final_dot=True)
    is_list = name.endswith(BLOCK_LIST)
    if fault is Fault.SILENT or (is_list and fault is Fault.LIST_SILENT):
        return None
    response = dns.message.make_response(query, recursion_available=True)
    if fault is Fault.SERVFAIL:
        response.set_rcode(dns.rcode.SERVFAIL)
    elif name.endswith(".arpa") or (is_list and fault is not Fault.ALL_LISTED):
        response.set_rcode(dns.rcode.NXDOMAIN)
    elif question.rdtype == dns.rdatatype.A:
        address = "127.0.0.2" if is_list else "203.0.113.1"
        response.answer.append(dns.rrset.from_text(question.name, 60, "IN", "A", address))
    return response
