apiVersion: v2
name: fencepost
description: A Raft-replicated lease service with fencing tokens
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.25.0-0'
