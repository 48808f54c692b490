name: Bug report
description: Something doesn't work as documented.
body:
  - type: markdown
    attributes:
      value: Remove payloads, secrets and account IDs before pasting. To report a vulnerability, follow SECURITY.md instead of opening an issue.
  - type: textarea
    id: behavior
    attributes:
      label: What happened, and what did you expect?
      description: Include steps to reproduce the problem and any relevant logs or alarms.
    validations:
      required: true
  - type: textarea
    id: verify
    attributes:
      label: Output of outbox verify
      description: >-
        Run `npx --no-install aurora-outbox-relay verify` with your database connection options. It tests the server in a
        temporary schema. If you can't run it, explain why.
      render: text
    validations:
      required: true
  - type: input
    id: setup
    attributes:
      label: Versions and setup
      description: List your package, Node.js and database versions, your destination types, and whether the relay runs on Lambda or as a process.
    validations:
      required: true
