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
  - Tutorials:
      - csharp-tutorial.md
      - tutorial.md
      - grid-tutorial.md
      - model-tutorial.md
      - log-tutorial.md
  - How-to:
      - Data:
          - topics.md
          - windows-and-batches.md
          - raw-telemetry.md
          - past-data.md
          - kafka.md
          - databases.md
      - Modules:
          - modules.md
          - http-service.md
          - rehearsals.md
          - shipped-modules.md
          - recipes.md
          - embedding.md
          - migration.md
      - Chargers:
          - report.md
          - backends.md
          - ocpp.md
          - reliability.md
          - fleet.md
  - Operate:
      - Set up:
          - scaling.md
          - production.md
          - deployment.md
          - security.md
          - monitoring.md
      - Run:
          - operations.md
          - backlogs.md
          - upgrade.md
          - CHANGELOG.md
      - Recover:
          - node-down.md
          - outages.md
          - disaster-recovery.md
          - troubleshooting.md
  - Reference:
      - Configuration:
          - reference/pipeline.md
          - reference/node-configuration.md
          - reference/limits.md
      - Interfaces:
          - reference/commands.md
          - reference/http-api.md
          - reference/client.md
          - reference/formats.md
      - Data:
          - reference/topic-rules.md
          - reference/change-events.md
          - reference/record-order.md
          - reference/telemetry.md
          - reference/table-formats.md
      - Modules:
          - reference/module-runtime.md
          - reference/module-failures.md
          - reference/timers-and-items.md
          - reference/csharp-modules.md
          - reference/evaluation.md
          - reference/module-settings.md
      - Chargers:
          - reference/ocpp.md
          - reference/ocpp-logs.md
          - reference/reliability.md
      - Operations:
          - reference/metrics.md
          - reference/log-events.md
          - reference/alerts.md
          - reference/failures.md
          - reference/networks.md
          - reference/postgresql.md
          - reference/result-history.md
          - reference/managed-kafka.md
      - Design and measurements:
          - benchmarks.md
          - architecture.md
          - testing.md
          - internals/checkpoints.md
          - internals/ordering.md
          - internals/calls.md
          - internals/charging.md
          - internals/code-map.md
