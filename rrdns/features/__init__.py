"""Optional features, each in a package of its own."""
