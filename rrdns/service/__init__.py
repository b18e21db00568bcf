"""The composition root: connects the server's components and publishes answer tables."""
