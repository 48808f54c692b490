import type { ReplicationSlot } from '../../core/model/debezium.js'
import type { HorizonHolder } from '../../core/model/horizon.js'
import type { Heartbeats } from '../../store/queries/heartbeats.js'
import type { BlockingEvents, Bottleneck, Diagnostic } from '../diagnostics/diagnostic.js'
import type { Throughput } from '../diagnostics/throughput.js'
import { adviseOnFailures, adviseOnOutage, adviseOnRejections, describeShared, withShared } from './rejection-text.js'
import { formatAge, countOf, quotedUnlessPlain } from './text.js'

/** A diagnostic in words. The parts may quote event text, so they are only ever shown, never parsed. They hold no command. */
export interface DiagnosticText {
  readonly title: string
  /** The facts from which the advice follows. Each is a sentence without its capital and its period. */
  readonly evidence?: readonly string[] | undefined
  /** What to do outside of the outbox, or what will happen without anybody. */
  readonly advice: string
}

export function describeDiagnostic(diagnostic: Diagnostic, nowMs: number): DiagnosticText {
  const place = 'destination' in diagnostic ? JSON.stringify(diagnostic.destination) : ''
  const age = formatAge((nowMs - (diagnostic.affected?.sinceMs ?? nowMs)) / 1000)
  switch (diagnostic.cause) {
    case 'relay-not-running':
      return {
        title: `${lastEnded('relay pass', diagnostic.lastEndedMs, nowMs)}, and the relay has no heartbeat`,
        advice: "check the relay's schedule, throttles and log on Lambda, or else that outbox run is running",
      }
    case 'relay-failing':
      return {
        title: `${lastEnded('relay pass', diagnostic.lastEndedMs, nowMs)}, and later passes did not finish`,
        advice: "check the relay's log for errors, timeouts and out-of-memory crashes",
      }
    case 'database-read-only':
      return {
        title: 'this server is a replica or is read-only, so no relay can work on it',
        advice: 'connect the relay and this command to the writer. If this is the writer, check that its disk is not full',
      }
    case 'relay-crash-loop':
      return {
        title: `the relay was restarted ${diagnostic.restarts} times in the last 5 minutes, which is the limit`,
        advice: "check the relay's log for the cause of the crashes",
      }
    case 'cleanup-not-running':
      return {
        title: `${lastEnded('cleanup', diagnostic.lastEndedMs, nowMs)}, and the tables grow`,
        advice: "check the cleanup's schedule and log on Lambda, or else the log of outbox run",
      }
    case 'cleanup-behind':
      return {
        title: 'cleanup timed out before all was deleted',
        evidence: [describePass(diagnostic.pass, nowMs)],
        advice: 'the next cleanup continues',
      }
    case 'horizon-held': {
      const { holder, others } = diagnostic
      const more = others === 0 ? '' : `, the oldest of ${others + 1},`
      return {
        title: 'a long transaction slows down claims',
        evidence: [`${describeHolder(holder)}${more} keeps dead rows in the queue`],
        advice: horizonAdvice[holder.kind],
      }
    }
    case 'replication-slot':
      return describeReplicationSlot(diagnostic.slot)
    case 'debezium-log':
      return {
        title: "records for Debezium do not reach the database's log",
        advice: `${diagnostic.problems.join('; ')}. Then see the runbook under "Debezium log down"`,
      }
    case 'events-lost':
      return {
        title: `at least ${countOf(diagnostic.count, 'event')} in no queue and without a receipt`,
        evidence: ['no relay delivers such an event'],
        advice: 'run outbox doctor, which counts all of them and checks the trigger',
      }
    case 'rows-refused': {
      const { count, isPartial, oldest } = diagnostic
      const sourceId = oldest.sourceId === null ? '' : ` with source id ${quotedUnlessPlain(oldest.sourceId)}`
      const which = `${count === 1 ? '' : 'the oldest is '}row ${oldest.row}${sourceId}, ${ago(oldest.refusedAtMs, nowMs)}`
      return {
        title: `${isPartial ? 'at least ' : ''}${countOf(count, 'refused row')} of ${quotedUnlessPlain(oldest.table)}`,
        evidence: [`${which}: ${oldest.reason}`],
        advice: 'run outbox refused to correct and send such a row, or to discard it',
      }
    }
    case 'rows-held':
      return {
        title: `an unfinished adoption holds back at least ${countOf(diagnostic.count, 'row')}`,
        evidence: ['new rows with an ordering key wait until the pending ones have been moved'],
        advice: 'unless outbox adopt is still running, repeat that command',
      }
    case 'no-route':
      return {
        title: `no route for ${describeTypes(diagnostic.eventTypes)}`,
        evidence: diagnostic.hasOrderingKeys ? ['later events of their ordering keys overtake them if those have a route'] : [],
        advice: 'deploy a route (without a stack, migrate with the new configuration file), or reroute the events',
      }
    case 'destination-not-configured':
      return { title: `${place} is not configured`, advice: 'configure it again, or reroute its events' }
    case 'destination-paused': {
      const { actor, atMs, reason } = diagnostic
      return {
        title: `${place} is paused`,
        evidence: [
          `paused by ${actor ?? 'an operator'}${atMs === null ? '' : ` ${ago(atMs, nowMs)}`}: ${JSON.stringify(reason)}`,
        ],
        advice: 'nothing is delivered there until it is resumed',
      }
    }
    case 'destination-down': {
      const { error, affected, rejectsAll, shared } = diagnostic
      const state = rejectsAll ? 'it responds, but has rejected all recent requests' : affected ? '' : 'all requests fail'
      return {
        title: `${error.code} at ${place}`,
        evidence: [state, describeShared(shared, error)].filter((part) => part !== ''),
        advice: adviseOnOutage(diagnostic),
      }
    }
    case 'backlog-late': {
      const { throughput, bottleneck, heals } = diagnostic
      const remedy = heals || bottleneck === undefined ? undefined : adviseOn(bottleneck)
      const faster = remedy === undefined ? '' : `, which is too late for its alarm; ${remedy}`
      return {
        title: `late at ${place}`,
        evidence: throughput === null ? [] : [describeThroughput(throughput)],
        advice: throughput?.secondsLeft
          ? `it drains in ${formatAge(throughput.secondsLeft)}${faster}`
          : (remedy ?? 'look at what the pending events wait for'),
      }
    }
    case 'backlog-growing':
      return {
        title: `the backlog of ${place} grows`,
        evidence: [describeThroughput(diagnostic.throughput)],
        advice: adviseOn(diagnostic.bottleneck),
      }
    case 'events-retrying': {
      const { error, count, eventId } = diagnostic
      const refused =
        count <= 1 ? `event ${eventId} is rejected repeatedly,` : `${count} events are rejected repeatedly, the oldest`
      return {
        title: `${error.code} at ${place}`,
        evidence: [withShared(`${refused} for ${age}${describeBlocked(diagnostic)}`, diagnostic)],
        advice: adviseOnRejections(diagnostic),
      }
    }
    case 'events-failed':
      return {
        title: `${diagnostic.error.code} at ${place}`,
        evidence: [withShared(describeFailed(diagnostic, age) + describeBlocked(diagnostic), diagnostic)],
        advice: adviseOnFailures(diagnostic),
      }
    case 'poison-event':
      return {
        title: `suspected poison event at ${place}`,
        evidence: [
          `${diagnostic.crashes} relays in a row crashed with event ${diagnostic.eventId} in flight${describeBlocked(diagnostic)}`,
        ],
        advice: 'give the relay more memory; if that does not help, discard or reroute the event',
      }
  }
}

