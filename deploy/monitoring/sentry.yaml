# Sends errors from the node's log to Sentry through the OpenTelemetry Collector ("contrib" distribution). The node has no Sentry client.
# The values of both variables are in Sentry's project settings, under "Client Keys (DSN)", "OpenTelemetry (OTLP)".
# The collector must be able to read the log. Run "usermod --append --groups analytics otelcol-contrib" and restart the collector.
receivers:
  filelog:
    include: [/var/lib/analytics/analytics*.log]
    operators:
      - type: json_parser
        timestamp:
          parse_from: attributes.timestamp
          layout_type: gotime
          layout: "2006-01-02T15:04:05.000Z"
        severity:
          parse_from: attributes.level
          mapping: { fatal: CRITICAL }
      - type: filter
        expr: 'attributes.level not in ["ERROR", "CRITICAL"]'
      - type: move
        from: attributes.message
        to: body

exporters:
  otlphttp:
    logs_endpoint: "${env:SENTRY_OTLP_LOGS_URL}"
    headers:
      x-sentry-auth: "sentry sentry_key=${env:SENTRY_PUBLIC_KEY}"

service:
  pipelines:
    logs:
      receivers: [filelog]
      exporters: [otlphttp]
