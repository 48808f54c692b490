import { SchemaError } from '../../core/model/errors.js'
import type { OutboxMeta } from '../../core/ports/index.js'
import { nullIfUnreadable, schemaVersion } from '../../store/shared/check-schema.js'
import { resolveEngine } from '../../store/engine.js'
import { inspectDerivedGrants } from '../../store/migrate/derived-grants.js'
import type { Drift } from '../../store/migrate/drift-text.js'
import type { DefinitionComparison } from '../../store/migrate/drift.js'
import {
  inspectDefinitions,
  inspectSchema,
  isMissingReleaseRoutines,
  type SchemaInspection,
} from '../../store/migrate/inspect.js'
import { checkPlacement } from '../../store/meta/server.js'
import { readConsumerDeclaration } from '../../store/monitor/consumer-store.js'
import type { Fix } from '../../store/schema/definitions.js'
import type { MigrationContext } from '../../store/schema/port.js'
import { findVersionProblem } from './schema-version.js'

export interface SchemaDiagnosis {
  readonly ok: boolean
  readonly text: string
  readonly heals?: false
  readonly help?: string
}

/**
 * The maximum number of schema differences to list. A restore without grants causes dozens that all have the same fix.
 */
const MAX_LISTED_DIFFERENCES = 3

const UNREADABLE_DEFINITIONS =
  'this user cannot read the code of all routines and triggers, so edits to them may go unnoticed. To check them, run this command as the user that installed the outbox'

/** Checks the schema's version, the server's settings, and then the objects, their definitions and the grants. */
export async function diagnoseSchema(context: MigrationContext, meta: OutboxMeta): Promise<SchemaDiagnosis> {
  const versionProblem = findVersionProblem(meta, context.schema)
  if (versionProblem !== null) {
    return { ok: false, heals: false, text: versionProblem }
  }

  if (meta.schemaVersion > schemaVersion) {
    if (await isMissingReleaseRoutines(context)) {
      const help = `as the owner of the outbox, run outbox migrate --schema ${context.schema} with this release, or switch to the newer release`
      return {
        ok: false,
        heals: false,
        text: `version ${meta.schemaVersion} is missing the routines for this older release`,
        help,
      }
    }
    return { ok: true, text: `version ${meta.schemaVersion} (detailed checks require a newer release)` }
  }

  const { migration, diagnoseSettings } = await resolveEngine(context.database, context)
  const settings = await diagnoseSettings(context)
  if (settings.errors.length > 0) {
    return { ok: false, heals: false, text: settings.errors.join('; ') }
  }

  const inspection = await inspectSchema(context)
  const definitions = await inspectDefinitions(context)
  const failures = definitions.drift.filter((drift) => !drift.isWarning && !isDisabledEnqueue(drift))
  const driftWarnings = definitions.drift
    .filter(({ isWarning }) => isWarning)
    .map((drift) => `${drift.problem}. To restore it, ${describeFix([drift], context.schema)}`)

  if (inspection.repairable.length + inspection.problems.length + failures.length > 0) {
    const { text, help } = describeDifferences(inspection, failures, context.schema)
    return { ok: false, heals: false, text: [text, ...driftWarnings].join('. Warning: '), help }
  }

  const change = await migration.suggestChange?.(context)
  const placementWarnings = await checkPlacement(context.database, context.schema, context).catch(asWarning)
  const warnings = [
    ...settings.warnings,
    ...placementWarnings,
    ...(change ? [`${change.reason}: ${change.sql}`] : []),
    ...(definitions.isComplete ? [] : [definitions.failure ?? UNREADABLE_DEFINITIONS]),
    ...(await findMissingInbox(context, definitions)),
    ...driftWarnings,
    ...(await findMissingGrants(context, definitions)),
  ]
  return { ok: true, text: [`version ${meta.schemaVersion}`, ...warnings].join('. Warning: ') }
}

