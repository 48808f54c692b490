import { randomUUID } from 'node:crypto'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { applyAction } from '../../../src/store/queue/actions.js'
import type { OperatorAction } from '../../../src/store/shared/engine-port.js'
import type { OperatorAct } from './evidence.js'
import type { OperatorCall } from './schedule.js'

const actor = 'arn:aws:iam::000000000000:user/chaos'

/** Does what an operator does. */
export async function operate(database: SqlExecutor, call: Omit<OperatorCall, 'atMs'>): Promise<OperatorAct> {
  const { action } = call
  try {
    return { action, events: await carry(database, call), failure: null }
  } catch (error) {
    const isExpected = error instanceof SqlError && error.kind !== 'permanent'
    return { action, events: null, failure: isExpected ? null : String(error) }
  }
}

/** Codes after which it is worth trying again. */
const unclearCodes = ['InternalError', 'InternalFailure', 'UnknownEntry']

/**
 * What operators do when everything works again: some of what gave up on a destination is sent again. What failed for what it is stays
 * failed.
 */
export async function tidyUp(database: SqlExecutor): Promise<void> {
  for (const errorCode of unclearCodes) {
    const tried = await carry(database, { action: 'redrive', filter: { errorCode }, maxRows: 1 })
    if (tried > 0) await carry(database, { action: 'redrive', filter: { errorCode }, maxRows: 20 })
  }
}

/** Keys that a failed event blocks go on, and nothing waits for its next try. */
export async function letGo(database: SqlExecutor): Promise<void> {
  for (const action of ['release', 'send'] as const) {
    while ((await carry(database, { action, filter: {}, maxRows: 500 })) === 500);
  }
}

async function carry(database: SqlExecutor, act: Pick<OperatorAction, 'action' | 'filter' | 'maxRows'>): Promise<number> {
  return applyAction(database, 'outbox', { ...act, actor, reason: 'chaos', request: randomUUID() })
}
