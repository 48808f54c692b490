name: Bug report
description: Something does not work as the manual says.
body:
  - type: markdown
    attributes:
      value: Remove payloads, secrets and account ids from what you paste. Report a vulnerability as SECURITY.md describes, not here.
  - type: textarea
    id: behavior
    attributes:
      label: What happened, and what did you expect?
      description: Include the steps, and the log lines or the alarm.
    validations:
      required: true
  - type: textarea
    id: verify
    attributes:
      label: Output of outbox verify
      description: >-
        Run `npx --no-install aurora-outbox-relay verify` with the connection options of your database. It tests the server in a
        temporary schema. If you cannot run it, say why.
      render: text
    validations:
      required: true
  - type: input
    id: setup
    attributes:
      label: Versions and setup
      description: The versions of the package, Node.js and the database, Lambda or a process, and the kinds of destination.
    validations:
      required: true