/** The `trigger` check reports this change, along with how to queue the missed events. */
function isDisabledEnqueue({ changes = [] }: Drift): boolean {
  return changes.some(({ attribute, object }) => attribute === 'firing' && object === 'events.enqueue')
}

function describeDifferences(
  inspection: SchemaInspection,
  drift: readonly Drift[],
  schema: string,
): { readonly text: string; readonly help: string } {
  // A recreated trigger usually loses its mode too, which both comparisons detect and the trigger's fix restores.
  const { problems } = inspection
  const repairable = inspection.repairable.filter(
    (difference) => !drift.some(({ problem }) => problem.startsWith(`${difference},`)),
  )

  const differences = [...problems, ...drift].map(({ problem }) => problem)
  differences.push(...repairable.slice(0, MAX_LISTED_DIFFERENCES))
  if (repairable.length > MAX_LISTED_DIFFERENCES) {
    differences.push(`and ${repairable.length - MAX_LISTED_DIFFERENCES} more`)
  }

  const fixes: Fix[] = [...problems.map(({ cure }) => ({ statements: [cure] })), ...drift]
  fixes.push({ statements: [], needsMigration: repairable.length > 0 })
  const hasEditedRoutine = repairable.some((difference) => /^routine .* differs/.test(difference))
  const risk = hasEditedRoutine ? 'an edited routine can lose, misroute or reorder events, so ' : ''

  return { text: differences.join('; '), help: risk + describeFix(fixes, schema) }
}

function describeFix(fixes: readonly Fix[], schema: string): string {
  const steps = fixes.flatMap(({ statements }) => statements)
  if (fixes.some(({ needsMigration }) => needsMigration === true)) {
    steps.push(`outbox migrate --schema ${schema}`)
  }

  const precautions = [...new Set(fixes.flatMap(({ precaution }) => precaution ?? []))]
  const opening = precautions.length === 0 ? '' : `first ${precautions.join('; also ')}. Then, `
  return `${opening}as the owner of the outbox, run ${steps.join('; ')}`
}

/** Returns a warning if consumers are declared but can't record their events in the outbox's schema. */
async function findMissingInbox(
  context: MigrationContext,
  { installed, failure }: DefinitionComparison,
): Promise<readonly string[]> {
  const { database, schema } = context
  if (failure !== undefined || installed.has('table inbox_events')) {
    return []
  }

  const declaration = await readConsumerDeclaration(database, schema, context).catch(nullIfUnreadable)
  const names = declaration?.consumers.map(({ name }) => `"${name}"`) ?? []
  if (names.length === 0) {
    return []
  }
  return [
    `table inbox_events is missing, so the declared consumers (${names.join(', ')}) cannot record their events. To create it, run outbox migrate --inbox --schema ${schema}`,
  ]
}

/** Returns warnings about consumers that can't record failures, and about other grants that the migration couldn't make. */
async function findMissingGrants(
  context: MigrationContext,
  { installed, isComplete }: DefinitionComparison,
): Promise<readonly string[]> {
  const warnings = await inspectDerivedGrants(context)
  // MySQL also hides privileges from operators, but they're already told to ask the user that installed the outbox.
  if (warnings !== null || !isComplete || !installed.has('table inbox_events')) {
    return warnings ?? []
  }

  return [
    "this user cannot read other accounts' privileges, so its migration cannot let consumers record their failures. " +
      `For each consumer's role that no DataApiUser manages, run: GRANT EXECUTE ON PROCEDURE \`${context.schema}\`.record_failure TO <role>. ` +
      'To leave this to the migration, grant its user SELECT on mysql.db, mysql.tables_priv and mysql.procs_priv',
  ]
}

/**
 * Turns an error from `checkPlacement` into a warning because operators may inspect an outbox that belongs to another
 * database.
 */
function asWarning(error: unknown): readonly string[] {
  if (error instanceof SchemaError) {
    return [error.message]
  }
  throw error
}
