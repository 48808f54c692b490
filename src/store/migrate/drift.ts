// Finds the definitions that a DBA or a schema tool has changed, and repairs those that are safe to repair.
import { OutboxError } from '../../core/model/errors.js'
import { deadlineAfter, earlierDeadline } from '../../platform/deadline.js'
import { readExpectedDefinitions } from '../schema-files.js'
import {
  isInboxTable,
  parseDefinitionKey,
  toRoutineName,
  type ChangedDefinition,
  type ChangedKey,
  type Definitions,
  type Fix,
} from '../schema/definitions.js'
import type { SchemaStatement } from '../schema/statements.js'
import type { SchemaProblem } from './altered-tables.js'
import { findChangedKeys, findNarrowKeys } from './changed-keys.js'
import { describeChangedKey, describeChanges, describeNarrowKey, toSchemaProblem, type Drift } from './drift-text.js'
import type { MigrationTarget } from './installed-schema.js'

export interface DefinitionComparison {
  readonly installed: Definitions
  readonly drift: readonly Drift[]
  /** Whether the user can read the body of every routine and trigger. */
  readonly isComplete: boolean
  /** The warning to print if the definitions couldn't be read at all. */
  readonly failure?: string | undefined
}

/** Compares the definitions of the target's objects, and of any `inbox` next to them, with this release. */
export async function compareDefinitions(
  target: MigrationTarget,
  inbox: readonly SchemaStatement[],
): Promise<DefinitionComparison> {
  const { context, engine, statements } = withTimeLimit(target)

  let installed: Definitions
  try {
    installed = await engine.migration.readDefinitions(context.database, context, [...statements, ...inbox])
  } catch (error) {
    const failure = `could not compare the schema's definitions with this release (${getReason(error)})`
    return { installed: new Map(), drift: [], isComplete: false, failure }
  }

  const expected = readExpectedDefinitions(engine.name)
  return {
    installed,
    drift: describeDrift(target, inbox, installed, findChanges(expected, installed)),
    isComplete: [...expected.keys()].every((key) => !isOutboxCode(key) || installed.has(key)),
  }
}

/** Excludes the inbox, which is optional. */
const isOutboxCode = (key: string): boolean => /^(body|trigger) (?!inbox)/.test(key)

const MAX_WAIT_MS = 20_000

/** Prevents a lock from using up the time that the rest of the command or deployment needs. */
export function withTimeLimit(target: MigrationTarget): MigrationTarget {
  const { clock, deadline } = target.context
  const limit = deadlineAfter(clock, Math.min(MAX_WAIT_MS, deadline.remainingMs() / 2))
  return { ...target, context: { ...target.context, deadline: earlierDeadline(deadline, limit) } }
}

export interface DriftRepair {
  readonly restored: readonly string[]
  readonly problems: readonly SchemaProblem[]
  readonly warnings: readonly string[]
}

/**
 * Restores the security and search paths of routines where the engine can do so safely, and reports all other drift.
 * Doesn't throw database errors, because a deployment must not fail on drift.
 */
export async function repairDrift(target: MigrationTarget, inbox: readonly SchemaStatement[]): Promise<DriftRepair> {
  const comparison = await compareDefinitions(target, inbox)
  if (comparison.failure !== undefined) {
    return { restored: [], problems: [], warnings: [comparison.failure] }
  }

  const { installed } = comparison
  const changes = findChanges(readExpectedDefinitions(target.engine.name), installed)
  const { repaired, failure } = await repairRoutines(withTimeLimit(target), changes)
  const remaining = changes.filter((change) => !repaired.includes(change))

  return {
    restored: repaired.map(({ attribute, object }) => `the ${attribute} of routine ${toRoutineName(object)}`),
    problems: describeDrift(target, inbox, installed, remaining).map(toSchemaProblem),
    warnings: failure === undefined ? [] : [`could not restore a routine's security or search path (${failure})`],
  }
}

/** Returns whether the migration restores this change on an engine that has `planRoutineRepairs`. */
export const isRoutineSetting = ({ attribute }: ChangedDefinition): boolean =>
  attribute === 'security' || attribute === 'search path'

async function repairRoutines(
  { context, engine: { migration } }: MigrationTarget,
  changes: readonly ChangedDefinition[],
): Promise<{ readonly repaired: readonly ChangedDefinition[]; readonly failure?: string | undefined }> {
  const { planRoutineRepairs } = migration
  const repairable = changes.filter(isRoutineSetting)
  if (planRoutineRepairs === undefined || repairable.length === 0) {
    return { repaired: [] }
  }

  const tryToRepair = (batch: readonly ChangedDefinition[]): Promise<string | undefined> =>
    migration
      .run(context, 'ALTER FUNCTION', () => Promise.resolve(planRoutineRepairs(context.schema, batch)))
      .then(() => undefined, getReason)

  const failure = await tryToRepair(repairable)
  if (failure === undefined) {
    return { repaired: repairable }
  }

  // A routine that has another owner must not prevent the other repairs.
  const repaired: ChangedDefinition[] = []
  for (const routine of new Set(repairable.map(({ object }) => object))) {
    const batch = repairable.filter(({ object }) => object === routine)
    if (context.deadline.remainingMs() > 0 && (await tryToRepair(batch)) === undefined) {
      repaired.push(...batch)
    }
  }
  return { repaired, failure: repaired.length < repairable.length ? failure : undefined }
}

