// Formats a handler's error for the default logger, omitting any text that might contain payload data.
import { OutboxError, SqlError } from '../../core/model/errors.js'
import { fieldsOf } from './message-content.js'

const MAX_CAUSES = 5
/** These SQLSTATEs indicate a custom message raised by the service's trigger or procedure. */
const RAISED_BY_SERVICE = /^(P0|45)/
/** The Data API reports the server's error codes only at the end of its message. */
const CODES_OF_DATA_API = /(?:Error code: ([1-9]\d*); )?SQLState: ([0-9A-Z]{5})$/

/** Includes only our own error messages because messages from databases and libraries can contain values. */
export function withoutValues(error: unknown): string {
  if (!(error instanceof Error)) return `a value of type ${typeof error} was thrown`
  const chain = [error]
  for (let cause = causeOf(error); cause instanceof Error && chain.length <= MAX_CAUSES; cause = causeOf(cause)) chain.push(cause)
  const names = chain.map(nameOf)
  // A SqlError's message already includes its codes.
  if (error instanceof SqlError && !RAISED_BY_SERVICE.test(error.sqlState ?? '')) return `${error.name}: ${error.message}`
  if (error instanceof OutboxError && !(error instanceof SqlError))
    return [`${error.name}: ${error.message}`, ...names.slice(1)].join(', caused by ')
  // Filter out lines of the message that look like stack frames.
  const frames = /(\n +at .*)*$/.exec(error.stack ?? '')?.[0].split('\n') ?? []
  const places = frames.filter((frame) => !chain.some(({ message }: { message: unknown }) => String(message).includes(frame)))
  const advice = "its message may contain payload data: use sqsHandler's onFailure option to see it"
  return [`${names.join(', caused by ')} (${advice})`, ...places].join('\n')
}

/** Sequelize and Prisma have their own names for the driver's error. */
function causeOf(error: Error): unknown {
  const { cause, parent, meta } = fieldsOf(error)
  return cause ?? parent ?? fieldsOf(meta)['driverAdapterError']
}

/** Returns the error's name and codes. pg puts the SQLSTATE in `code`, and Prisma adapters put their codes in a plain object. */
function nameOf(error: Error): string {
  const { code, sqlState, $metadata, cause } = fieldsOf(error)
  const { originalCode, state } = error.name === 'DriverAdapterError' ? fieldsOf(cause) : {}
  const inMessage = $metadata === undefined ? [] : (CODES_OF_DATA_API.exec(error.message)?.slice(1) ?? [])
  const codes = [code, sqlState, originalCode, state, ...inMessage]
  return [error.name, ...codes.filter((one) => typeof one === 'string' || typeof one === 'number')].join(' ')
}
