# The base manifests. ../production adds the settings of a specific cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [nodes.yaml, services.yaml, policies.yaml]
labels:
  - pairs: { app.kubernetes.io/name: analytics }
