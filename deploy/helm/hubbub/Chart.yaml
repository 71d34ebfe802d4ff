apiVersion: v2
name: hubbub
description: A chat server. Runs as one node with an embedded store, or as a cluster on ScyllaDB or Cassandra.
type: application
version: 0.7.0
appVersion: "0.7.0"
# Required for lifecycle.preStop.sleep, because the image has no shell.
kubeVersion: ">=1.30.0-0"
