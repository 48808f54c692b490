# Sends all alerts from outbox.rules.yml to Slack and critical alerts to PagerDuty. Requires Alertmanager 0.25 or later.
route:
  receiver: default
  routes:
    - matchers: ['alertname =~ "Outbox.+"']
      receiver: outbox-slack
      # Create one incident per group so that a problem with one destination or consumer doesn't hide another.
      group_by: [alertname, installation, destination, consumer]
      group_wait: 30s
      group_interval: 1m
      routes:
        - matchers: ['severity = "critical"']
          receiver: outbox-pagerduty
          continue: true
        - receiver: outbox-slack

receivers:
  # Replace this with the receiver for your other alerts.
  - name: default

  - name: outbox-slack
    slack_configs:
      - api_url_file: /etc/alertmanager/secrets/slack-webhook-url
        # Recovery notifications are disabled for Slack by default.
        send_resolved: true
        title: '[{{ .Status | toUpper }}] {{ .CommonLabels.alertname }}'
        title_link: '{{ .CommonAnnotations.runbook_url }}'
        text: "{{ .CommonAnnotations.summary }}\nRunbook: {{ or .CommonAnnotations.runbook_url .CommonAnnotations.runbook }}"

  - name: outbox-pagerduty
    pagerduty_configs:
      # Use an Events API v2 integration key.
      - routing_key_file: /etc/alertmanager/secrets/pagerduty-routing-key
        send_resolved: true
        severity: critical
        description: '{{ .CommonAnnotations.summary }}'
        links:
          - href: '{{ .CommonAnnotations.runbook_url }}'
            text: Runbook
