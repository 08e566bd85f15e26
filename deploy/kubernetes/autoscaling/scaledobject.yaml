apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: analytics
spec:
  scaleTargetRef: { kind: StatefulSet, name: analytics }
  minReplicaCount: 3
  # Nodes beyond the number of shards (16) would be idle.
  maxReplicaCount: 8
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        # Every scaling step moves shards, so scale by one node at a time and do not scale down during a short quiet period.
        scaleUp: { stabilizationWindowSeconds: 120, policies: [{ type: Pods, value: 1, periodSeconds: 120 }] }
        scaleDown: { stabilizationWindowSeconds: 1800, policies: [{ type: Pods, value: 1, periodSeconds: 600 }] }
  triggers:
    - type: prometheus
      metadata:
        # The Prometheus server that uses ../../monitoring/prometheus.yml.
        serverAddress: http://prometheus.monitoring:9090
        # Target lag per node, in records.
        threshold: "5000"
        # If the query returns no value, keep the current number of nodes.
        ignoreNullValues: "false"
        # Use the lag that the nodes report. Kafka's consumer group lag omits topics keyed by station. It also includes stopped
        # partitions, which need an operator and not more nodes.
        query: >-
          sum(max by (topic, partition) (data_analysis_lag_records{job="analytics"})
          unless on (topic, partition) data_analysis_partition_stopped{job="analytics"} == 1)
          or sum(data_analysis_lag_records{job="analytics"}) * 0
