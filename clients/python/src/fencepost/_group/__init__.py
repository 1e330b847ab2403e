"""A worker of a group. docs/group-protocol.md specifies its steps, its names and its labels."""
