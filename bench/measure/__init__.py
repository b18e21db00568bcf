"""Starts servers, pins them to cores, and measures their CPU time and memory."""
