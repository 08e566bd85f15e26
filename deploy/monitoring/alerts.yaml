# Prometheus alert rules (see docs/monitoring.md). Severity "page" needs immediate attention, and "ticket" can wait for working hours.
# The "command" annotation is the first command to run. alerts.test.yaml tests the rules.
groups:
  - name: analytics
    rules:
      # A removed container disappears from DNS and does not trigger this alert. The next alert fires if no node takes over its shards.
      - alert: AnalyticsNodeMissing
        expr: up{job="analytics"} == 0 or absent(up{job="analytics"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} is unreachable"
          command: analytics cluster status
          runbook: docs/node-down.md

      # Fires for a shard that had an owner within the last day and has none now. The rule assumes a constant number of shards.
      - alert: AnalyticsShardWithoutOwner
        expr: >-
          max by (job, shard) (last_over_time(data_analysis_shard_owned{job="analytics"}[1d]))
          unless on (job, shard) data_analysis_shard_owned{job="analytics"}
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "Shard {{ $labels.shard }} has no owner, so its stations are not processed"
          command: analytics shards

      - alert: AnalyticsPartitionStopped
        expr: data_analysis_partition_stopped{job="analytics"} == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.topic }} partition {{ $labels.partition }} is stopped until an operator sets its position"
          command: analytics positions show

      # Live records wait during a warm start, so this alert and the next one do not fire while the remaining history shrinks.
      - alert: AnalyticsLagGrows
        expr: >-
          sum by (job, topic) (data_analysis_lag_records{job="analytics"}) > 10000
          and deriv(sum by (job, topic) (data_analysis_lag_records{job="analytics"})[10m:1m]) > 0
          unless on (job) deriv(sum by (job) (data_analysis_warm_records{job="analytics"})[10m:1m]) < 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.topic }}: consumer lag is {{ $value | humanize }} records and growing"
          command: analytics sources

      # Records in the internal topics (GROUP.dead-letters and GROUP.replays) do not count as uploads.
      - alert: AnalyticsNoUploads
        expr: >-
          sum by (job) (rate(data_analysis_fetched_records_total{job="analytics"}[10m])) > 0
          unless sum by (job) (rate(data_analysis_produce_seconds_count{job="analytics", topic!~".+[.](dead-letters|replays)"}[10m])) > 0
          unless deriv(sum by (job) (data_analysis_warm_records{job="analytics"})[10m:1m]) < 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Records are consumed, but no uploads are produced
          command: analytics modules list

      - alert: AnalyticsModuleSuspended
        expr: max by (job, module) (data_analysis_module_suspended{job="analytics"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.module }} is suspended, and its calls wait"
          command: analytics modules list

      - alert: AnalyticsModuleRolledBack
        expr: max by (job, module) (data_analysis_module_rolled_back{job="analytics"}) > 0
        labels: { severity: ticket }
        annotations:
          summary: "The deployed code of {{ $labels.module }} failed, and the cluster runs its previous code"
          command: analytics config show

      - alert: AnalyticsModuleFailing
        expr: max by (job, module) (data_analysis_module_failing{job="analytics"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.module }} fails in every call, and its calls become dead letters"
          command: analytics modules list

      # The range covers one record of hourly data.
      - alert: AnalyticsFailedCalls
        expr: >-
          sum by (job, module) (increase(data_analysis_calls_total{job="analytics", outcome=~"error|timeout"}[70m]))
          > 0.01 * sum by (job, module) (increase(data_analysis_calls_total{job="analytics"}[70m]))
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "More than 1% of the calls of {{ $labels.module }} fail"
          command: analytics dead-letters list

      - alert: AnalyticsDeadLetters
        expr: >-
          sum by (job) (rate(data_analysis_dead_letters_total{job="analytics"}[10m]))
          > 0.05 * sum by (job) (rate(data_analysis_fetched_records_total{job="analytics"}[10m]))
        for: 10m
        labels: { severity: page }
        annotations:
          summary: Dead letters exceed 5% of the consumed records
          command: analytics dead-letters list --since 1h

      # Processing time minus call time is waiting time, nearly always for a free slot in the pool.
      - alert: AnalyticsPoolFull
        expr: >-
          (sum by (job, instance) (rate(data_analysis_processing_seconds_sum{job="analytics"}[5m]))
          - sum by (job, instance) (rate(data_analysis_call_seconds_sum{job="analytics"}[5m])))
          / sum by (job, instance) (rate(data_analysis_processing_seconds_count{job="analytics"}[5m])) > 2
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }}: module calls wait {{ $value | humanizeDuration }} for a free slot in their pool"
          command: analytics modules list

      # Both errors are summed over the same periods of the last day. The last line requires a whole day of scores.
      - alert: AnalyticsForecastWorseThanYesterday
        expr: >-
          sum by (job, module) (increase(data_analysis_forecast_absolute_error_total{job="analytics", yesterday="known"}[1d]))
          / sum by (job, module) (increase(data_analysis_forecast_yesterday_absolute_error_total{job="analytics"}[1d])) > 1.01
          and on (job, module) last_over_time(data_analysis_forecast_values_total{job="analytics", yesterday="known"}[1d] offset 1d)
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.module }}: the forecast error of the last day is {{ $value | humanizePercentage }} of the error of yesterday's values"
          command: analytics modules list

      # Results are uploaded meanwhile. They are lost to the history only if Kafka's retention removes them first.
      - alert: AnalyticsHistoryBehind
        expr: max by (job, topic) (data_analysis_history_lag_seconds{job="analytics"}) > 600
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.topic }}: the result history is {{ $value | humanizeDuration }} behind"
          command: analytics cluster status

      - alert: AnalyticsHistoryFails
        expr: sum by (job, operation) (increase(data_analysis_history_errors_total{job="analytics"}[10m])) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The result history keeps failing in the operation {{ $labels.operation }}"
          command: analytics cluster status

      # This rule watches the fleet as a whole. While most connectors are unknown, the others are not representative, and the next alert fires.
      - alert: AnalyticsGunsDown
        expr: >-
          sum by (job) (data_analysis_guns{job="analytics", state=~"faulted|unavailable|offline"})
          / sum by (job) (data_analysis_guns{job="analytics", state!="unknown"}) > 0.03
          unless sum by (job) (data_analysis_guns{job="analytics", state="unknown"}) / sum by (job) (data_analysis_guns{job="analytics"}) > 0.5
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the connectors are down"
          command: analytics stations --state down

      - alert: AnalyticsGunsUnknown
        expr: sum by (job) (data_analysis_guns{job="analytics", state="unknown"}) / sum by (job) (data_analysis_guns{job="analytics"}) > 0.5
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: >-
            The state of {{ $value | humanizePercentage }} of the connectors is unknown.
            The OCPP backend may be down, or a new installation has no statuses yet and needs a warm start
          command: analytics cluster status

      - alert: AnalyticsCheckpointFails
        expr: sum by (job, instance) (rate(data_analysis_checkpoint_failures_total{job="analytics", outcome!="fenced"}[5m])) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot write checkpoints to the database, so consumption and uploads stall"
          command: analytics cluster status

      - alert: AnalyticsCheckpointSlow
        expr: histogram_quantile(0.95, sum by (job, instance, le) (rate(data_analysis_checkpoint_seconds_bucket{job="analytics"}[5m]))) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }}: the 95th percentile of the checkpoint duration is {{ $value | humanizeDuration }}"
          command: analytics store show

      - alert: AnalyticsNotificationsBlocked
        expr: max by (job, target) (data_analysis_notification_blocked{job="analytics"}) > 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "Notifications to {{ $labels.target }} are failing or paused, so outages are not reported"
          command: analytics cluster status

      - alert: AnalyticsRecordsMissing
        expr: data_analysis_missing_records_total{job="analytics"} > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.topic }}: records sent between shards are missing"
          command: analytics shards

      - alert: AnalyticsDiskFull
        expr: >-
          node_filesystem_avail_bytes{job="machines"} / node_filesystem_size_bytes{job="machines"} < 0.1
          or predict_linear(node_filesystem_avail_bytes{job="machines"}[6h], 24 * 3600) < 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.mountpoint }} is nearly full or is predicted to be full within a day"
          command: analytics store show
