import type { MetricName } from '../core/ports/index.js'

/** The CloudWatch namespace for all metrics. The `service` dimension is the installation name. */
export const metricNamespace = 'OutboxRelay'

export type MetricUnit = 'Count' | 'Seconds' | 'Milliseconds' | 'Bytes'

export interface MetricDefinition {
  readonly unit: MetricUnit
  /** Which function emits it. */
  readonly emittedBy: 'relay' | 'cleanup' | 'monitor' | 'canary'
  /** Whether the metric also has a `destination` dimension. */
  readonly byDestination: boolean
  /** Whether it is also emitted when idle. CloudWatch bills a metric for each hour in which it gets a value. */
  readonly whenIdle: boolean
  readonly meaning: string
}

/**
 * Defines every metric that the functions emit. Alarms, the dashboard and the reference are built from it. To save cost, a
 * metric is emitted when idle only if an alarm needs that.
 */
export const metricCatalogue: Readonly<Record<MetricName, MetricDefinition>> = {
  BacklogAge: {
    unit: 'Seconds',
    emittedBy: 'monitor',
    byDestination: true,
    whenIdle: true,
    meaning: 'How long the oldest event has been due; 0 when none is. Failed and acknowledged events do not count',
  },
  UnroutedAge: {
    unit: 'Seconds',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: true,
    meaning: 'How long the oldest event without a route, or with a destination that is not configured, has been due',
  },
  FailedEvents: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: true,
    meaning:
      'Failed events that need an operator. Beyond 2,000,000 queued events, it is a lower bound, and 0 only if there is none',
  },
  SuspectedEvents: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: true,
    meaning: 'Suspected poison events: at least three relays in a row crashed with them in flight',
  },
  LostEvents: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: true,
    meaning: 'Events that were found in no queue and without a receipt. Each measurement examines a part, so there may be more',
  },
  RefusedRows: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning:
      'Rows of adopted tables that were refused or wait behind a stopped move, up to 10,000 of each, plus one for each broken adoption',
  },
  CleanupBehind: {
    unit: 'Count',
    emittedBy: 'cleanup',
    byDestination: false,
    whenIdle: true,
    meaning: '1 if a cleanup timed out with work remaining, otherwise 0',
  },
  BacklogDepth: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning:
      'Events that are due. Failed and acknowledged ones do not count. Beyond 2,000,000 queued events, it is a lower bound',
  },
  HorizonHolders: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning: 'Long transactions, replication slots and standbys that keep dead rows in the queue',
  },
  DeliveryLatency: {
    unit: 'Milliseconds',
    emittedBy: 'relay',
    byDestination: true,
    whenIdle: false,
    meaning:
      'Time from when an event was due until its destination accepted it, suitable for p50 and p99. ' +
      'Its sample count is the number of events delivered',
  },
  Retried: {
    unit: 'Count',
    emittedBy: 'relay',
    byDestination: true,
    whenIdle: false,
    meaning: 'Events that were scheduled for a retry',
  },
  DroppedHeaders: {
    unit: 'Count',
    emittedBy: 'relay',
    byDestination: true,
    whenIdle: false,
    meaning: 'Headers that were dropped because their value is not a string or their name is reserved',
  },
  DestinationsMissing: {
    unit: 'Count',
    emittedBy: 'relay',
    byDestination: false,
    whenIdle: false,
    meaning: 'Destinations that do not exist, or belong to another account',
  },
  WakeUpsFailed: {
    unit: 'Count',
    emittedBy: 'relay',
    byDestination: false,
    whenIdle: false,
    meaning: 'Only in `on-demand`: 1 if the relay or the monitor could not book a wake-up. Any other run of the monitor emits 0',
  },
  DebeziumLogDown: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning: "Only with Debezium, and then also when idle: 1 if a setting keeps records out of the database's log, otherwise 0",
  },
  ReplicationSlotDown: {
    unit: 'Count',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning:
      'Only with Debezium on PostgreSQL, and then also when idle: 1 if its slot is missing, lost or not read, or its publication lacks the feed table, otherwise 0',
  },
  ReplicationSlotLag: {
    unit: 'Bytes',
    emittedBy: 'monitor',
    byDestination: false,
    whenIdle: false,
    meaning: 'Only with Debezium on PostgreSQL, and then also when idle: the WAL that the connector has not confirmed',
  },
  CanaryAge: {
    unit: 'Seconds',
    emittedBy: 'canary',
    byDestination: true,
    whenIdle: false,
    meaning: 'Time from writing a canary event until it came back from its bus',
  },
}

/** Metrics that are omitted entirely unless the outbox uses Debezium. */
export const debeziumMetrics: readonly string[] = [
  'DebeziumLogDown',
  'ReplicationSlotDown',
  'ReplicationSlotLag',
] satisfies MetricName[]
