# Allows "analytics modules deploy" with the token in secrets/deploy. See docs/deployment.md#deploy-and-roll-back-a-module.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: analytics }
      spec:
        template:
          spec:
            containers:
              - name: node
                env:
                  - { name: ANALYTICS__Code__Deploy, value: "true" }
                  - name: ANALYTICS__Http__Tokens
                    value: >-
                      [{"name": "ops", "tokenFile": "/secrets/ops", "rights": "steer"},
                      {"name": "deploy", "tokenFile": "/secrets/deploy", "rights": "deploy"},
                      {"name": "prometheus", "tokenFile": "/secrets/prometheus", "rights": "read"}]
