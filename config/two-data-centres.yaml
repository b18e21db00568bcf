# Two data centres share the load. mx1 and mx2 have equal preferences, so senders choose one of them at
# random; mx3 and mx4 likewise. The nodes of one data centre form a pool.
# Change every line that is marked with CHANGE.
nodes:
  berlin1: {primary: 192.0.2.11, secondary: 192.0.2.12, pool: berlin}         # CHANGE
  berlin2: {primary: 192.0.2.21, secondary: 192.0.2.22, pool: berlin}         # CHANGE
  dublin1: {primary: 198.51.100.11, secondary: 198.51.100.12, pool: dublin}   # CHANGE
  dublin2: {primary: 198.51.100.21, secondary: 198.51.100.22, pool: dublin}   # CHANGE

# To detect a node that lets spam through, add test messages: see docs/filter-nodes.md.

zones:
  example.com:                                 # CHANGE
    nameservers:
      ns1: 192.0.2.53                          # CHANGE: one machine with rrdns in each
      ns2: 198.51.100.53                       # CHANGE: data centre
    soa: {rname: hostmaster}                   # CHANGE
    hosts:
      mx1: {role: primary, pool: berlin}       # CHANGE the pools, if you rename them
      mx2: {role: primary, pool: dublin}
      mx3: {role: secondary, pool: berlin}
      mx4: {role: secondary, pool: dublin}

profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]     # CHANGE
    mx:
      - 10 mx1.example.com.                    # CHANGE
      - 10 mx2.example.com.                    # CHANGE
      - 20 mx3.example.com.                    # CHANGE
      - 20 mx4.example.com.                    # CHANGE

# List only domains that are themselves delegated to rrdns. They get only the profile's records.
domains:
  - {profile: default, names: [customer.test]} # CHANGE, or remove domains
