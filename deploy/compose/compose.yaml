# Hubbub on one machine. To add an optional profile, also name a storage profile: core, scylla or cassandra.
#
#   docker compose up -d                                                embedded store, like --profile core
#   docker compose --profile scylla up -d                               ScyllaDB (see docs/operate/scylladb.md for its licence)
#   docker compose --profile cassandra up -d                            Cassandra
#   docker compose --profile scylla --profile s3 --profile opensearch up -d    a bucket and a shared index (see services.env)
#   docker compose --profile core --profile redis up -d                 Redis, with HUBBUB_REDIS_URL=redis://redis:6379 in .env
#   docker compose --profile core --profile observability up -d         Prometheus on port 9095, and Grafana on port 3000
#   docker compose --profile core --profile turn --profile livekit up -d    media servers (see docs/operate/call-servers.md)
#
# Keep your profiles (COMPOSE_PROFILES) and every HUBBUB_ setting in .env. Nodes see the directory ./config as /config.
# To run a released image instead of compiling, set HUBBUB_IMAGE and HUBBUB_VERSION (see docs/operate/compose.md).
# To create the administrator, open the set-up link that `docker compose logs node` shows, or run
# `docker compose exec node hubbub user add NAME`. Other users then need an invitation.

name: hubbub

x-hubbub: &hubbub
  image: ${HUBBUB_IMAGE:-hubbub}:${HUBBUB_VERSION:-local}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Covers draining (twice node.drain_ms) and a slow final flush.
  stop_grace_period: 90s
  # For a TLS proxy on the host (../proxy). HUBBUB_PORT publishes another address, such as 0.0.0.0:443.
  ports: ["${HUBBUB_PORT:-127.0.0.1:${HUBBUB_LOOPBACK_PORT:-8080}}:8080"]
  env_file:
    # With HUBBUB_PORT, this path does not exist, because clients might then reach the node without a proxy.
    - {path: "loopback${HUBBUB_PORT:+-unused}.env", required: false}
    - variables.env
  volumes: ["data:/data", &config "./config:/config:ro"]
  networks:
    default:
      # One scrape target for all storage profiles.
      aliases: [hubbub]

# Only one service of a profile builds the image, because two builds of one tag can conflict.
x-node: &node
  <<: *hubbub
  build:
    context: ../..
    dockerfile: deploy/Dockerfile
    args:
      VARIANT: ${HUBBUB_VARIANT:-distroless}

