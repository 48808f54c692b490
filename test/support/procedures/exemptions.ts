/** The sections whose commands no row plays. Each names the test that covers it, or says why it needs none. */
export const exemptions: Readonly<Record<string, { readonly test: string } | { readonly reason: string }>> = {
  // These need CloudFormation or Kafka.
  'guide/change-destinations.md#Replace a bus or topic': { test: 'test/db/stack-changes.slow.test.ts' },
  "guide/kafka.md#Replace Debezium's outbox router": { test: 'test/external/debezium-router.test.ts' },
  'reference/runbook.md#Replication slot lag': { reason: 'It only pauses a Debezium destination.' },

  'guide/move-from-another-outbox.md#Adopt your table': { test: 'test/db/adoption/command.test.ts' },
  'guide/move-from-another-outbox.md#Go back, or go on': { test: 'test/db/adoption/command.test.ts' },
  'reference/adoption.md#A table that other workers share': { test: 'test/db/adoption/where.slow.test.ts' },
  'reference/runbook.md#Refused rows': { test: 'test/db/queue/refused-rows.test.ts' },
  'reference/runbook.md#Lost events': { test: 'test/db/queue/lost-events.test.ts' },
  'reference/runbook.md#A type has no route': { reason: 'Its command only silences an alarm.' },
  'reference/runbook.md#Dead letters': { test: 'test/e2e/repair-a-consumer.test.ts' },
  'reference/runbook.md#A message can never succeed': { test: 'test/e2e/repair-a-consumer.test.ts' },

  // These show the output of single commands.
  'guide/personal-data.md#Erase a person': { test: 'scripts/transcripts.ts' },
  'reference/cli.md#Change events': { test: 'scripts/transcripts.ts' },
  'reference/cli.md#In scripts': { test: 'scripts/transcripts.ts' },
}
