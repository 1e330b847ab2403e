# Overlay for compose.yaml: mutual TLS for clients and between members, and access rules. See docs/operations/containers.md.

x-tls: &tls
  environment:
    FENCEPOST_INSECURE: 'false'
    FENCEPOST_ACCESS_FILE: /etc/fencepost/access/access.json
    FENCEPOST_CLIENT_CERT_FILE: /etc/fencepost/tls/server.pem
    FENCEPOST_CLIENT_KEY_FILE: /etc/fencepost/tls/server-key.pem
    FENCEPOST_CLIENT_CA_FILE: /etc/fencepost/tls/ca.pem
    FENCEPOST_PEER_CERT_FILE: /etc/fencepost/tls/peer.pem
    FENCEPOST_PEER_KEY_FILE: /etc/fencepost/tls/peer-key.pem
    FENCEPOST_PEER_CA_FILE: /etc/fencepost/tls/peer-ca.pem
  # The key files keep their owner. The image's user reads them through this group.
  group_add:
    - '${CERT_GROUP:?set it to the id of the group that may read the keys, as printed by id -g}'

# Each node sees only its own keys. Folders are mounted, because a mounted file is not updated when it is replaced.
services:
  n1:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n1:/etc/fencepost/tls:ro
      - &access ${ACCESS_DIR:?set it to the full path of a folder that has the file access.json}:/etc/fencepost/access:ro
  n2:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n2:/etc/fencepost/tls:ro
      - *access
  n3:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n3:/etc/fencepost/tls:ro
      - *access
