/**
 * Names the test that covers a section, or explains why it needs no test. Recheck this before changing the commands.
 */
type Exemption = { readonly commands: readonly string[] } & ({ readonly test: string } | { readonly reason: string })

/** Sections with commands that aren't covered by any row. */
export const exemptions: Readonly<Record<string, Exemption>> = {
  // These need Kafka.
  "guide/kafka.md#Replace Debezium's outbox router": {
    test: 'test/external/debezium-router.slow.test.ts',
    commands: [
      'outbox adopt --table outbox --map event_type=type --map destination=aggregatetype  --map aggregate_type=aggregatetype --map aggregate_id=aggregateid --map ordering_key=aggregateid',
    ],
  },
  'operate/runbook.md#Replication slot lag': {
    reason: 'It only pauses a Debezium destination.',
    commands: ['outbox pause --destination <name> --reason "..."'],
  },

  'guide/adopt-a-table.md#Adopt your table': {
    test: 'test/db/adoption/command.test.ts',
    commands: [
      'outbox adopt --table outbox --map event_type=type --map ordering_key=aggregate_id  --pending "sent_at IS NULL" --mark "sent_at = now()" --dry-run',
    ],
  },
  'guide/adopt-a-table.md#Roll back or finish the migration': {
    test: 'test/db/adoption/command.test.ts',
    commands: ['outbox adopt --table outbox --undo'],
  },
  'guide/adopt-a-table.md#A table that other workers share': {
    test: 'test/db/adoption/where.test.ts',
    commands: [
      'outbox adopt --table event_publication --map payload=serialized_event  --where "listener_id = \'broker\'" --pending "completion_date IS NULL" --mark "completion_date = now()"',
    ],
  },
  'operate/runbook.md#Lost events': {
    test: 'test/db/queue/lost-events.test.ts',
    commands: ['outbox doctor --repair --reason "..."'],
  },
  'operate/consumer-failures.md#Fix the cause and retry': {
    test: 'test/e2e/repair-a-consumer.test.ts',
    commands: ['outbox retry --consumer "<consumer>" --reason "..."'],
  },
  "operate/consumer-failures.md#Apply a key's events again": {
    test: 'test/e2e/repair-a-consumer.test.ts',
    commands: ['outbox replay --destination "<consumer>" --to "<consumer>" --id <event ids> --again --reason "..."'],
  },
  'operate/consumer-failures.md#Discard an event': {
    test: 'test/e2e/repair-a-consumer.test.ts',
    commands: [
      'outbox discard --consumer "<consumer>" --id "<event id>" --reason "..."',
      'outbox reopen --consumer "<consumer>" --id "<event id>" --reason "..."',
    ],
  },
  'operate/consumer-failures.md#Messages without an event': {
    test: 'test/e2e/repair-a-consumer.test.ts',
    commands: ['aws sqs delete-message --queue-url "<dead-letter queue URL>" --receipt-handle "<receipt handle>"'],
  },
  'operate/consumer-failures.md#Consumers with another inbox': {
    test: 'test/db/consumer-retry.test.ts',
    commands: ['outbox retry --consumer "<consumer>" --queue "<queue ARN>" --reason "..."'],
  },
  "guide/personal-data.md#Erase a person's events": {
    test: 'test/db/queue/erasure-other-people.test.ts',
    commands: ['outbox erase --containing c-1042 --dry-run', 'outbox erase --containing c-1042 --reason "request 88"'],
  },

  // These show the output of single commands.
  'reference/cli.md#Change events': {
    test: 'scripts/transcripts.ts',
    commands: [
      'outbox retry --destination billing --status failed --dry-run',
      'outbox retry --destination billing --status failed --reason "the queue accepts it now"',
    ],
  },
  'reference/cli.md#In scripts': {
    test: 'scripts/transcripts.ts',
    commands: ['outbox pause --destination billing --reason "maintenance" --json'],
  },
}
