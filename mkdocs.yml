site_name: Analytics.Actors
site_description: An actor-model stream processor for EV charging data
site_dir: .run/site
strict: true
hooks: [deploy/manual/hooks.py]
theme:
  name: material
  # The site loads nothing from other servers.
  font: false
  features: [navigation.sections, navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }
extra_css: [site.css]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: { permalink: true, toc_depth: 3 }
nav:
  - Home: README.md
  - Start:
      - installation.md
      - quickstart.md
      - concepts.md
      - guarantees.md
      - backlogs.md
      - outages.md
  - Chargers:
      - report.md
      - log-tutorial.md
      - backends.md
      - ocpp.md
      - reliability.md
      - fleet.md
  - Data:
      - topics.md
      - windows-and-batches.md
      - raw-telemetry.md
      - past-data.md
      - kafka.md
  - Modules:
      - tutorial.md
      - csharp-tutorial.md
      - modules.md
      - model-tutorial.md
      - rehearsals.md
      - shipped-modules.md
      - recipes.md
      - http-service.md
      - embedding.md
      - migration.md
  - Operate:
      - deployment.md
      - production.md
      - security.md
      - scaling.md
      - monitoring.md
      - operations.md
      - node-down.md
      - disaster-recovery.md
      - upgrade.md
      - upgrade-earlier.md
      - troubleshooting.md
  - Reference:
      - reference/commands.md
      - reference/pipeline.md
      - reference/node-configuration.md
      - reference/limits.md
      - reference/http-api.md
      - reference/formats.md
      - reference/ocpp.md
      - reference/ocpp-logs.md
      - reference/reliability.md
      - reference/topic-rules.md
      - reference/record-order.md
      - reference/telemetry.md
      - reference/table-formats.md
      - reference/module-runtime.md
      - reference/module-failures.md
      - reference/csharp-modules.md
      - reference/client.md
      - reference/evaluation.md
      - reference/module-settings.md
      - reference/metrics.md
      - reference/log-events.md
      - reference/alerts.md
      - reference/postgresql.md
      - reference/failures.md
      - reference/networks.md
      - reference/result-history.md
      - reference/managed-kafka.md
  - Project:
      - architecture.md
      - benchmarks.md
      - testing.md
  - Internals:
      - internals/checkpoints.md
      - internals/ordering.md
      - internals/calls.md
      - internals/charging.md
      - internals/code-map.md
