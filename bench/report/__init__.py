"""Turns the benchmark's measurements into tables, goal outcomes and a chart."""
