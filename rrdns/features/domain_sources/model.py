"""Constants of domain sources that code outside this feature also uses."""

# The name of the list that the API and `rrdns domain add` maintain.
API = "api"
