# On top of compose.yaml: mutual TLS for clients and between members. "Containers" in README.md has the commands.

x-tls: &tls
  environment:
    FENCEPOST_INSECURE: 'false'
    FENCEPOST_CLIENT_CERT_FILE: /etc/fencepost/tls/server.pem
    FENCEPOST_CLIENT_KEY_FILE: /etc/fencepost/tls/server-key.pem
    FENCEPOST_CLIENT_CA_FILE: /etc/fencepost/tls/ca.pem
    FENCEPOST_PEER_CERT_FILE: /etc/fencepost/tls/peer.pem
    FENCEPOST_PEER_KEY_FILE: /etc/fencepost/tls/peer-key.pem
    FENCEPOST_PEER_CA_FILE: /etc/fencepost/tls/peer-ca.pem
  # The keys stay their owner's; the user of the image reads them as one of their group.
  group_add:
    - '${CERT_GROUP:?set it to the number of the group that may read the keys, as id -g prints it}'

# Each node sees its own keys only. Folders, not files: a mounted file stays the old one when it is replaced.
services:
  n1:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n1:/etc/fencepost/tls:ro
  n2:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n2:/etc/fencepost/tls:ro
  n3:
    <<: *tls
    volumes:
      - ${CERT_DIR:-../.fencepost/certs}/n3:/etc/fencepost/tls:ro
