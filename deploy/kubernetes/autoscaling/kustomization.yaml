# ../production with autoscaling by consumer lag. Requires KEDA. See docs/deployment.md#autoscale-by-consumer-lag.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: analytics
resources: [../production, scaledobject.yaml]
patches:
  - target: { kind: StatefulSet, name: analytics }
    patch: |-
      - op: remove
        path: /spec/replicas
