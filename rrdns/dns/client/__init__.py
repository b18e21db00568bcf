"""A DNS client, for features that query resolvers and other name servers."""
