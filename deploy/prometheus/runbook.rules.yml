# Optional: set the URL of your copy of the runbook and load this file together with outbox.rules.yml.
groups:
  - name: outbox-runbook
    rules:
      - record: outbox:runbook:info
        expr: vector(1)
        labels:
          url: https://example.com/outbox/runbook.md
