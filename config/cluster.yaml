# Three name servers that vote on node health (docs/cluster.md). The file is the same on all of them.
#
# Change every line that is marked with CHANGE, then check the file:
#   rrdns check-config -c cluster.yaml

# The servers share votes and overrides through etcd. It can run on these three machines, or on any others.
cluster:
  etcd:
    endpoints:
      - http://198.51.100.53:2379              # CHANGE; on untrusted networks, use https with ca: ca.pem
      - http://203.0.113.53:2379               # CHANGE
      - http://192.0.2.53:2379                 # CHANGE
  quorum: majority                             # remove an address when more than half see it down

nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}   # CHANGE
  server2: {primary: 192.0.2.21, secondary: 192.0.2.22}   # CHANGE
  server3: {primary: 192.0.2.31, secondary: 192.0.2.32}   # CHANGE

# To detect a node that lets spam through, add test messages: see docs/filter-nodes.md.

zones:
  example.com:                                 # CHANGE
    nameservers:
      ns1: 198.51.100.53                       # CHANGE: the public addresses of the machines
      ns2: 203.0.113.53                        # CHANGE: that run rrdns
      ns3: 192.0.2.53                          # CHANGE
    soa: {rname: hostmaster}                   # CHANGE: the zone's contact, here hostmaster@example.com
    hosts:
      mx1: {role: primary}
      mx2: {role: secondary}
      mx3: {role: secondary}
      mx4: {role: secondary}

profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com., ns3.example.com.]     # CHANGE
    mx:
      - 10 mx1.example.com.                    # CHANGE
      - 20 mx2.example.com.                    # CHANGE
      - 30 mx3.example.com.                    # CHANGE
      - 40 mx4.example.com.                    # CHANGE

domains:
  - {profile: default, names: [customer.test]} # CHANGE, or remove this line
