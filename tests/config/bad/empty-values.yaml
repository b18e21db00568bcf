nodes:
  server1: {primary: 192.0.2.11, secondary: 192.0.2.12}
  server2:
server: {listen: [null]}
acme: {key: }
domains:
  -
