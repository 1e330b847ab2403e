# Three nodes on one machine, without TLS, published on loopback only. See docs/operations/containers.md.
#
#     npm run image
#     docker compose -f cluster/compose.yaml up -d

x-settings: &settings
  FENCEPOST_CLUSTER: compose
  FENCEPOST_MEMBERS: n1=n1:7201,n2=n2:7201,n3=n3:7201
  FENCEPOST_INSECURE: 'true'
  FENCEPOST_API_ADDRESS: 0.0.0.0:7401
  # For commands in a container: docker compose exec n1 fencepost status
  FENCEPOST_ENDPOINTS: n1:7101,n2:7101,n3:7101

x-node: &node
  image: ${FENCEPOST_IMAGE:-fencepost}
  restart: unless-stopped
  depends_on:
    first-start: { condition: service_completed_successfully }
  # Allows time to transfer leadership and finish the open calls.
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '5' }
  # Compose does not restart unhealthy containers, so the check can use /readyz, for `depends_on` and `up --wait`.
  healthcheck:
    test: [CMD, fencepost-probe, /readyz]
    interval: 3s
    timeout: 5s
    start_period: 60s

services:
  # Lets the nodes bootstrap at the first `up`, and records that in its own volume. Lost volumes thus start no new cluster.
  first-start:
    image: ${FENCEPOST_IMAGE:-fencepost}
    command: [allow-bootstrap, --once, /var/lib/fencepost/started, /nodes/n1, /nodes/n2, /nodes/n3]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    healthcheck: { disable: true }
    volumes:
      - first-start:/var/lib/fencepost
      - n1:/nodes/n1
      - n2:/nodes/n2
      - n3:/nodes/n3
  n1:
    <<: *node
    environment:
      <<: *settings
      FENCEPOST_NODE_ID: n1
    ports:
      - 127.0.0.1:${N1_CLIENT_PORT:-7101}:7101
      - 127.0.0.1:${N1_HTTP_PORT:-7301}:7301
      - 127.0.0.1:${N1_API_PORT:-7401}:7401
    volumes:
      - n1:/var/lib/fencepost
  n2:
    <<: *node
    environment:
      <<: *settings
      FENCEPOST_NODE_ID: n2
    ports:
      - 127.0.0.1:${N2_CLIENT_PORT:-7102}:7101
      - 127.0.0.1:${N2_HTTP_PORT:-7302}:7301
      - 127.0.0.1:${N2_API_PORT:-7402}:7401
    volumes:
      - n2:/var/lib/fencepost
  n3:
    <<: *node
    environment:
      <<: *settings
      FENCEPOST_NODE_ID: n3
    ports:
      - 127.0.0.1:${N3_CLIENT_PORT:-7103}:7101
      - 127.0.0.1:${N3_HTTP_PORT:-7303}:7301
      - 127.0.0.1:${N3_API_PORT:-7403}:7401
    volumes:
      - n3:/var/lib/fencepost

volumes:
  first-start:
  n1:
  n2:
  n3:
