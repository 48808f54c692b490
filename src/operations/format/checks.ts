import { inSchema } from '../../config/problem.js'
import type { Backlog } from '../../core/model/backlog.js'
import { MAPPING_FAILED } from '../../store/shared/adoption-port.js'
import type { ActionName, EventFilter } from '../../store/shared/engine-port.js'
import { type ActionIntent, type EventIntent, isPauseIntent } from '../actions/catalogue.js'
import type { DeliveryState } from '../diagnostics/delivery-state.js'
import { diagnose } from '../diagnostics/diagnose.js'
import type { Diagnostic } from '../diagnostics/diagnostic.js'
import { commandLine, listCommandLine } from './command-line.js'
import { describeDiagnostic, describePass } from './diagnostic-text.js'
import { shellQuote } from './escape.js'
import { countOf, eventsWait, shortened } from './text.js'

/** The result of one health check, as `status`, `doctor` and the console's API report it. */
export interface Check {
  readonly name: string
  readonly ok: boolean
  /** What was found, for people. */
  readonly text: string
  /** Whether a problem goes away without an operator. */
  readonly heals?: boolean | undefined
  /** What an operator can do about it, for people. */
  readonly help?: string | undefined
  /** A problem with deliveries as data. The remaining fields summarize it. */
  readonly diagnostic?: Diagnostic | undefined
  readonly events?: number | undefined
  readonly sinceMs?: number | undefined
  readonly filter?: EventFilter | undefined
  /** The first suggested action on events, and its target if it is a reroute. */
  readonly remedy?: ActionName | undefined
  readonly to?: string | undefined
}

/** The check that reports each cause, in the order of the output. */
const checkNames = {
  'relay-not-running': 'relay',
  'relay-failing': 'relay',
  'database-read-only': 'relay',
  'relay-crash-loop': 'relay',
  'cleanup-not-running': 'cleanup',
  'cleanup-behind': 'cleanup',
  'destination-paused': 'destinations',
  'destination-down': 'destinations',
  'debezium-log': 'destinations',
  'replication-slot': 'destinations',
  'backlog-late': 'overdue',
  'backlog-growing': 'overdue',
  'events-retrying': 'overdue',
  'no-route': 'unrouted',
  'destination-not-configured': 'unrouted',
  'events-failed': 'failed',
  'poison-event': 'suspected',
  'horizon-held': 'horizon',
  'events-lost': 'lost',
  'rows-refused': 'refused',
  'rows-held': 'refused',
} as const satisfies Record<Diagnostic['cause'], string>
type CheckName = (typeof checkNames)[Diagnostic['cause']]

const purposes: Readonly<Partial<Record<ActionIntent['action'], string>>> = {
  send: 'retry',
  redrive: 'retry',
  release: 'let the later events overtake',
}

/** Reports every check of deliveries: once if it passes, and otherwise once for each problem. */
export function checkDeliveries(state: DeliveryState, schema: string): readonly Check[] {
  const diagnostics = diagnose(state)
  return [...new Set(Object.values(checkNames))].flatMap((name) => {
    const found = diagnostics.filter(({ cause }) => checkNames[cause] === name)
    // Only a part of the events was examined, so nothing can be promised.
    if (found.length === 0 && name === 'lost') return []
    // Most outboxes have no adopted table.
    if (found.length === 0 && name === 'refused') return []
    if (found.length === 0) return [{ name, ok: true, text: passedText(name, state, diagnostics) }]
    return found.map((diagnostic) => failedCheck(diagnostic, state.nowMs, schema))
  })
}

/** Renders a check as `ok: ...`, or as `problem: ...` with what helps. */
export function checkLine({ ok, text, heals, help }: Check): string {
  if (ok) return `ok: ${text}`
  const prospect = heals === undefined ? '' : heals ? '. It recovers automatically; ' : '. Action required: '
  return `problem: ${text}${help === undefined ? '' : `${prospect}${help}`}`
}

