# Only the four MX names are delegated to rrdns, each as a zone of its own. Your own zone and the zones
# of all customers stay where they are. Most operators can start with this file.
#
# The zone example.com then needs these records (CHANGE the names and addresses):
#   mx1  NS ns1        mx2  NS ns1        mx3  NS ns1        mx4  NS ns1
#   mx1  NS ns2        mx2  NS ns2        mx3  NS ns2        mx4  NS ns2
#   ns1  A  198.51.100.53                 ns2  A  203.0.113.53
# and every customer still has MX 10 mx1, 20 mx2, 30 mx3 and 40 mx4.
nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}   # CHANGE
  server2: {primary: 192.0.2.21, secondary: 192.0.2.22}   # CHANGE
  server3: {primary: 192.0.2.31, secondary: 192.0.2.32}   # CHANGE

# Without further settings, the transaction check stops after MAIL FROM and misses a filter that
# lets mail through unscanned. Prepare the nodes as docs/filter-nodes.md says, then enable this:
# health:
#   transaction:
#     sender: rrdns@example.com
#     recipient: probe@check.example.com       # every node must discard its mail
#     samples: [gtube, eicar]                  # test spam and a test virus, which a node must reject

# The key "" means the zone's own name, which is the host here. The lists after the name servers are
# empty, because their addresses are in another zone.
zones:
  mx1.example.com:                                        # CHANGE
    nameservers: {ns1.example.com: [], ns2.example.com: []}   # CHANGE
    hosts: {"": {role: primary}}
  mx2.example.com:                                        # CHANGE
    nameservers: {ns1.example.com: [], ns2.example.com: []}   # CHANGE
    hosts: {"": {role: secondary}}
  mx3.example.com:                                        # CHANGE
    nameservers: {ns1.example.com: [], ns2.example.com: []}   # CHANGE
    hosts: {"": {role: secondary}}
  mx4.example.com:                                        # CHANGE
    nameservers: {ns1.example.com: [], ns2.example.com: []}   # CHANGE
    hosts: {"": {role: secondary}}
