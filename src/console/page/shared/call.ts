import type { CallName, Calls, ErrorReply, Reply } from '../../contract.js'
import { recordReply } from './polling.js'

/**
 * Calls the console's API.
 *
 * @throws Error with a message for the user
 */
export async function call<Name extends CallName>(name: Name, request: Calls[Name]['request']): Promise<Reply<Name>> {
  const response = await fetch(`api/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  }).catch(() => {
    throw new NoReplyError('Cannot reach the console server. Check that "outbox console" is still running.')
  })

  const body: unknown = await response.json().catch(() => {
    throw new NoReplyError(`The console server returned a non-JSON response with status ${response.status}.`)
  })
  if (!response.ok) {
    const { error, isUnresolved } = body as ErrorReply
    throw isUnresolved === true ? new NoReplyError(error) : new Error(error)
  }

  const reply = body as Reply<Name>
  recordReply(reply.requests)
  return reply
}

const MAX_ATTEMPTS = 3

/**
 * Makes a change. If the response is lost, repeats the request, which its request ID makes safe.
 *
 * @throws NoReplyError if the outcome is still unknown
 */
export async function callUntilResolved<Name extends 'act' | 'erase' | 'pause'>(
  name: Name,
  request: Calls[Name]['request'],
): Promise<Calls[Name]['answer']> {
  for (let attempt = 1; ; attempt++) {
    try {
      return (await call(name, request)).answer
    } catch (error) {
      // After a lost response, a later failure doesn't prove that nothing was changed.
      if (!(error instanceof NoReplyError)) {
        throw attempt === 1 ? error : new NoReplyError(getErrorMessage(error))
      }
      if (attempt === MAX_ATTEMPTS) {
        throw error
      }
    }
  }
}

/** Thrown when a response from the server or the database is lost. The call may or may not have taken effect. */
export class NoReplyError extends Error {}

export const getErrorMessage = (error: unknown) => (error instanceof Error ? error.message : String(error))
