# A minimal configuration: two mail filter nodes behind mx1 and mx2, and no filtered domains.
# Change every line that is marked with CHANGE.
nodes:
  server1: 192.0.2.11                          # CHANGE
  server2: 192.0.2.21                          # CHANGE

# To detect a node that lets spam through, add test messages: see docs/filter-nodes.md.

zones:
  example.com:                                 # CHANGE
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}   # CHANGE
    hosts:
      mx1: {role: primary}
      mx2: {role: primary}
