import { OutboxError, SqlError } from '../../core/model/errors.js'
import { engineOf } from '../engine.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import type { PrivilegeAdvisor, PrivilegeContext } from '../shared/engine-port.js'

/** MySQL's error for a statement that needs a global privilege, which no role of the outbox has. */
const GLOBAL_PRIVILEGE_DENIED = 1227

/** This is the advice of code that knows only that a permission is missing. If it is not found, the message has both. */
const GENERAL_ADVICE =
  /[;:] (?:the user of .* lacks a permission|if it belongs to the outbox|grant it outbox_|grant USAGE|migrate as an).*$/

function isDenial(error: unknown): boolean {
  if (error instanceof SqlError) return isPermissionDenied(error)
  return error instanceof OutboxError && isDenial(error.cause)
}

/** Throws the error of a migration again. If privileges were missing, it then has the statements that grant all of them. */
export async function explainRefusedMigration(
  error: unknown,
  context: PrivilegeContext,
  subject: 'outbox' | 'inbox',
): Promise<never> {
  const { cause } = error as Error
  if (isDenial(error) || (cause instanceof SqlError && cause.errorNumber === GLOBAL_PRIVILEGE_DENIED)) {
    await replaceAdvice(error as Error, context, (advisor) => advisor.forMigration(context, subject))
  }
  throw error
}

/** Throws an error again. If the user was refused and lacks some of these roles, it then has the statement that grants them. */
export async function explainMissingRoles(error: unknown, context: PrivilegeContext, roles: readonly string[]): Promise<never> {
  if (isDenial(error)) await replaceAdvice(error as Error, context, (advisor) => advisor.forRoles(context, roles))
  throw error
}

/** Says what the outbox cannot do for lack of privileges of the user who has just migrated it. */
export async function readLimitations(context: PrivilegeContext): Promise<readonly string[]> {
  return (await engineOf(context.database, context)).privileges.readLimitations(context)
}

/** The error keeps its class and its codes, by which callers decide what to do. */
async function replaceAdvice(
  error: Error,
  context: PrivilegeContext,
  advise: (advisor: PrivilegeAdvisor) => Promise<string | undefined>,
): Promise<void> {
  try {
    const advice = await advise((await engineOf(context.database, context)).privileges)
    if (advice !== undefined) error.message = `${error.message.replace(GENERAL_ADVICE, '')}; ${advice}`
  } catch (failure) {
    // The first error matters more than the one that kept us from explaining it.
    if (!(failure instanceof OutboxError)) throw failure
  }
}
