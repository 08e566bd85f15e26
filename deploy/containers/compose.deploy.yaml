# Allows "analytics modules deploy" with the token in /secrets/deploy. See docs/deployment.md#deploy-and-roll-back-a-module.
services:
  node:
    environment:
      ANALYTICS__Code__Deploy: "true"
      ANALYTICS__Http__Tokens: >-
        [{"name": "ops", "tokenFile": "/secrets/ops", "rights": "steer"},
        {"name": "deploy", "tokenFile": "/secrets/deploy", "rights": "deploy"},
        {"name": "prometheus", "tokenFile": "/secrets/prometheus", "rights": "read"}]
      TMPDIR: /code
    # Docker mounts /tmp with noexec, so the native libraries of a module would not load there.
    tmpfs: ["/code:exec,mode=1777"]
