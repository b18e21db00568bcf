"""Helpers that build, send and check DNS messages and other network traffic."""