x-settings: &settings
  HUBBUB_LISTEN_ADMIN: 0.0.0.0:9090
  # It must stay in one place when a restore changes the data directory.
  HUBBUB_PRIVACY_LEDGER: ${HUBBUB_PRIVACY_LEDGER-/data/erasures.jsonl}
  HUBBUB_CALLS_LIVEKIT_API_URL: ${HUBBUB_CALLS_LIVEKIT_API_URL:-http://livekit:7880}
  HUBBUB_CALLS_LIVEKIT_KEY: ${HUBBUB_CALLS_LIVEKIT_KEY:-hubbub}

x-on-cassandra: &on-cassandra
  <<: *settings
  HUBBUB_STORE_BACKEND: cql
  # To use a bucket instead, set this variable to an empty value.
  HUBBUB_FILES_DIR: ${HUBBUB_FILES_DIR-/data/files}
  HUBBUB_CQL_CONTACT_POINTS: cassandra:9042

x-on-scylla: &on-scylla
  <<: *on-cassandra
  HUBBUB_CQL_CONTACT_POINTS: scylla:9042

services:
  node:
    <<: *node
    # Compose selects the empty name when no profile is given.
    profiles: [core, ""]
    environment: *settings

  node-on-cassandra:
    <<: *node
    profiles: [cassandra]
    environment: *on-cassandra
    # HUBBUB_VOLUME=data keeps the volume of `node`, after a move from the embedded store.
    volumes: ["${HUBBUB_VOLUME:-data-on-cassandra}:/data", *config]
    depends_on:
      schema: {condition: service_completed_successfully}

  # Applies schema migrations and exits.
  schema: &schema
    <<: *hubbub
    profiles: [cassandra]
    restart: "no"
    ports: []
    volumes: [*config]
    networks: [default]
    healthcheck: {disable: true}
    command: [schema, migrate, --replication, "1"]
    environment: *on-cassandra
    depends_on:
      cassandra: {condition: service_healthy}

  cassandra:
    profiles: [cassandra]
    image: cassandra:5.0
    restart: unless-stopped
    environment:
      MAX_HEAP_SIZE: 1G
      HEAP_NEWSIZE: 256M
      JVM_EXTRA_OPTS: -Dcassandra.config=file:///etc/hubbub/cassandra.yaml
    volumes:
      - ./cassandra.yaml:/etc/hubbub/cassandra.yaml:ro
      - cassandra:/var/lib/cassandra
    healthcheck:
      test: [CMD, cqlsh, cassandra, -e, "SELECT release_version FROM system.local"]
      interval: 10s
      timeout: 10s
      start_period: 120s

  node-on-scylla:
    <<: *node
    profiles: [scylla]
    environment: *on-scylla
    volumes: ["${HUBBUB_VOLUME:-data-on-scylla}:/data", *config]
    depends_on:
      schema-on-scylla: {condition: service_completed_successfully}

  schema-on-scylla:
    <<: *schema
    profiles: [scylla]
    environment: *on-scylla
    depends_on:
      scylla: {condition: service_healthy}

  scylla:
    profiles: [scylla]
    image: scylladb/scylla:2026.1
    restart: unless-stopped
    # The default commit log mode is safe too, but it limits the message rate of a busy room.
    command: [--smp=2, --memory=2G, --overprovisioned=1, --commitlog-sync=batch]
    volumes: ["scylla:/var/lib/scylla"]
    healthcheck:
      test: [CMD, cqlsh, scylla, -e, "SELECT release_version FROM system.local"]
      interval: 10s
      timeout: 10s
      start_period: 120s

  s3:
    profiles: [s3]
    image: chrislusf/seaweedfs:4.18
    restart: unless-stopped
    environment:
      AWS_ACCESS_KEY_ID: ${HUBBUB_FILES_S3_ACCESS_KEY:-hubbub}
      AWS_SECRET_ACCESS_KEY: ${HUBBUB_FILES_S3_SECRET:-}
      BUCKET: ${HUBBUB_FILES_S3_BUCKET:-hubbub}
    entrypoint: [sh, -c]
    # The master, volume server and filer have no authentication, so they listen on loopback.
    command:
      - |
        : "$${AWS_SECRET_ACCESS_KEY:?set HUBBUB_FILES_S3_SECRET}"
        until echo s3.bucket.list | weed shell -master=127.0.0.1:9333 | grep -qw "$$BUCKET"; do
          echo "s3.bucket.create -name $$BUCKET" | weed shell -master=127.0.0.1:9333
          sleep 1
        done &
        exec weed server -dir=/data -ip=127.0.0.1 -volume.max=0 -master.volumeSizeLimitMB=256 -s3 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0
    volumes: ["s3:/data"]

  # Runs without authentication, so do not publish its port.
  opensearch:
    profiles: [opensearch]
    image: opensearchproject/opensearch:2.19.3
    restart: unless-stopped
    environment:
      discovery.type: single-node
      DISABLE_INSTALL_DEMO_CONFIG: "true"
      DISABLE_SECURITY_PLUGIN: "true"
      OPENSEARCH_JAVA_OPTS: -Xms512m -Xmx512m
    ulimits:
      nofile: 65536
    volumes: ["opensearch:/usr/share/opensearch/data"]

  # Holds only disposable data, so persistence is off.
  redis:
    profiles: [redis]
    image: valkey/valkey:8-alpine
    restart: unless-stopped
    command: [valkey-server, --save, "", --appendonly, "no", --maxmemory, 64mb]
    # As root, the entrypoint would switch users, which needs capabilities.
    user: valkey
    read_only: true
    cap_drop: [ALL]

  turn:
    profiles: [turn]
    image: coturn/coturn:4.6.1
    restart: unless-stopped
    # Publishing the range of relay ports would start a proxy for each.
    network_mode: host
    environment:
      SECRET: ${HUBBUB_CALLS_TURN_SECRET:-}
      PUBLIC_IP: ${HUBBUB_PUBLIC_IP:-}
    entrypoint: [sh, -c]
    command:
      - >-
        exec turnserver -c /etc/hubbub/turnserver.conf
        --static-auth-secret="$${SECRET:?set HUBBUB_CALLS_TURN_SECRET}" --external-ip="$${PUBLIC_IP:?set HUBBUB_PUBLIC_IP}"
    volumes: ["./turnserver.conf:/etc/hubbub/turnserver.conf:ro"]

  livekit:
    profiles: [livekit]
    image: livekit/livekit-server:v1.13.5
    restart: unless-stopped
    user: "65532"
    read_only: true
    cap_drop: [ALL]
    # Publish 7880 through a TLS proxy. The other two ports carry media.
    ports: ["127.0.0.1:7880:7880", "7881:7881", "7882:7882/udp"]
    environment:
      LIVEKIT_KEYS: "${HUBBUB_CALLS_LIVEKIT_KEY:-hubbub}: ${HUBBUB_CALLS_LIVEKIT_SECRET:-}"
      # Without `stun_servers`, LiveKit uses public ones.
      LIVEKIT_CONFIG: |
        port: 7880
        room: {auto_create: false}
        rtc:
          tcp_port: 7881
          udp_port: 7882
          use_external_ip: false
          node_ip: ${HUBBUB_PUBLIC_IP:-127.0.0.1}
          stun_servers: ["${HUBBUB_PUBLIC_IP:-127.0.0.1}:3478"]

  prometheus:
    profiles: [observability]
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9095:9090"]
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      # The error budget panels cover 30 days.
      - --storage.tsdb.retention.time=31d
      # Alerts link to the runbooks that Prometheus serves.
      - --web.console.templates=/etc/prometheus/consoles
      - --web.external-url=http://127.0.0.1:9095
    # Mounted one by one, because Docker Desktop can fail to mount targets.yml inside another bind mount.
    volumes:
      - ../../monitoring/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../../monitoring/prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - ../../monitoring/prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - ../../monitoring/prometheus/consoles:/etc/prometheus/consoles:ro
      - ./targets.yml:/etc/prometheus/targets.yml:ro
      - prometheus:/prometheus

  grafana:
    profiles: [observability]
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    ports: ["127.0.0.1:3000:3000"]
    environment:
      HUBBUB_PROMETHEUS: http://prometheus:9090
      HUBBUB_DASHBOARDS: /srv/dashboards
    volumes:
      - ../../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../../grafana/dashboards:/srv/dashboards:ro
      - grafana:/var/lib/grafana

networks:
  default:

volumes:
  data:
  data-on-cassandra:
  cassandra:
  data-on-scylla:
  scylla:
  s3:
  opensearch:
  prometheus:
  grafana:
