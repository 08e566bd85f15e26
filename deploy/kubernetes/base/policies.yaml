# Maintenance may evict only one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: analytics
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: analytics } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: analytics
spec:
  podSelector: { matchLabels: { app.kubernetes.io/name: analytics } }
  policyTypes: [Ingress]
  ingress:
    # Traffic between nodes.
    - from: [{ podSelector: { matchLabels: { app.kubernetes.io/name: analytics } } }]
      ports: [{ port: http }, { port: cluster }]
    # Clients: pods with this label in any namespace, such as an ingress controller.
    - from: [{ namespaceSelector: {}, podSelector: { matchLabels: { analytics-client: "true" } } }]
      ports: [{ port: http }, { port: grpc }]
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
      ports: [{ port: metrics }]
