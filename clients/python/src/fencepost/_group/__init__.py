"""A worker of a group. docs/internals/group-protocol.md specifies its steps, its names and its labels."""
