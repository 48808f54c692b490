import { SchemaError } from '../../core/model/errors.js'
import { isOlder } from '../shared/check-schema.js'
import type { MigrationContext } from '../schema/port.js'
import type { SettingsDiagnosis } from '../shared/engine-port.js'
import { single, text, textOrNull } from '../shared/row.js'
import { routine } from './sql-name.js'

/** The oldest tested version. Aurora MySQL supports the Data API starting with 3.07 (MySQL 8.0.36). */
const MIN_VERSION = '8.0.31'

/** The default value for MySQL's row limit settings. */
const UNLIMITED = '18446744073709551615'

interface Requirement {
  readonly setting: string
  /** This SQL condition is true if the session does not meet the requirement. */
  readonly violatedIf: string
  /** Text to add after the value in the message, if the value is only a problem in some circumstances. */
  readonly condition?: string
  /** What can go wrong. Only set for recommendations. */
  readonly risk?: string
  readonly allowed: string
}

/** The outbox's own sessions must meet these requirements. A service's session may use other values. */
const sessionRequirements: readonly Requirement[] = [
  {
    // READ UNCOMMITTED would deliver events that are later rolled back. Under SERIALIZABLE, claims deadlock with
    // writers.
    setting: 'transaction_isolation',
    violatedIf: `@@transaction_isolation IN ('READ-UNCOMMITTED', 'SERIALIZABLE')`,
    allowed: 'READ-COMMITTED or REPEATABLE-READ',
  },
  // Unless binlog_format is ROW, reads in a routine take locks, so relays and services would deadlock.
  {
    setting: 'binlog_format',
    violatedIf: `@@log_bin AND @@binlog_format <> 'ROW'`,
    condition: ' while the binary log is on',
    allowed: 'ROW',
  },
  // With autocommit disabled globally, claims would never commit. Disabling it only for a session is fine because
  // clients that do so commit explicitly.
  { setting: 'autocommit', violatedIf: '@@autocommit = 0 AND @@GLOBAL.autocommit = 0', allowed: '1' },
  // With CHAIN, a commit leaves a new transaction open on a pooled connection. With RELEASE, it closes the connection.
  { setting: 'completion_type', violatedIf: `@@completion_type <> 'NO_CHAIN'`, allowed: 'NO_CHAIN' },
  // Safe update mode rejects statements used by cleanup and deployments.
  { setting: 'sql_safe_updates', violatedIf: '@@sql_safe_updates', allowed: '0' },
  // A claim returns up to 1,000 rows, so a limit below 1,000 would silently truncate it.
  { setting: 'sql_select_limit', violatedIf: '@@sql_select_limit < 1000', allowed: UNLIMITED },
  {
    // Other character sets replace unsupported payload characters with question marks. NULL and binary disable
    // conversion.
    setting: 'character_set_results',
    violatedIf: `@@character_set_results NOT IN ('utf8mb4', 'binary')`,
    allowed: 'utf8mb4',
  },
]

/** Recommended settings. Events are delivered correctly without them, so only `outbox doctor` checks them. */
const recommendations: readonly Requirement[] = [
  {
    setting: 'sql_select_limit',
    violatedIf: '@@sql_select_limit < 10000',
    risk: 'an action can change fewer events than requested',
    allowed: UNLIMITED,
  },
  {
    setting: 'max_join_size',
    violatedIf: `@@sql_big_selects = 0 AND @@max_join_size < ${UNLIMITED}`,
    risk: 'MySQL can reject claims when the backlog is large',
    allowed: UNLIMITED,
  },
  {
    setting: 'innodb_autoinc_lock_mode',
    violatedIf: '@@innodb_autoinc_lock_mode = 0',
    risk: 'a writer that waits for one key can block all other writers',
    allowed: '2',
  },
]

/** Returns a SQL expression for the message about a violated requirement, which is NULL if the requirement is met. */
function buildViolationSql({ setting, violatedIf, condition = '', risk, allowed }: Requirement): string {
  const advice = risk === undefined ? `and must be ${allowed}: set it` : `so ${risk}: set it to ${allowed}`
  const fix = `${condition}, ${advice} in the parameter group`
  return `IF(${violatedIf}, CONCAT('${setting} is ', CONVERT(@@${setting} USING utf8mb4), '${fix}'), NULL)`
}

/**
 * Wraps a SQL function call so that it fails in an unsafe session, reporting the setting and the fix. The check is part
 * of the statement because each statement can run in a different session.
 */
export function withSettingsCheck(schema: string, call: string): string {
  const violation = `COALESCE(${sessionRequirements.map(buildViolationSql).join(', ')})`
  return onWriter(schema, `IF(${routine(schema, 'refuse')}(${violation}), NULL, ${call})`)
}

/** Wraps a SQL function call so that it fails on a read-only server, even for an administrator. */
export function onWriter(schema: string, call: string): string {
  return `IF(${routine(schema, 'require_writer')}(), ${call}, NULL)`
}

/** Returns one message for each requirement that the session does not meet. */
async function readViolations(
  { database, deadline }: MigrationContext,
  requirements: readonly Requirement[],
): Promise<string[]> {
  const columns = requirements.map((requirement) => `${buildViolationSql(requirement)} AS ${requirement.setting}`)
  const { rows } = await database.execute(
    { sql: `SELECT ${columns.join(', ')} LIMIT 1`, repeatable: true },
    { deadline },
  )
  return requirements.flatMap(({ setting }) => textOrNull(single(rows), setting) ?? [])
}

/** Reports unsupported settings as errors and risky settings as warnings. */
export async function diagnoseSettings(context: MigrationContext): Promise<SettingsDiagnosis> {
  return {
    errors: await readViolations(context, sessionRequirements),
    warnings: await readViolations(context, recommendations),
  }
}

/** Throws `SchemaError` if the server is too old or has an unsupported setting. */
export async function requireSettings(context: MigrationContext): Promise<void> {
  const { database, deadline } = context
  const { rows } = await database.execute(
    { sql: 'SELECT VERSION() AS version LIMIT 1', repeatable: true },
    { deadline },
  )
  const version = text(single(rows), 'version')
  if (version.includes('MariaDB')) {
    throw new SchemaError(
      `the database is ${version}, but the outbox requires MySQL ${MIN_VERSION} or later: MariaDB is not supported`,
    )
  }
  if (isOlder(version, MIN_VERSION)) {
    throw new SchemaError(
      `the database is version ${version}, but the outbox requires ${MIN_VERSION} or later (Aurora MySQL 3.07): upgrade the cluster`,
    )
  }

  const violations = await readViolations(context, sessionRequirements)
  if (violations.length > 0) {
    throw new SchemaError(`${violations.join('; ')}. Then reboot the writer instance if the change requires it`)
  }
}
