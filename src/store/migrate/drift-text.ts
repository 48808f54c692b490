// Describes what a changed definition breaks and how to restore it.
import { toRoutineName, type ChangedDefinition, type ChangedKey, type Fix } from '../schema/definitions.js'
import type { SchemaProblem } from './altered-tables.js'
import type { NarrowKey } from './changed-keys.js'

export interface Drift extends Fix {
  /** Names the objects and the guarantee at risk. */
  readonly problem: string
  /** Whether `doctor` still passes. Such a change can be deliberate, and some outboxes work with it. */
  readonly isWarning: boolean
  /** The definitions that the fix restores. Absent for keys and columns. */
  readonly changes?: readonly ChangedDefinition[] | undefined
}

/** The number of routines to name if more of them have the same change. */
export const MAX_LISTED_ROUTINES = 3

/** The MySQL indexes that writes or deliveries force. Forcing an invisible index is an error. */
const forcedIndexRisks: Readonly<Record<string, string>> = {
  events_idempotency_key: 'writes with an idempotency key can fail',
  queue_event: 'deliveries cannot be recorded, which repeats them and blocks later events',
  queue_key: 'deliveries stop as soon as an event has an ordering key',
  queue_next: 'deliveries stop',
  queue_priority: 'deliveries stop',
}

const triggerRisks: Readonly<Record<string, string>> = {
  events: 'writes can fail, and events can be lost, misrouted or reordered',
  destinations: 'a paused destination can resume by itself',
  audit: "an operator's action can change a replica",
  debezium_feed: 'Debezium can publish to a topic that is not configured',
}

const PARTITIONED = ' (the table is partitioned, so first replace it with an unpartitioned table)'

export function describeChangedKey({ table, name, isPrimary, expected, actual, isPartitioned }: ChangedKey): string {
  const subject = isPrimary ? `the primary key of table ${table}` : `index ${name}`
  const difference = actual === undefined ? 'is missing' : `is ${actual} but must be ${expected}`

  let risk = 'the table can store duplicates or reject valid rows, which can repeat or stop deliveries'
  if (table.startsWith('inbox')) {
    risk = 'a consumer can handle an event twice or skip it'
  } else if (table === 'events') {
    risk = 'writes can fail, and a repeated write can store its event twice'
  }

  return `${subject} ${difference}, so ${risk}${isPartitioned ? PARTITIONED : ''}`
}

export function describeNarrowKey({ key: { table, actual, expected, isPartitioned }, index }: NarrowKey): string {
  const subject = index === undefined ? 'the primary key' : `index ${JSON.stringify(index)}`
  const obstacle = isPartitioned && index === undefined ? PARTITIONED : ''
  return `${subject} of table ${table} is ${actual}, which is only part of ${expected}, so a consumer can mistake an event for a duplicate and skip it${obstacle}`
}

/** Describes changes to the same attribute together, since a script usually changes every table or routine. */
export function describeChanges(changes: readonly [ChangedDefinition, ...ChangedDefinition[]]): Omit<Drift, keyof Fix> {
  const [{ attribute, object, actual }] = changes
  const objects = changes.map((change) => change.object)
  const routines = formatList('routine', objects.map(toRoutineName), MAX_LISTED_ROUTINES)
  const [table = '', name = ''] = object.split('.')

  switch (attribute) {
    case 'trigger':
      return { problem: `trigger ${name} differs from this release, so ${triggerRisks[table]}`, isWarning: false }
    case 'firing': {
      const risk =
        name === 'enqueue'
          ? 'new events are stored but not delivered. After the fix, run outbox doctor to find the missed events'
          : triggerRisks[table]
      return { problem: `trigger ${name} is disabled, so ${risk}`, isWarning: false }
    }
    case 'visibility':
      return describeInvisibleIndex(name, actual)
    case 'body':
      return {
        problem:
          `the code of ${routines} differs from this release, so events can be misrouted, refused, repeated or missed by an erasure ` +
          '(if you pasted a script into your code, read it from a file instead, and repeat your erasures after the fix)',
        isWarning: false,
      }
    case 'cache': {
      // The other sequence only numbers the rows that wait for the backfill of an adopted table.
      const isQueue = object === 'queue_seq'
      const condition = isQueue ? '' : ' during a backfill'
      return {
        problem: `sequence ${object} has CACHE ${actual} but must have CACHE 1, so events with the same key can be delivered out of order${condition}`,
        isWarning: !isQueue,
      }
    }
    case 'security':
      return {
        problem: `the security of ${routines} was changed, so writes and deliveries can be denied or run with the wrong privileges`,
        isWarning: true,
      }
    case 'search path':
      return {
        problem: `the search path of ${routines} does not start with the outbox's schema, so writes and deliveries can fail or use the wrong tables`,
        isWarning: true,
      }
    case 'persistence':
      return {
        problem: `UNLOGGED is set on ${changes.map((change) => change.object.toLowerCase()).join(', ')}, so a crash or failover can lose, repeat or reorder events`,
        isWarning: true,
      }
    case 'row security':
      return {
        problem: `row-level security is enabled on ${formatList('table', objects)}, so writes and deliveries can stop and operators can miss events unless your policies allow every row`,
        isWarning: true,
      }
  }
}

function describeInvisibleIndex(name: string, visibility: string): Omit<Drift, keyof Fix> {
  const risk = forcedIndexRisks[name] ?? 'statements that use it can fail or be slow'

  if (visibility === 'invisible but used') {
    return {
      problem: `index ${name} is invisible, so if use_invisible_indexes is turned off, ${risk}`,
      isWarning: true,
    }
  }
  return { problem: `index ${name} is invisible, so ${risk}`, isWarning: !(name in forcedIndexRisks) }
}

function formatList(noun: string, names: readonly string[], maxListed = Infinity): string {
  const more = names.length > maxListed ? ` and ${names.length - maxListed} more` : ''
  return `${noun}${names.length === 1 ? '' : 's'} ${names.slice(0, maxListed).join(', ')}${more}`
}

/** Converts drift for a migration's report, whose `cure` contains only SQL. */
export function toSchemaProblem({ problem, statements, precaution, needsMigration }: Drift): SchemaProblem {
  const sentences = [problem]
  if (precaution !== undefined) {
    sentences.push(`Before you run the fix, ${precaution}`)
  }
  if (needsMigration === true) {
    sentences.push('After the fix, migrate again')
  }
  return { problem: sentences.join('. '), cure: statements.join('; ') }
}
