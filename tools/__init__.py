"""Development tools: the test runner, and generators for docs/, man/ and requirements/."""
