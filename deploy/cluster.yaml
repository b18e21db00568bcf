# A demo cluster: three rrdns servers that share one etcd.
#
#   docker compose -f deploy/cluster.yaml up --build
#   docker compose -f deploy/cluster.yaml exec ns1 rrdns node down server1 --for 10m
#   docker compose -f deploy/cluster.yaml exec ns2 rrdns status
#   dig @127.0.0.1 -p 5351 mx1.example.com A +short     (ns1; 5352 and 5353 are ns2 and ns3)
#
# One etcd is enough for a trial. To survive the loss of a machine, run three etcd members.

x-rrdns: &rrdns
  build: {context: .., dockerfile: Dockerfile}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: ["/run/rrdns:uid=10053,gid=10053,mode=0755", "/var/lib/rrdns:uid=10053,gid=10053,mode=0750"]
  volumes: ["./rrdns:/etc/rrdns:ro"]
  command: ["-c", "/etc/rrdns/cluster.yaml", "serve"]
  depends_on: [etcd]

services:
  ns1: {<<: *rrdns, hostname: ns1, ports: ["127.0.0.1:5351:53/udp", "127.0.0.1:5351:53/tcp"]}
  ns2: {<<: *rrdns, hostname: ns2, ports: ["127.0.0.1:5352:53/udp", "127.0.0.1:5352:53/tcp"]}
  ns3: {<<: *rrdns, hostname: ns3, ports: ["127.0.0.1:5353:53/udp", "127.0.0.1:5353:53/tcp"]}

  etcd:
    build:
      dockerfile_inline: |
        FROM debian:13-slim
        RUN apt-get update && apt-get install --yes --no-install-recommends etcd-server
    image: rrdns-etcd
    restart: unless-stopped
    command:
      - etcd
      - --data-dir=/data
      - --auto-compaction-retention=1h
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://etcd:2379
    volumes: ["etcd-data:/data"]

volumes: {etcd-data: {}}