function getReason(error: unknown): string {
  if (error instanceof OutboxError) {
    return error.message
  }
  throw error
}

/** Skips missing objects, which the migration recreates, and keys, which can have a different name. */
function findChanges(expected: Definitions, installed: Definitions): readonly ChangedDefinition[] {
  return [...expected].flatMap(([key, value]) => {
    const { attribute, object } = parseDefinitionKey(key)
    const actual = installed.get(key)
    if (actual === undefined || actual === value || attribute === 'primary key' || attribute === 'index') {
      return []
    }

    const inboxTable = /^(?:TABLE )?(inbox|inbox_events)(?:\.|$)/.exec(object)?.[1]
    if (inboxTable !== undefined && !isInboxTable(inboxTable, installed)) {
      return []
    }

    // The fix for an edited trigger also enables it.
    if (attribute === 'firing' && installed.get(`trigger ${object}`) !== expected.get(`trigger ${object}`)) {
      return []
    }

    // A routine that inherits its caller's search path finds the same objects if it names the schema itself.
    if (attribute === 'search path' && actual === 'outbox') {
      return []
    }
    return [{ attribute, object, expected: value, actual } as ChangedDefinition]
  })
}

function describeDrift(
  target: MigrationTarget,
  inbox: readonly SchemaStatement[],
  installed: Definitions,
  changes: readonly ChangedDefinition[],
): readonly Drift[] {
  const { context, engine } = target
  const statements = [...target.statements, ...inbox]

  const describeGroup = (group: readonly [ChangedDefinition, ...ChangedDefinition[]]): Drift => {
    const fixes = group.map((change) => engine.migration.restoreDefinition(context.schema, change, statements))
    return {
      ...fixes[0],
      ...describeChanges(group),
      statements: [...new Set(fixes.flatMap((fix) => fix.statements))],
      changes: group,
    }
  }
  return [...describeKeys(target, inbox, installed), ...groupChanges(changes).map(describeGroup)]
}

/** If the collation ignores case, the fix would delete the record of a different event as a duplicate. */
const INBOX_KEY_PRECAUTION =
  'stop the consumers, restore any inbox collation that outbox doctor reports, and note any duplicate inbox records, ' +
  'which the fix deletes'

function describeKeys(
  { context, engine, statements }: MigrationTarget,
  inbox: readonly SchemaStatement[],
  installed: Definitions,
): readonly Drift[] {
  const expected = readExpectedDefinitions(engine.name)
  // `findAlteredTables` reports the target's missing primary keys.
  const targetKeys = findChangedKeys(statements, expected, installed).filter(({ actual }) => actual !== undefined)
  const inboxKeys = findChangedKeys(inbox, expected, installed).filter(({ table }) => isInboxTable(table, installed))
  const changedKeys = [...targetKeys, ...inboxKeys]

  // A narrow primary key is already among the changed keys, unless another index has the whole key.
  const narrowKeys = findNarrowKeys([...statements, ...inbox], expected, installed).filter(
    ({ key, index }) => index !== undefined || !changedKeys.some(({ table }) => table === key.table),
  )

  const restoreKey = (key: ChangedKey): Fix => {
    const fix = engine.migration.restoreKey(context.schema, key, installed)
    return key.table.startsWith('inbox') ? { ...fix, precaution: INBOX_KEY_PRECAUTION } : fix
  }
  return [
    ...changedKeys.map((key) => ({ problem: describeChangedKey(key), isWarning: false, ...restoreKey(key) })),
    // A single consumer can work with a narrow key.
    ...narrowKeys.map(({ key, index }) => ({
      problem: describeNarrowKey({ key, index }),
      isWarning: true,
      ...(index === undefined ? restoreKey(key) : engine.migration.dropIndex(context.schema, key.table, index)),
    })),
  ]
}

/** Groups changes by attribute, except for triggers, sequences and indexes, which each protect something different. */
function groupChanges(
  changes: readonly ChangedDefinition[],
): readonly (readonly [ChangedDefinition, ...ChangedDefinition[]])[] {
  const groups = Map.groupBy(changes, ({ attribute, object }) =>
    ['trigger', 'firing', 'cache', 'visibility'].includes(attribute) ? `${attribute} ${object}` : attribute,
  )
  return [...groups.values()] as [ChangedDefinition, ...ChangedDefinition[]][]
}
