import { OutboxError, SqlError } from '../../core/model/errors.js'
import { replaceAdvice } from '../../core/model/general-advice.js'
import { resolveEngine } from '../engine.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import type { PrivilegeAdvisor, PrivilegeContext } from '../shared/engine-port.js'

/** The MySQL error for a missing global privilege. Outbox roles never have global privileges. */
const GLOBAL_PRIVILEGE_DENIED = 1227

function isPermissionError(error: unknown): boolean {
  if (error instanceof SqlError) {
    return isPermissionDenied(error)
  }
  return error instanceof OutboxError && isPermissionError(error.cause)
}

/** Rethrows a migration error. For a permission error, adds the statements that grant all missing privileges. */
export async function explainMigrationError(
  error: unknown,
  context: PrivilegeContext,
  subject: 'outbox' | 'inbox',
): Promise<never> {
  const { cause } = error as Error
  if (isPermissionError(error) || (cause instanceof SqlError && cause.errorNumber === GLOBAL_PRIVILEGE_DENIED)) {
    await addSpecificAdvice(error as Error, context, (advisor) => advisor.forMigration(context, subject))
  }
  throw error
}

/**
 * Rethrows an error. For a permission error, adds the statement that grants any of these roles that the user is
 * missing.
 */
export async function explainMissingRoles(
  error: unknown,
  context: PrivilegeContext,
  roles: readonly string[],
): Promise<never> {
  if (isPermissionError(error)) {
    await addSpecificAdvice(error as Error, context, (advisor) => advisor.forRoles(context, roles))
  }
  throw error
}

/** Describes the features that are unavailable because the migrating user is missing privileges. */
export async function readLimitations(context: PrivilegeContext): Promise<readonly string[]> {
  return (await resolveEngine(context.database, context)).privileges.readLimitations(context)
}

async function addSpecificAdvice(
  error: Error,
  context: PrivilegeContext,
  suggestFix: (advisor: PrivilegeAdvisor) => Promise<string | undefined>,
): Promise<void> {
  try {
    const advice = await suggestFix((await resolveEngine(context.database, context)).privileges)
    if (advice !== undefined) {
      replaceAdvice(error, advice)
    }
  } catch (failure) {
    // Don't let a failed diagnosis hide the original error.
    if (!(failure instanceof OutboxError)) {
      throw failure
    }
  }
}
