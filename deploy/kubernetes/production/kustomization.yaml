# Three nodes that use your existing Kafka and PostgreSQL. See docs/deployment.md#kubernetes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: analytics
resources: [namespace.yaml, ../base]

# To allow "analytics modules deploy", uncomment this line and secrets/deploy below.
# components: [../deployed-code]

# Add the image's name in your registry, for example newName: registry.example.org/analytics-actors
images:
  - { name: analytics-actors, newTag: 0.11.0 }

# Node options, as environment variables.
configMapGenerator:
  - name: analytics-settings
    literals:
      - KAFKA_BOOTSTRAP_SERVERS=kafka.kafka:9092

# secrets.sh generates these files. They are not part of the repository.
secretGenerator:
  - name: analytics-tokens
    files:
      - secrets/cluster
      - secrets/ops
      - secrets/prometheus
      # - secrets/deploy
  - name: analytics-database
    envs: [secrets/database.env]
