# A minimal configuration: two mail filter nodes behind mx1 and mx2, and no filtered domains.
# Change every line that is marked with CHANGE.
nodes:
  server1: 192.0.2.11                          # CHANGE
  server2: 192.0.2.21                          # CHANGE

# Without further settings, the transaction check stops after MAIL FROM and misses a filter that
# lets mail through unscanned. Prepare the nodes as docs/filter-nodes.md says, then enable this:
# health:
#   transaction:
#     sender: rrdns@example.com
#     recipient: probe@check.example.com       # every node must discard its mail
#     samples: [gtube, eicar]                  # test spam and a test virus, which a node must reject

zones:
  example.com:                                 # CHANGE
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}   # CHANGE
    hosts:
      mx1: {role: primary}
      mx2: {role: primary}
