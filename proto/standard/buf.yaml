# The standard types that a node serves, reduced to the messages that it uses. They are a module of their own, so that
# they cannot shadow the complete files on a user's import path.
version: v2
