"""Collects all golden query cases into one list."""

from golden.answers import ANSWERS
from golden.options import OPTIONS
from golden.protocol import PROTOCOL

CASES = (*ANSWERS, *PROTOCOL, *OPTIONS)
