version: v2
modules:
  - path: proto
    excludes:
      - proto/standard
lint:
  use:
    - STANDARD
    - COMMENTS
breaking:
  use:
    # The package exports its proto files, so generated code must keep compiling. WIRE_JSON would allow deleting a
    # field or an enum value whose number and name are reserved, and renaming a message.
    - FILE
  ignore:
    - proto/fencepost/internal
