# The `fencepost` image. Build it with `npm run image`, or by hand in the root of the repository:
#
#     npm run build && docker build --file cluster/Dockerfile --tag fencepost .
#
# The base image only needs `node` (26 or newer) on its PATH. No step uses a shell, npm or the network.
ARG BASE_IMAGE=node:26-slim

FROM ${BASE_IMAGE} AS assembly
COPY . /source
RUN ["node", "/source/scripts/image/assemble.js", "/assembled"]

FROM ${BASE_IMAGE}
LABEL org.opencontainers.image.title="Fencepost" \
      org.opencontainers.image.version="0.9.0" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=assembly /assembled/program /opt/fencepost
COPY --from=assembly /assembled/bin /usr/local/bin
# A new volume takes its owner from this directory.
COPY --from=assembly --chown=65532:65532 /assembled/data /var/lib/fencepost
# The same for the nodes' volumes that compose.yaml first mounts in its service first-start.
COPY --from=assembly --chown=65532:65532 /assembled/nodes /nodes

# These addresses are reachable from outside, so the node needs certificates and an access file, or FENCEPOST_INSECURE=true.
ENV FENCEPOST_DATA_DIR=/var/lib/fencepost \
    FENCEPOST_CLIENT_ADDRESS=0.0.0.0:7101 \
    FENCEPOST_PEER_ADDRESS=0.0.0.0:7201 \
    FENCEPOST_HTTP_ADDRESS=0.0.0.0:7301
# A container's command line runs again after the loss of its volume, so this makes the node ignore --form.
ENV FENCEPOST_IN_IMAGE=1
# A container engine may not respond to DNS queries for a stopped container. Node.js runs two lookups at a time, so each
# such query would delay the lookups of running members for 10 s.
ENV RES_OPTIONS="timeout:1 attempts:1"
USER 65532:65532
VOLUME /var/lib/fencepost
EXPOSE 7101 7201 7301 7401
# Not /readyz: a supervisor that restarts unhealthy containers must not restart the survivors of a lost majority.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["fencepost-probe", "/livez"]
ENTRYPOINT ["fencepost"]
CMD ["start"]
