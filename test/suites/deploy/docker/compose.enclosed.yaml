# Every test adds this file to the compose files. Without it, the name of a stopped node would be sent to an
# external DNS resolver.
services:
  n1: { dns: 127.0.0.1 }
  n2: { dns: 127.0.0.1 }
  n3: { dns: 127.0.0.1 }
