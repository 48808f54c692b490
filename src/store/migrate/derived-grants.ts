// Applies and reports the grants that aren't in a release's files because they depend on an inbox or on users' own
// grants.
import { SchemaError, SqlError } from '../../core/model/errors.js'
import { resolveEngine } from '../engine.js'
import type { MigrationContext } from '../schema/port.js'
import { isPermissionDenied, nullIfUnreadable } from '../shared/check-schema.js'
import { boolean, text } from '../shared/row.js'

/** For each purpose of a grant, what its grantee can't do without it, and who can grant it. */
const purposes = {
  read: { problem: "cannot see consumers' outcomes", grantor: "the inbox's owner" },
  revoke: { problem: 'can still read the inbox', grantor: "the inbox's owner" },
  repair: {
    problem: 'owns the outbox but cannot discard or reopen events for consumers',
    grantor: "the inbox's owner",
  },
  record: { problem: "can write to the inbox but cannot record a consumer's failures", grantor: "the outbox's owner" },
  dump: { problem: 'cannot back up consumer_failures', grantor: "the outbox's owner" },
} as const

interface PendingGrant {
  /** An `optional` grant isn't reported. It's for the unnamed inbox, which a user's own table can resemble. */
  readonly purpose: keyof typeof purposes | 'optional'
  readonly grantee: string
  readonly statement: string
  /** False if the current user is certain to be denied. */
  readonly isAllowed: boolean
}

/** Returns null if the current user isn't allowed to read other accounts' privileges. */
async function listPendingGrants(context: MigrationContext): Promise<readonly PendingGrant[] | null> {
  const { migration } = await resolveEngine(context.database, context)
  const sql = `${migration.derivedGrants(context.schema).pending} ORDER BY purpose, statement`

  const result = await context.database.execute({ sql, repeatable: true }, context).catch(nullIfHidden)
  if (result === null) {
    return null
  }

  return result.rows.map((row) => ({
    purpose: text(row, 'purpose') as PendingGrant['purpose'],
    grantee: text(row, 'grantee'),
    statement: text(row, 'statement'),
    isAllowed: boolean(row, 'is_allowed'),
  }))
}

/** The Data API can report a MySQL error by its number alone, without a SQLSTATE. */
const nullIfHidden = (error: unknown): null =>
  error instanceof SqlError && isPermissionDenied(error) ? null : nullIfUnreadable(error)

/** Applies the grants that the current user is allowed to, and returns warnings about the others. */
export async function applyDerivedGrants(context: MigrationContext): Promise<readonly string[]> {
  const { migration } = await resolveEngine(context.database, context)
  const deniedGrants: PendingGrant[] = []

  for (const grant of (await listPendingGrants(context)) ?? []) {
    const apply = (): Promise<void> => migration.run(context, 'the grants', () => Promise.resolve([grant.statement]))
    const isApplied = grant.isAllowed && (await apply().then(() => true, falseIfRejected))
    if (!isApplied) {
      deniedGrants.push(grant)
    }
  }
  return describeGrants(deniedGrants)
}

/** Events are delivered and handled without these grants, so a rejected one must not fail a deployment. */
function falseIfRejected(error: unknown): false {
  const cause = error instanceof SchemaError ? error.cause : error
  if (cause instanceof SqlError && cause.kind === 'permanent') {
    return false
  }
  throw error
}

/** Returns warnings about the missing grants, or null if the current user can't tell which are missing. */
export async function inspectDerivedGrants(context: MigrationContext): Promise<readonly string[] | null> {
  const grants = await listPendingGrants(context)
  return grants === null ? null : describeGrants(grants)
}

function describeGrants(grants: readonly PendingGrant[]): readonly string[] {
  return [...Map.groupBy(grants, ({ purpose }) => purpose)].flatMap(([purpose, group]) => {
    if (purpose === 'optional') {
      return []
    }

    const { problem, grantor } = purposes[purpose]
    const grantees = [...new Set(group.map(({ grantee }) => grantee))].join(', ')
    return `${grantees} ${problem}. As ${grantor}, run: ${group.map(({ statement }) => statement).join('; ')}`
  })
}
