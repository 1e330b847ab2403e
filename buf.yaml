version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
    - COMMENTS
breaking:
  use:
    - WIRE_JSON
    # A client that calls what is gone breaks too, and WIRE_JSON looks at messages alone.
    - PACKAGE_SERVICE_NO_DELETE
    - RPC_NO_DELETE
  ignore:
    - proto/fencepost/internal
