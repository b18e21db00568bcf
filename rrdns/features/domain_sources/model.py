"""The values of domain sources that the core uses too."""

# The name of the list that the API and `rrdns domain add` maintain.
API = "api"
