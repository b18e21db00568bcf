# Only the MX host names are delegated to rrdns, each as a zone of its own. Your own zone and the
# zones of all customers stay where they are. Use this same file on all name servers.
#
# `rrdns init example.com --pool` writes a file like this from your present MX records, and prints
# the changes for your zone. docs/go-live.md has all steps.
nodes:
  server1: 192.0.2.11   # CHANGE; with IPv6: [192.0.2.11, "2001:db8::11"]
  server2: 192.0.2.21   # CHANGE
  server3: 192.0.2.31   # CHANGE

delegated:
  nameservers: [ns1.example.com, ns2.example.com]                               # CHANGE
  hosts: [mx1.example.com, mx2.example.com, mx3.example.com, mx4.example.com]   # CHANGE

# The addresses of all name servers. With the shared secret, a drain reaches all of them.
# peers: {servers: [198.51.100.53, 203.0.113.53], secret_file: peers.key}

# Alert if the parent zone no longer delegates the hosts to these name servers.
# monitor_delegation: true

# Notifications. The file has one Apprise URL on each line (docs/alerts.md).
# alerts: {apprise_file: notify.urls}

# The default checks send no message, and so miss a node that lets mail through unfiltered.
# Prepare the nodes as docs/filter-nodes.md says, then enable this:
# health:
#   transaction:
#     sender: rrdns@monitor.example.com        # its SPF record must list the name servers
#     recipient: probe@check.example.com       # every node must discard its mail
#     samples: [gtube, eicar]                  # test spam and a test virus, which a node must reject
