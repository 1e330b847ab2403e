# The standard types that a node serves, reduced to the messages that it uses. Only gRPC reflection and the JSON API read
# them. They are a module of their own, so that they cannot shadow the complete files on a user's import path.
version: v2
