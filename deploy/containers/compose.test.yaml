# End-to-end test. Exits with 0 when it reads an upload from Kafka, or with 1 if none arrives within five minutes:
# docker compose -f deploy/containers/compose.yaml -f deploy/containers/compose.test.yaml run --rm uploads
name: analytics-test

services:
  kafka:
    ports: !reset []
  uploads:
    image: apache/kafka:4.1.0
    depends_on:
      node: { condition: service_healthy }
      stations: { condition: service_started }
    entrypoint: [/bin/sh, -c]
    command:
      - >-
        /opt/kafka/bin/kafka-console-consumer.sh --bootstrap-server kafka:9092 --topic MODULE-OUTPUT-EVALUATION_MODEL
        --from-beginning --max-messages 1 --timeout-ms 300000 | grep '"module"'
