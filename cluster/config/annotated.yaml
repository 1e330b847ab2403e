# yaml-language-server: $schema=../config.schema.json

# One of three nodes on a trusted network. Only nodeId differs between them.
cluster: orders
nodeId: n1
dataDir: /var/lib/fencepost

members:
  - n1=fencepost-1.internal:7201
  - n2=fencepost-2.internal:7201
  - n3=fencepost-3.internal:7201

clientAddress: 0.0.0.0:7101
peerAddress: 0.0.0.0:7201
# Without TLS and an access file, every machine that reaches these ports is trusted.
insecure: true

defaultTtl: 15s
diskFloor: 512MiB
