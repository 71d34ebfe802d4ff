# Adds two nodes to the profile that HUBBUB_DATABASE names: scylla or cassandra. See docs/operate/compose.md.
# They mount the first node's volume, to share its files, and keep their own data in subdirectories.

x-first: &first
  environment:
    HUBBUB_CLUSTER_LISTEN: 0.0.0.0:7000
    HUBBUB_CLUSTER_ADVERTISE: hubbub:7000

services:
  node-on-cassandra: *first
  node-on-scylla: *first

  node-2:
    extends: &first-node
      file: compose.yaml
      service: node-on-${HUBBUB_DATABASE:?set HUBBUB_DATABASE to scylla or cassandra}
    build: !reset null
    networks: !override [default]
    ports: !override ["127.0.0.1:8082:8080"]
    environment:
      HUBBUB_NODE_DATA_DIR: ${HUBBUB_NODE_DATA_DIR:-/data}/node-2
      HUBBUB_CLUSTER_LISTEN: 0.0.0.0:7000
      HUBBUB_CLUSTER_ADVERTISE: node-2:7000

  node-3:
    extends: *first-node
    build: !reset null
    networks: !override [default]
    ports: !override ["127.0.0.1:8083:8080"]
    environment:
      HUBBUB_NODE_DATA_DIR: ${HUBBUB_NODE_DATA_DIR:-/data}/node-3
      HUBBUB_CLUSTER_LISTEN: 0.0.0.0:7000
      HUBBUB_CLUSTER_ADVERTISE: node-3:7000

  prometheus:
    volumes: ["./cluster-targets.yml:/etc/prometheus/targets.yml:ro"]
