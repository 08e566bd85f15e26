# Tests when the alerts fire and when they do not. Run: promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a healthy cluster fires no alert
    interval: 1m
    input_series:
      - { series: 'up{job="analytics", instance="a"}', values: 1x60 }
      - { series: 'data_analysis_shard_owned{job="analytics", instance="a", shard="0"}', values: 1x60 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="T", partition="0"}', values: 20 0 35 5x57 }
      - { series: 'data_analysis_fetched_records_total{job="analytics", instance="a", topic="T"}', values: 0+600x60 }
      - { series: 'data_analysis_produce_seconds_count{job="analytics", instance="a", topic="OUT"}', values: 0+60x60 }
      - { series: 'data_analysis_dead_letters_total{job="analytics", instance="a", topic="T", reason="no-id"}', values: 0+1x60 }
      - { series: 'data_analysis_processing_seconds_sum{job="analytics", instance="a"}', values: 0+90x60 }
      - { series: 'data_analysis_processing_seconds_count{job="analytics", instance="a"}', values: 0+600x60 }
      - { series: 'data_analysis_call_seconds_sum{job="analytics", instance="a", module="m", outcome="result"}', values: 0+60x60 }
      - { series: 'data_analysis_checkpoint_failures_total{job="analytics", instance="a", outcome="fenced"}', values: 0+1x60 }
      - { series: 'data_analysis_checkpoint_seconds_bucket{job="analytics", instance="a", le="0.1"}', values: 0+60x60 }
      - { series: 'data_analysis_checkpoint_seconds_bucket{job="analytics", instance="a", le="+Inf"}', values: 0+60x60 }
      - { series: 'node_filesystem_avail_bytes{job="machines", instance="a", mountpoint="/"}', values: 50x60 }
      - { series: 'node_filesystem_size_bytes{job="machines", instance="a", mountpoint="/"}', values: 100x60 }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 60m, exp_samples: [] }

  - name: a node stops and leaves a shard without an owner
    interval: 1m
    input_series:
      - { series: 'up{job="analytics", instance="a"}', values: 1x60 }
      - { series: 'up{job="analytics", instance="b"}', values: 1x29 0x30 }
      - { series: 'data_analysis_shard_owned{job="analytics", instance="a", shard="0"}', values: 1x60 }
      - { series: 'data_analysis_shard_owned{job="analytics", instance="b", shard="1"}', values: 1x29 stale }
      # This shard fails over to node a.
      - { series: 'data_analysis_shard_owned{job="analytics", instance="b", shard="2"}', values: 1x29 stale }
      - { series: 'data_analysis_shard_owned{job="analytics", instance="a", shard="2"}', values: _x30 1x30 }
    alert_rule_test:
      - alertname: AnalyticsNodeMissing
        eval_time: 31m
        exp_alerts: []
      - alertname: AnalyticsNodeMissing
        eval_time: 33m
        exp_alerts:
          - exp_labels: { job: analytics, instance: b, severity: page }
            exp_annotations: { summary: Node b is unreachable, command: analytics cluster status, runbook: docs/node-down.md }
      - alertname: AnalyticsShardWithoutOwner
        eval_time: 33m
        exp_alerts:
          - exp_labels: { job: analytics, shard: "1", severity: page }
            exp_annotations: { summary: "Shard 1 has no owner, so its stations are not processed", command: analytics shards }

  - name: no node is running
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="AnalyticsNodeMissing", alertstate="firing", job="analytics", severity="page"}', value: 1 }

  - name: lag grows and no uploads are produced
    interval: 1m
    input_series:
      - { series: 'up{job="analytics", instance="a"}', values: 1x60 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="T", partition="0"}', values: 0+1000x60 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="b", topic="T", partition="1"}', values: 0+1000x60 }
      # This lag is high but shrinking.
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="U", partition="0"}', values: 100000-1000x60 }
      - { series: 'data_analysis_fetched_records_total{job="analytics", instance="a", topic="T"}', values: 0+600x60 }
      - { series: 'data_analysis_produce_seconds_count{job="analytics", instance="a", topic="OUT"}', values: 5x60 }
      - { series: 'data_analysis_produce_seconds_count{job="analytics", instance="a", topic="analytics.dead-letters"}', values: 0+60x60 }
    alert_rule_test:
      - alertname: AnalyticsLagGrows
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: analytics, topic: T, severity: page }
            exp_annotations: { summary: "T: consumer lag is 60k records and growing", command: analytics sources }
      - alertname: AnalyticsNoUploads
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: analytics, severity: page }
            exp_annotations: { summary: "Records are consumed, but no uploads are produced", command: analytics modules list }

  - name: one module is suspended and another one fails
    interval: 1m
    input_series:
      - { series: 'data_analysis_module_suspended{job="analytics", instance="a", module="m"}', values: 0x4 1x10 0x10 }
      - { series: 'data_analysis_module_suspended{job="analytics", instance="b", module="m"}', values: 0x25 }
      - { series: 'data_analysis_module_failing{job="analytics", instance="a", module="n"}', values: 1x25 }
    alert_rule_test:
      - alertname: AnalyticsModuleSuspended
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: analytics, module: m, severity: page }
            exp_annotations: { summary: "m is suspended, and its calls wait", command: analytics modules list }
      - alertname: AnalyticsModuleSuspended
        eval_time: 20m
        exp_alerts: []
      - alertname: AnalyticsModuleFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: analytics, module: n, severity: page }
            exp_annotations: { summary: "n fails in every call, and its calls become dead letters", command: analytics modules list }

  - name: a fifth of one hourly record fails, and another module has one bad station
    interval: 1m
    input_series:
      - { series: 'data_analysis_calls_total{job="analytics", instance="a", module="m", outcome="result"}', values: 100x9 180x59 280x30 }
      - { series: 'data_analysis_calls_total{job="analytics", instance="a", module="m", outcome="error"}', values: 0x9 20x90 }
      - { series: 'data_analysis_calls_total{job="analytics", instance="a", module="n", outcome="nothing"}', values: 0+1000x100 }
      - { series: 'data_analysis_calls_total{job="analytics", instance="a", module="n", outcome="timeout"}', values: 0+1x100 }
    alert_rule_test:
      - alertname: AnalyticsFailedCalls
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: analytics, module: m, severity: ticket }
            exp_annotations: { summary: "More than 1% of the calls of m fail", command: analytics dead-letters list }
      - alertname: AnalyticsFailedCalls
        eval_time: 90m
        exp_alerts: []

  - name: a module is rolled back until the next deployment
    interval: 1m
    input_series:
      - { series: 'data_analysis_module_rolled_back{job="analytics", instance="a", module="m"}', values: 0x4 1x10 0x10 }
    alert_rule_test:
      - alertname: AnalyticsModuleRolledBack
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: analytics, module: m, severity: ticket }
            exp_annotations: { summary: "The deployed code of m failed, and the cluster runs its previous code", command: analytics config show }
      - alertname: AnalyticsModuleRolledBack
        eval_time: 20m
        exp_alerts: []

  - name: a warm start makes progress for 30 minutes and then stalls
    interval: 1m
    input_series:
      - { series: 'up{job="analytics", instance="a"}', values: 1x60 }
      - { series: 'data_analysis_warm_records{job="analytics", instance="a"}', values: 100000-1000x30 70000x30 }
      - { series: 'data_analysis_lag_records{job="analytics", instance="a", topic="T", partition="0"}', values: 0+1000x60 }
      - { series: 'data_analysis_fetched_records_total{job="analytics", instance="a", topic="U"}', values: 0+600x60 }
    promql_expr_test:
      - expr: count(ALERTS{alertname=~"AnalyticsLagGrows|AnalyticsNoUploads", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count(ALERTS{alertname=~"AnalyticsLagGrows|AnalyticsNoUploads", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - { labels: '{}', value: 2 }

  - name: records, calls and checkpoints that fail
    interval: 1m
    input_series:
      - { series: 'up{job="analytics", instance="a"}', values: 1x60 }
      - { series: 'data_analysis_partition_stopped{job="analytics", instance="a", topic="T", partition="3"}', values: 1x60 }
      - { series: 'data_analysis_missing_records_total{job="analytics", instance="a", topic="T"}', values: 2x60 }
      - { series: 'data_analysis_fetched_records_total{job="analytics", instance="a", topic="T"}', values: 0+600x60 }
      - { series: 'data_analysis_produce_seconds_count{job="analytics", instance="a", topic="OUT"}', values: 0+60x60 }
      - { series: 'data_analysis_dead_letters_total{job="analytics", instance="a", topic="T", reason="no-id"}', values: 0+60x60 }
      - { series: 'data_analysis_processing_seconds_sum{job="analytics", instance="a"}', values: 0+1860x60 }
      - { series: 'data_analysis_processing_seconds_count{job="analytics", instance="a"}', values: 0+600x60 }
      - { series: 'data_analysis_call_seconds_sum{job="analytics", instance="a", module="m", outcome="result"}', values: 0+60x60 }
      - { series: 'data_analysis_checkpoint_failures_total{job="analytics", instance="a", outcome="unavailable"}', values: 0+1x60 }
      - { series: 'data_analysis_checkpoint_seconds_bucket{job="analytics", instance="a", le="1"}', values: 0+0x60 }
      - { series: 'data_analysis_checkpoint_seconds_bucket{job="analytics", instance="a", le="2.5"}', values: 0+60x60 }
      - { series: 'data_analysis_checkpoint_seconds_bucket{job="analytics", instance="a", le="+Inf"}', values: 0+60x60 }
      - { series: 'node_filesystem_avail_bytes{job="machines", instance="a", mountpoint="/"}', values: 5x60 }
      - { series: 'node_filesystem_size_bytes{job="machines", instance="a", mountpoint="/"}', values: 100x60 }
    alert_rule_test:
      - alertname: AnalyticsPoolFull
        eval_time: 40m
        exp_alerts:
          - exp_labels: { job: analytics, instance: a, severity: page }
            exp_annotations: { summary: "a: module calls wait 3s for a free slot in their pool", command: analytics modules list }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="AnalyticsCheckpointFails"}', value: 1 }
          - { labels: '{alertname="AnalyticsCheckpointSlow"}', value: 1 }
          - { labels: '{alertname="AnalyticsDeadLetters"}', value: 1 }
          - { labels: '{alertname="AnalyticsDiskFull"}', value: 1 }
          - { labels: '{alertname="AnalyticsPartitionStopped"}', value: 1 }
          - { labels: '{alertname="AnalyticsPoolFull"}', value: 1 }
          - { labels: '{alertname="AnalyticsRecordsMissing"}', value: 1 }

  - name: a forecast is worse than yesterday's values for a day
    interval: 10m
    input_series:
      # This module is better on node b, but worse in the whole cluster.
      - { series: 'data_analysis_forecast_values_total{job="analytics", instance="a", module="worse", yesterday="known"}', values: 0+24x170 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="a", module="worse", yesterday="known"}', values: 0+50x170 }
      - { series: 'data_analysis_forecast_yesterday_absolute_error_total{job="analytics", instance="a", module="worse"}', values: 0+20x170 }
      - { series: 'data_analysis_forecast_values_total{job="analytics", instance="b", module="worse", yesterday="known"}', values: 0+24x170 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="b", module="worse", yesterday="known"}', values: 0+10x170 }
      - { series: 'data_analysis_forecast_yesterday_absolute_error_total{job="analytics", instance="b", module="worse"}', values: 0+20x170 }
      # Periods without a baseline must not count against a module.
      - { series: 'data_analysis_forecast_values_total{job="analytics", instance="a", module="better", yesterday="known"}', values: 0+24x170 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="a", module="better", yesterday="known"}', values: 0+10x170 }
      - { series: 'data_analysis_forecast_yesterday_absolute_error_total{job="analytics", instance="a", module="better"}', values: 0+20x170 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="a", module="better", yesterday="missing"}', values: 0+90x170 }
      - { series: 'data_analysis_forecast_values_total{job="analytics", instance="a", module="equal", yesterday="known"}', values: 0+24x170 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="a", module="equal", yesterday="known"}', values: 0+20x170 }
      - { series: 'data_analysis_forecast_yesterday_absolute_error_total{job="analytics", instance="a", module="equal"}', values: 0+20x170 }
      - { series: 'data_analysis_forecast_values_total{job="analytics", instance="a", module="new", yesterday="known"}', values: _x100 0+24x70 }
      - { series: 'data_analysis_forecast_absolute_error_total{job="analytics", instance="a", module="new", yesterday="known"}', values: _x100 0+50x70 }
      - { series: 'data_analysis_forecast_yesterday_absolute_error_total{job="analytics", instance="a", module="new"}', values: _x100 0+20x70 }
    alert_rule_test:
      - alertname: AnalyticsForecastWorseThanYesterday
        eval_time: 23h
        exp_alerts: []
      - alertname: AnalyticsForecastWorseThanYesterday
        eval_time: 26h
        exp_alerts:
          - exp_labels: { job: analytics, module: worse, severity: ticket }
            exp_annotations:
              summary: "worse: the forecast error of the last day is 150% of the error of yesterday's values"
              command: analytics modules list

  - name: the result history falls behind while its database is down
    interval: 1m
    input_series:
      - { series: 'data_analysis_history_lag_seconds{job="analytics", instance="a", topic="STUCK"}', values: 0+60x40 }
      - { series: 'data_analysis_history_lag_seconds{job="analytics", instance="a", topic="CURRENT"}', values: 2x40 }
      - { series: 'data_analysis_history_errors_total{job="analytics", instance="a", operation="store"}', values: 0+4x40 }
      # A single failure, as during a failover, must not raise an alert.
      - { series: 'data_analysis_history_errors_total{job="analytics", instance="a", operation="read"}', values: 0x10 1x30 }
    alert_rule_test:
      - alertname: AnalyticsHistoryBehind
        eval_time: 15m
        exp_alerts: []
      - alertname: AnalyticsHistoryBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: analytics, topic: STUCK, severity: ticket }
            exp_annotations:
              summary: "STUCK: the result history is 30m 0s behind"
              command: analytics cluster status
      - alertname: AnalyticsHistoryFails
        eval_time: 27m
        exp_alerts:
          - exp_labels: { job: analytics, operation: store, severity: ticket }
            exp_annotations:
              summary: "The result history keeps failing in the operation store"
              command: analytics cluster status

  - name: more than 3% of the connectors of all nodes are down
    interval: 1m
    input_series:
      - { series: 'data_analysis_guns{job="analytics", instance="a", state="available"}', values: 8x120 }
      - { series: 'data_analysis_guns{job="analytics", instance="a", state="faulted"}', values: 2x120 }
      - { series: 'data_analysis_guns{job="analytics", instance="b", state="occupied"}', values: 90x59 87x60 }
      - { series: 'data_analysis_guns{job="analytics", instance="b", state="offline"}', values: 0x59 3x60 }
      - { series: 'data_analysis_guns{job="analytics", instance="b", state="unknown"}', values: 20x120 }
    alert_rule_test:
      - alertname: AnalyticsGunsDown
        eval_time: 85m
        exp_alerts: []
      - alertname: AnalyticsGunsDown
        eval_time: 95m
        exp_alerts:
          - exp_labels: { job: analytics, severity: ticket }
            exp_annotations:
              summary: 5% of the connectors are down
              command: analytics stations --state down
      - alertname: AnalyticsGunsUnknown
        eval_time: 95m
        exp_alerts: []

  - name: the OCPP backend is down, and only the chargers that were offline before have a known state
    interval: 1m
    input_series:
      - { series: 'data_analysis_guns{job="analytics", instance="a", state="available"}', values: 98x9 0x60 }
      - { series: 'data_analysis_guns{job="analytics", instance="a", state="offline"}', values: 2x70 }
      - { series: 'data_analysis_guns{job="analytics", instance="a", state="unknown"}', values: 0x9 98x60 }
    alert_rule_test:
      - alertname: AnalyticsGunsDown
        eval_time: 60m
        exp_alerts: []
      - alertname: AnalyticsGunsUnknown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { job: analytics, severity: ticket }
            exp_annotations:
              summary: The state of 98% of the connectors is unknown. The OCPP backend may be down, or a new installation has no statuses yet and needs a warm start
              command: analytics cluster status

  - name: a notification target keeps failing while shard 0 moves to another node
    interval: 1m
    input_series:
      - { series: 'data_analysis_notification_blocked{job="analytics", instance="a", target="ops"}', values: 1x6 0x20 }
      - { series: 'data_analysis_notification_blocked{job="analytics", instance="b", target="ops"}', values: 0x6 1x20 }
      - { series: 'data_analysis_notification_blocked{job="analytics", instance="b", target="mail"}', values: 0x6 1x3 0x16 }
    alert_rule_test:
      - alertname: AnalyticsNotificationsBlocked
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: analytics, target: ops, severity: page }
            exp_annotations:
              summary: Notifications to ops are failing or paused, so outages are not reported
              command: analytics cluster status
