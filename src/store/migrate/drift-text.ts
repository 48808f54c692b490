// Describes what a changed definition breaks and how to restore it.
import { toRoutineName, type ChangedDefinition, type ChangedKey, type Fix } from '../schema/definitions.js'
import type { SchemaProblem } from './altered-tables.js'

export interface Drift extends Fix {
  /** Names the objects and the guarantee at risk. */
  readonly problem: string
  /** Whether `doctor` still passes. Such a change can be deliberate, and some outboxes work with it. */
  readonly isWarning: boolean
}

const triggerRisks: Readonly<Record<string, string>> = {
  events: 'writes can fail, and events can be lost, misrouted or reordered',
  destinations: 'a paused destination can resume by itself',
  audit: "an operator's action can change a replica",
  debezium_feed: 'Debezium can publish to a topic that is not configured',
}

export function describeChangedKey({ table, name, isPrimary, expected, actual, isPartitioned }: ChangedKey): string {
  const subject = isPrimary ? `the primary key of table ${table}` : `index ${name}`
  const difference = actual === undefined ? 'is missing' : `is ${actual} but must be ${expected}`

  let risk = 'the table can store duplicates or reject valid rows, which can repeat or stop deliveries'
  if (table.startsWith('inbox')) {
    risk = 'a consumer can handle an event twice or skip it'
  } else if (table === 'events') {
    risk = 'writes can fail, and a repeated write can store its event twice'
  }

  const obstacle = isPartitioned ? ' (the table is partitioned, so first replace it with an unpartitioned table)' : ''
  return `${subject} ${difference}, so ${risk}${obstacle}`
}

/** Describes changes to the same attribute together, since a script usually changes every table or routine. */
export function describeChanges(changes: readonly [ChangedDefinition, ...ChangedDefinition[]]): Omit<Drift, keyof Fix> {
  const [{ attribute, object, actual }] = changes
  const list = (noun: string, toName: (name: string) => string): string =>
    `${noun}${changes.length === 1 ? '' : 's'} ${changes.map((change) => toName(change.object)).join(', ')}`
  const routines = list('routine', toRoutineName)
  const [table = '', trigger = ''] = object.split('.')

  switch (attribute) {
    case 'trigger':
      return { problem: `trigger ${trigger} differs from this release, so ${triggerRisks[table]}`, isWarning: false }
    case 'firing':
      return { problem: `trigger ${trigger} is disabled, so ${triggerRisks[table]}`, isWarning: false }
    case 'body':
      return {
        problem:
          `the code of ${routines} differs from this release, so events can be misrouted, refused, repeated or missed by an erasure ` +
          '(if you pasted a script into your code, also see docs/reference/migrations.md#repair-a-pasted-script)',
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
        problem: `row-level security is enabled on ${list('table', (name) => name)}, so writes and deliveries can stop and operators can miss events unless your policies allow every row`,
        isWarning: true,
      }
  }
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
