# Ships the node's log to Elasticsearch. Run it on every node's machine, and set ANALYTICS__Log__File=/var/lib/analytics/analytics.log.
filebeat.inputs:
  - type: filestream
    id: analytics
    paths: [/var/lib/analytics/analytics*.log]
    parsers:
      - ndjson:
          target: analytics
          add_error_key: true
    processors:
      # Use the time of the log entry instead of the time of ingestion.
      - timestamp:
          field: analytics.timestamp
          layouts: ["2006-01-02T15:04:05.000Z"]
          test: ["2026-01-31T08:15:00.123Z"]
      - copy_fields:
          fields:
            - { from: analytics.message, to: message }
            - { from: analytics.level, to: log.level }
            - { from: analytics.exception, to: error.stack_trace }
          ignore_missing: true
          fail_on_error: false
      - drop_fields:
          fields: [analytics.timestamp, analytics.message, analytics.level, analytics.exception]
          ignore_missing: true

output.elasticsearch:
  hosts: ["${ELASTICSEARCH_URL}"]
  api_key: "${ELASTICSEARCH_API_KEY}"
