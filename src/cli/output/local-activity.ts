import { parseEntries } from '../../local/protocol/entries.js'
import type { Exchange } from '../../local/stack.js'
import { printable } from '../../platform/escape.js'
import { parseJsonObject } from '../../platform/json.js'
import { pluralize } from '../../platform/text.js'

/** Messages within this interval are summarized in one line per destination to avoid drowning out errors. */
const FLUSH_INTERVAL_MS = 500

/** Reports the deliveries, warnings and errors of a running stack, one line each. */
export interface ActivityReporter {
  /** Receives each log line of the stack. Metrics and INFO lines are dropped. */
  readonly log: (line: string) => void
  /** Receives each request that contained messages. */
  readonly exchange: (exchange: Exchange) => void
}

export function createActivityReporter(
  print: (line: string) => void,
  now: () => Date = () => new Date(),
): ActivityReporter {
  let typesByResource = new Map<string, readonly string[]>()
  const report = (text: string) => print(`${now().toTimeString().slice(0, 8)}  ${printable(text)}`)

  const flush = () => {
    for (const [resource, types] of typesByResource) {
      report(`${types.length === 1 ? types[0] : pluralize(types.length, 'message')} arrived at ${resource}`)
    }
    typesByResource = new Map()
  }

  return {
    log: (line) => {
      const text = summarizeLogLine(line)
      if (text !== undefined) {
        report(text)
      }
    },
    exchange: (exchange) => {
      const entries = getAcceptedEntries(exchange)
      if (entries.length === 0) {
        return
      }

      if (typesByResource.size === 0) {
        setTimeout(flush, FLUSH_INTERVAL_MS).unref()
      }
      for (const { resource, text } of entries) {
        typesByResource.set(resource, [
          ...(typesByResource.get(resource) ?? []),
          parseEventType(text, exchange.call.service),
        ])
      }
    },
  }
}

/** Shortens a function's warnings and errors, and drops its other JSON lines. Plain text passes through. */
function summarizeLogLine(line: string): string | undefined {
  const [, name = '', json = ''] = /^(\S+) (\{.*\})$/.exec(line) ?? []
  const entry = parseJsonObject(json)
  if (entry === undefined) {
    return line
  }

  const { level, message, ...rest } = entry
  if (level !== 'WARN' && level !== 'ERROR') {
    return undefined
  }

  const details = Object.entries(rest).filter(([field]) => !commonFields.has(field))
  const fields = details.map(
    ([field, value]) => `${field}: ${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  return `${name} ${level === 'WARN' ? 'warning' : 'error'}: ${String(message)}${fields.length === 0 ? '' : ` (${fields.join(', ')})`}`
}

const commonFields = new Set(['timestamp', 'service', 'sampling_rate', 'handler', 'logId', 'installation'])

/** Returns the entries from a fully successful request. The relay already logs failed requests. */
function getAcceptedEntries({ call, answer, answered }: Exchange) {
  const failurePattern = /"FailedEntryCount":[1-9]|"Failed":\[\{|<Failed><member>/
  if (!answered || answer?.status !== 200 || failurePattern.test(answer.body.toString())) {
    return []
  }
  return parseEntries(call)
}

/** Extracts the event type from the start of an EventBridge entry or from a CloudEvent's `type` field. */
function parseEventType(message: string, service: string): string {
  if (service === 'events') {
    return message.slice(0, message.indexOf(' '))
  }
  return (message.startsWith('{"specversion"') ? /"type":"([^"]+)"/.exec(message)?.[1] : undefined) ?? 'a message'
}
