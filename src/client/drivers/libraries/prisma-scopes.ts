// Prisma hides its connection, so we can't intercept its COMMIT. Since version 7.5, it keeps a stack of a transaction's
// open scopes: the transaction itself and its nested transactions. When a callback ends, Prisma checks that its scope
// is on top. If the stack is empty instead, Prisma rolls back that one scope and throws.
import { toFields } from '../../../platform/value-types.js'

const SCOPE_CONTEXT = Symbol.for('prisma.client.transaction.scope_context')

interface ScopeState {
  /** Each scope reads this when it opens, and keeps using the same array. */
  stack: unknown[]
}

/**
 * Makes the innermost open scope roll back and throw, even if its callback returns. An enclosing transaction can catch
 * that error and commit. Sends no statement. Returns false if this version of Prisma has no scopes.
 */
export function failInnermostScope(tx: object): boolean {
  const { scopeState } = toFields(Reflect.get(tx, SCOPE_CONTEXT))
  if (!Array.isArray(toFields(scopeState)['stack'])) {
    return false
  }

  const state = scopeState as ScopeState
  const { stack } = state
  const scopes = stack.splice(0)
  // Scopes that open inside the failed one get a copy, so they work as usual and can't undo the failure.
  state.stack = [...scopes]

  // Prisma reads the top of the stack both before and after it awaits the rollback. The enclosing scopes must be back
  // by the second time, or it would fail them too.
  let hasRolledBack = false
  const readTop = (index: number): unknown => {
    if (!hasRolledBack) {
      void Promise.resolve().then(() => (hasRolledBack = true))
      return undefined
    }

    Reflect.deleteProperty(stack, 'at')
    stack.push(...scopes)
    state.stack = stack
    return stack.at(index)
  }
  stack.at = readTop
  return true
}
