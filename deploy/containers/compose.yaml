# The complete system on one machine (see docs/deployment.md#docker-compose): docker compose -f deploy/containers/compose.yaml up -d
name: analytics

x-analytics: &analytics
  image: analytics-actors
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp, /var/lib/analytics]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Generates passwords, tokens and a certificate at the first start, then exits.
  secrets:
    image: analytics-actors
    pull_policy: build
    build:
      context: ../..
      dockerfile: deploy/containers/Dockerfile
      args: { TIME_ZONE: "${TIME_ZONE:?Set TIME_ZONE to the time zone of your stations, such as Europe/Berlin}" }
    user: "0:0"
    entrypoint: [/bin/sh, /secrets.sh]
    command: []
    network_mode: none
    healthcheck: { disable: true }
    volumes: ["./secrets.sh:/secrets.sh:ro", "secrets:/secrets", "tls:/tls"]

  kafka:
    image: apache/kafka:4.1.0
    restart: unless-stopped
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9094,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:9092,OUTSIDE://127.0.0.1:9094
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # The broker creates a topic when the first record is sent to it.
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "true"
      KAFKA_NUM_PARTITIONS: 4
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    # For producers and consumers on this machine.
    ports: ["127.0.0.1:9094:9094"]
    volumes: ["kafka:/var/lib/kafka/data"]
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/9092"]
      interval: 5s
      retries: 24

  postgres:
    image: postgres:15.13
    restart: unless-stopped
    depends_on:
      secrets: { condition: service_completed_successfully }
    environment:
      POSTGRES_USER: analytics
      POSTGRES_PASSWORD_FILE: /secrets/postgres
    shm_size: 256m
    volumes: ["postgres:/var/lib/postgresql/data", "secrets:/secrets:ro"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, analytics]
      interval: 5s
      retries: 24

  node:
    <<: *analytics
    scale: 3
    depends_on:
      secrets: { condition: service_completed_successfully }
      kafka: { condition: service_healthy }
      postgres: { condition: service_healthy }
    environment:
      KAFKA_BOOTSTRAP_SERVERS: kafka:9092
      # The database address is in production.json.
      PGPASSFILE: /secrets/pgpass
      ANALYTICS__Http__Host: 0.0.0.0
      ANALYTICS__Http__Tokens: >-
        [{"name": "ops", "tokenFile": "/secrets/ops", "rights": "steer"},
        {"name": "prometheus", "tokenFile": "/secrets/prometheus", "rights": "read"}]
      ANALYTICS__Metrics__Host: 0.0.0.0
      ANALYTICS__Cluster__TokenFile: /secrets/cluster
      ANALYTICS__Grpc__Host: 0.0.0.0
    # Longer than stopDeadlineSeconds, so that a node can hand over its shards before it exits.
    stop_grace_period: 60s
    # Mounts your modules from the directory that ./analytics also uses.
    volumes: ["secrets:/secrets:ro", "../../cluster-config/modules:/etc/analytics/modules:ro"]

  # Simulated stations. If your own stations send to Kafka, disable them with --scale stations=0.
  stations:
    <<: *analytics
    depends_on:
      kafka: { condition: service_healthy }
    command: [simulate, --pipeline, /etc/analytics/pipeline.json, --bootstrap, "kafka:9092", --stations, "200", --rate, "100"]
    healthcheck: { disable: true }

  nginx:
    image: nginx:1.28.0
    restart: unless-stopped
    depends_on:
      node: { condition: service_healthy, restart: true }
    ports: ["127.0.0.1:8443:443"]
    volumes: ["../nginx/analytics.conf:/etc/nginx/conf.d/default.conf:ro", "tls:/etc/nginx/tls:ro"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    depends_on:
      secrets: { condition: service_completed_successfully }
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ../monitoring/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - secrets:/etc/prometheus/secrets:ro
      - prometheus:/prometheus

  # Exports the disk usage of the volumes.
  machine:
    image: prom/node-exporter:v1.9.1
    restart: unless-stopped
    volumes: ["kafka:/volumes/kafka:ro", "postgres:/volumes/postgres:ro"]

  grafana:
    image: grafana/grafana:12.1.1
    restart: unless-stopped
    depends_on:
      secrets: { condition: service_completed_successfully }
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /secrets/grafana
      GF_ANALYTICS_REPORTING_ENABLED: "false"
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ../monitoring/grafana/provisioning:/etc/grafana/provisioning:ro
      - ../monitoring/grafana/analytics.json:/etc/grafana/dashboards/analytics.json:ro
      - secrets:/secrets:ro
      - grafana:/var/lib/grafana

volumes:
  secrets:
  tls:
  kafka:
  postgres:
  prometheus:
  grafana:
