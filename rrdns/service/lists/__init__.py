"""The domain lists of a running server: fetched, edited, saved and published."""