/** Says when a pass of the relay or the cleanup ended, and what it did. */
export function describePass({ atMs, version, totals }: NonNullable<Heartbeats['ended']>, nowMs: number): string {
  const counts = Object.entries(totals).flatMap(([name, value]) =>
    typeof value === 'number' && value > 0 && !name.includes(':') ? [`${name} ${value}`] : [],
  )
  return `a pass of version ${version} ended ${ago(atMs, nowMs)}: ${counts.length === 0 ? 'nothing to do' : counts.join(', ')}`
}

function adviseOn(bottleneck: Bottleneck): string {
  switch (bottleneck.kind) {
    case 'hot-key':
      return `most events have the ordering key ${JSON.stringify(bottleneck.orderingKey)}, and are delivered one at a time: use finer keys`
    case 'rate-limit':
      return `its maxPerSecond of ${bottleneck.maxPerSecond} limits all relays together: raise that if the destination can take more`
    case 'destination':
      return `the destination is slow, with a latency of ${bottleneck.requestMs} ms a request: raise relay.requestsInFlight, then run more relays`
    case 'relay':
      return `the destination answers in ${bottleneck.requestMs} ms, so give the relay more CPU (on Lambda, raise relayMemory), then run more relays`
    case 'stalled':
      return "nothing was delivered in the last minute: check the relay's log, and that the database's disk is not full"
    case 'unknown':
      return 'run more relays, or look again when the next relay pass has measured whether the destination is slow'
  }
}

