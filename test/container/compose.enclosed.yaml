# All that the tests add to the compose files: no resolver outside is asked for the name of a node that is down.
services:
  n1: { dns: 127.0.0.1 }
  n2: { dns: 127.0.0.1 }
  n3: { dns: 127.0.0.1 }
