# The service for clients. Any node responds for the whole cluster.
apiVersion: v1
kind: Service
metadata:
  name: analytics
spec:
  selector: { app.kubernetes.io/name: analytics }
  ports:
    - { name: http, port: 8000, targetPort: http }
    - { name: grpc, port: 50051, targetPort: grpc, appProtocol: kubernetes.io/h2c }
---
# A headless service that lists every node, ready or not, for Prometheus and for requests to a specific node.
apiVersion: v1
kind: Service
metadata:
  name: analytics-nodes
spec:
  selector: { app.kubernetes.io/name: analytics }
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - { name: http, port: 8000, targetPort: http }
    - { name: metrics, port: 8001, targetPort: metrics }