function describeFailed({ count, eventId }: BlockingEvents, age: string): string {
  if (count === 0) return `event ${eventId} failed and is acknowledged`
  return count === 1 ? `event ${eventId} failed ${age} ago` : `${count} events failed, the first ${age} ago`
}

function describeBlocked({ count, blocked }: BlockingEvents): string {
  if (blocked === 0) return ''
  const [keys, them] = count > 1 ? ['their ordering keys', 'them'] : ['its ordering key', 'it']
  return `, and ${countOf(blocked, 'later event')} of ${keys} ${blocked === 1 ? 'waits' : 'wait'} behind ${them}`
}

/** Names up to three types. */
function describeTypes(types: readonly string[]): string {
  if (types.length === 0) return 'their type'
  const named = types.slice(0, 3).map(quotedUnlessPlain)
  const more = types.length > 3 ? ` and ${countOf(types.length - 3, 'other')}` : ''
  return `the ${types.length === 1 ? 'type' : 'types'} ${named.join(', ')}${more}`
}

function describeThroughput({ written, delivered }: Throughput): string {
  return `${delivered} a minute are delivered and ${written} written`
}

function lastEnded(what: string, atMs: number | null, nowMs: number): string {
  return atMs === null ? `no ${what} has ended yet` : `the last ${what} ended ${ago(atMs, nowMs)}`
}

function ago(atMs: number, nowMs: number): string {
  return `${formatAge((nowMs - atMs) / 1000)} ago`
}

function describeReplicationSlot({ name, state, lagBytes }: ReplicationSlot): DiagnosticText {
  if (state === 'unpublished') {
    return {
      title: "Debezium's publication lacks the inserts into the table debezium_feed",
      evidence: ['events that are handed to Debezium do not reach Kafka'],
      advice:
        `run ALTER PUBLICATION ${name} ADD TABLE <schema>.debezium_feed, or remove its filters and publish inserts, ` +
        'and replay those events, as the runbook describes under "Replication slot down"',
    }
  }
  const title = `Debezium's replication slot "${name}" is ${state === 'active' ? 'lagging' : state}`
  if (state === 'missing' || state === 'lost') {
    return {
      title,
      evidence: ['events that are handed to Debezium do not reach Kafka'],
      advice: 'create the slot and replay those events, as the runbook describes under "Replication slot down"',
    }
  }
  return {
    title,
    evidence: [`${Math.ceil(lagBytes / 2 ** 20)} MiB of WAL wait for the connector`],
    advice: "check the connector's state and log in Kafka Connect",
  }
}

/** Says how to make each kind of holder let go. */
const horizonAdvice: Readonly<Record<HorizonHolder['kind'], string>> = {
  session: 'end its transaction, or end the session with pg_terminate_backend (PostgreSQL) or KILL (MySQL)',
  'prepared-transaction': 'have its transaction manager commit it or roll it back',
  'replication-slot': 'end the long query on its standby, or drop the slot if the standby is gone',
  standby: 'end the long query on that standby',
}

/** Names a holder. Whatever its owner chose is quoted, so that it cannot pass for a part of the sentence. */
function describeHolder({ kind, name, user, application, seconds, transactions }: HorizonHolder): string {
  const facts = [
    user === null ? null : `user ${JSON.stringify(user)}`,
    application === null ? null : `application ${JSON.stringify(application)}`,
    seconds === null ? `${countOf(transactions ?? 0, 'transaction')} old` : `open for ${formatAge(seconds)}`,
  ]
  const label = /^\d+$/.test(name) ? name : JSON.stringify(name)
  return `${kind.replace('-', ' ')} ${label} (${facts.filter((fact) => fact !== null).join(', ')})`
}
