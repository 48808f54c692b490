/** The description of an alarm. The linter compares the sections and commands with docs/operate/runbook.md. */
export interface AlarmText {
  /** The heading in docs/operate/runbook.md. Its anchor must be the alarm name in kebab case. */
  readonly section: string
  /**
   * The text after "Outbox <installation>: ". Placeholders in angle brackets are substituted here and in the command.
   */
  readonly meaning: string
  /** For outbox CLI commands, `--schema` is appended unless the outbox uses the default schema. */
  readonly firstCommand: string
}

const status = 'npx --no-install aurora-outbox-relay status'
const buildLogsCommand = (handler: 'relay' | 'monitor' | 'canary') =>
  `aws logs tail "<log group of the ${handler}>" --since 15m`
const delayNotice = 'Retries, scheduled events and alarms may be delayed until the relay is next invoked'

export const alarmCatalog = {
  backlogAge: {
    section: 'Backlog age',
    meaning: 'an event for destination <destination> has been waiting for more than <backlog age>. It is not lost',
    firstCommand: status,
  },
  unroutedAge: {
    section: 'Unrouted age',
    meaning:
      'events cannot be delivered because they have no route or their destination is not in the deployed configuration. ' +
      'They are not lost',
    firstCommand: status,
  },
  failedEvents: {
    section: 'Failed events',
    meaning:
      'events have failed and will not be delivered unless you act. They may block later events with the same ordering key',
    firstCommand: status,
  },
  suspectedEvents: {
    section: 'Suspected events',
    meaning:
      'three or more relays in a row crashed with the same event in flight, so it is a suspected poison event. ' +
      'It is retried with backoff while other events are delivered. A database lock or outage can also cause this, so check the database first',
    firstCommand: status,
  },
  lostEvents: {
    section: 'Lost events',
    meaning:
      'events are stored in the outbox but are neither queued nor recorded as delivered. ' +
      'They will not be delivered until you requeue them',
    firstCommand: status,
  },
  missedEvents: {
    section: 'Missed events',
    meaning:
      'consumer <consumer> has not recorded events that the relay delivered, or its inbox cannot be checked. ' +
      "Check the consumer's queue, dead-letter queue and subscription, fix the cause, and replay the events before their retention period expires",
    firstCommand: status,
  },
  refusedRows: {
    section: 'Refused rows',
    meaning:
      'rows in an adopted table are not being converted to events. Either they were refused, or the table or its trigger has changed',
    firstCommand: status,
  },
  relaySilent: {
    section: 'Relay silent',
    meaning: 'the relay has not been invoked for several minutes. Events are delayed but not lost',
    firstCommand: 'aws lambda get-account-settings',
  },
  monitorSilent: {
    section: 'Monitor silent',
    meaning: 'the monitor is not reporting metrics. Events may still be delivered, but the backlog alarms cannot fire',
    firstCommand: buildLogsCommand('monitor'),
  },
  relayErrors: {
    section: 'Relay errors',
    meaning: 'the relay is repeatedly failing or timing out',
    firstCommand: buildLogsCommand('relay'),
  },
  cleanupOverdue: {
    section: 'Cleanup overdue',
    meaning: 'no cleanup has completed for a day. The tables are growing, but delivery continues',
    firstCommand: status,
  },
  destinationsMissing: {
    section: 'Destinations missing',
    meaning:
      'a configured bus, queue or topic does not exist or belongs to another account. Its events are waiting in the outbox',
    firstCommand: status,
  },
  lateDelivery: {
    section: 'Late delivery',
    meaning:
      'an event reached destination <destination> more than <backlog age> after it was due. ' +
      'Unless a backlog has just cleared, a service wrote the event without invoking the relay afterwards',
    firstCommand: status,
  },
  wakeUpsFailed: {
    section: 'Wake-ups failed',
    meaning: `the monitor's next run could not be scheduled. ${delayNotice}`,
    firstCommand: buildLogsCommand('relay'),
  },
  wakeUpsDropped: {
    section: 'Wake-ups dropped',
    meaning: `Scheduler could not invoke the monitor. ${delayNotice}`,
    firstCommand: status,
  },
  monitorErrors: {
    section: 'Monitor errors',
    meaning:
      'the monitor is repeatedly failing or timing out. Retries and scheduled events may be delayed, and the backlog alarms cannot fire',
    firstCommand: buildLogsCommand('monitor'),
  },
  monitorThrottled: {
    section: 'Monitor throttled',
    meaning:
      'Lambda throttled the monitor. Retries and scheduled events may be delayed, and the backlog alarms cannot fire',
    firstCommand: 'aws lambda get-account-settings',
  },
  canaryMissing: {
    section: 'Canary missing',
    meaning:
      'test events sent to destination <destination> are late or missing. The bus may be accepting real events without delivering them',
    firstCommand: buildLogsCommand('canary'),
  },
  consumerLag: {
    section: 'Consumer lag',
    meaning:
      'a message for <consumer> has been waiting in the queue <queue URL> for more than <lag threshold>. ' +
      'The consumer has stopped or cannot keep up, or a failing event is blocking an ordering key',
    firstCommand: status,
  },
  consumerFailing: {
    section: 'Consumer failing',
    meaning:
      'most attempts to handle messages for <consumer> in the queue <queue URL> are failing. ' +
      'Fix the cause before the retries run out and the messages move to the dead-letter queue',
    firstCommand: status,
  },
  deadLetters: {
    section: 'Dead letters',
    meaning:
      '<consumer> failed to handle messages, and SQS moved them to the dead-letter queue <dead-letter queue URL> where they will expire. ' +
      'Fix the cause, and then return them to the consumer with outbox retry --consumer',
    firstCommand: status,
  },
  droppedEvents: {
    section: 'Dropped events',
    meaning:
      'events for <consumer> (or another subscriber to its topic) could not be delivered to the queue or its dead-letter queue. ' +
      'They are still missing even if this alarm has cleared',
    firstCommand: 'aws sqs get-queue-attributes --queue-url "<queue URL>" --attribute-names All',
  },
  debeziumLogDown: {
    section: 'Debezium log down',
    meaning:
      'a database setting is preventing records from being written to the log that Debezium reads. Events are not reaching Kafka',
    firstCommand: status,
  },
  replicationSlotDown: {
    section: 'Replication slot down',
    meaning:
      "Debezium's replication slot is missing, lost or inactive, or its publication does not include the feed table. Events are not reaching Kafka",
    firstCommand: status,
  },
  replicationSlotLag: {
    section: 'Replication slot lag',
    meaning:
      'Debezium replication lag exceeds 1 GiB of WAL. Events are reaching Kafka late, and the database is retaining that WAL',
    firstCommand: status,
  },
} as const satisfies Readonly<Record<string, AlarmText>>

export type AlarmName = keyof typeof alarmCatalog

/** Alarms that exist only with the `on-demand` profile. */
export const onDemandAlarms = [
  'lateDelivery',
  'wakeUpsFailed',
  'wakeUpsDropped',
  'monitorErrors',
  'monitorThrottled',
] as const satisfies AlarmName[]

/** The path of the runbook, in both the package and the repository. */
export const runbook = 'docs/operate/runbook.md'