function failedCheck(diagnostic: Diagnostic, nowMs: number, schema: string): Check {
  const { cause, heals, affected, filter, actions } = diagnostic
  const { title, evidence = [], advice } = describeDiagnostic(diagnostic, nowMs)
  const target = 'target' in diagnostic && diagnostic.target !== null ? ` (${diagnostic.target})` : ''
  // The evidence of blocking events has its own counts.
  const waiting = affected === null || 'blocked' in diagnostic ? undefined : eventsWait(affected.events, affected.sinceMs, nowMs)
  const facts = [waiting, ...evidence].filter((fact) => fact !== undefined).join('; ')
  const message = 'error' in diagnostic ? diagnostic.error.message : null
  const lastError = message ? `. The last error: ${shortened(message, 300).replace(/\.$/, '')}` : ''
  const commands = actions.map(
    (intent) => `to ${purposes[intent.action] ?? intent.action}: ${inSchema(commandLine(intent), schema)}`,
  )
  if (cause === 'backlog-late' && filter && !diagnostic.throughput?.secondsLeft)
    commands.push(`to list them: ${inSchema(listCommandLine(filter), schema)}`)
  if (cause === 'events-lost') commands.push(`to queue them: ${inSchema('outbox doctor --repair --reason "..."', schema)}`)
  if (diagnostic.cause === 'rows-refused') {
    const { table, column, reason } = diagnostic.oldest
    commands.push(
      `to list them: ${inSchema(`outbox refused --table ${shellQuote(table)} --column ${shellQuote(column)}`, schema)}`,
    )
    if (reason.includes(MAPPING_FAILED)) commands.push(`to check the table: ${inSchema('outbox doctor', schema)}`)
  }
  const remedy = actions.find((intent): intent is EventIntent => !isPauseIntent(intent))
  return {
    name: checkNames[cause],
    ok: false,
    text: `${title}${target}${facts === '' ? '' : `: ${facts}`}${lastError}`,
    heals,
    help: [advice, ...commands].join('; '),
    events: filter && (affected?.events ?? 0),
    sinceMs: affected?.sinceMs,
    filter,
    remedy: remedy?.action,
    to: remedy?.filter.to,
    diagnostic,
  }
}

function passedText(
  name: CheckName,
  { life, destinations, nowMs, readOnly, scaling, horizonHolders }: DeliveryState,
  diagnostics: readonly Diagnostic[],
): string {
  switch (name) {
    case 'relay':
      return [
        life.relay.ended ? describePass(life.relay.ended, nowMs) : 'no relay pass has ended yet; the first one is running',
        ...(scaling?.helpers ? [`${countOf(scaling.helpers, 'helper')} running`] : []),
        ...(scaling?.restarts ? [`${countOf(scaling.restarts, 'restart')} in the last 5 minutes`] : []),
        ...(readOnly ? ['this server is a replica or is read-only, so a relay needs another one'] : []),
      ].join('; ')
    case 'cleanup':
      return life.cleanup.ended ? describePass(life.cleanup.ended, nowMs) : 'none has ended yet'
    case 'destinations':
      return 'none is down or paused'
    case 'overdue':
      return diagnostics.some(({ affected }) => affected !== null) ? 'nothing else is late' : 'nothing is late'
    case 'unrouted':
      return acknowledgedText(destinations.filter((one) => !one.configured)) ?? 'every event has a destination that is configured'
    case 'failed':
      return acknowledgedText(destinations.filter((one) => one.configured)) ?? 'none'
    case 'horizon':
      return horizonHolders === null ? 'not checked, for lack of a migration or a privilege' : 'no long transaction was found'
    case 'lost':
    case 'refused':
    case 'suspected':
      return 'none'
  }
}

function acknowledgedText(destinations: readonly Backlog[]): string | null {
  const events = destinations.reduce((sum, { acknowledged }) => sum + acknowledged, 0)
  return events === 0 ? null : `nothing but ${countOf(events, 'acknowledged event')}`
}
