import type { PublishResult } from '../../../src/core/model/outcome.js'
import { attributeLimit, createTooLargeFailure } from '../../../src/destinations/shared/byte-limit.js'
import type { Diagnostic } from '../../../src/operations/diagnostics/diagnostic.js'
import { configure } from '../../../src/store/routing/configure.js'
import { setPaused } from '../../../src/store/actions/pause.js'
import { classifyHttpStatus } from './destination.js'
import { DESTINATION } from './fleet.js'
import type { Scenario } from './scenario.js'
import type { World } from './simulate.js'

/** A failure, the expected `outbox status` output and the steps to follow its advice. */
export interface Incident {
  readonly name: string
  readonly scenario: string
  readonly changes?: Partial<Scenario>
  /** Overrides the response for the scenario's fault. */
  readonly fault?: PublishResult
  /** Runs shortly before the onset. */
  readonly begin?: (world: World) => unknown
  /** Seconds from the onset until `outbox status` runs. */
  readonly lookAfter: number
  /** If true, also waits for the relays to back off before checking the status. */
  readonly waitsForBackoff?: true
  /** A destination that often backs off has either of two causes, depending on the moment. */
  readonly cause: Diagnostic['cause'] | readonly Diagnostic['cause'][]
  readonly evidence: RegExp
  readonly advice: RegExp
  /** The evidence rules this out, so the output must not contain it. */
  readonly excluded?: RegExp
  /** Follows the matched advice outside the outbox. The printed command runs afterward. */
  readonly follow?: (world: World, advice: RegExpExecArray) => unknown
  /** Follows the advice that comes after the printed command. */
  readonly finish?: (world: World) => Promise<unknown>
  /** The minimum speedup required for a backlog. If omitted, the incident must be resolved. */
  readonly faster?: number
}

const repairDestination = ({ destination }: World): void => void (destination.trouble = 'none')
const raiseSlots = ({ destination }: World, [, slots]: RegExpExecArray): void => {
  destination.pace = { requestsInFlight: Number(slots) }
}
const deploy = ({ executor }: World, destinations: readonly string[], to?: string): Promise<unknown> =>
  configure(executor, 'outbox', { destinations, routes: to === undefined ? [] : [{ eventType: '*', to }] })
/** Makes a rejected event fail within seconds. */
const allowFewAttempts = ({ fleet }: World): void => {
  fleet.settings = { ...fleet.settings, policy: { ...fleet.settings.policy, maxAttempts: 3 } }
}

const buildRejection = (code: string, reason: string): PublishResult => ({
  kind: 'answered',
  entries: [{ kind: 'refused', fault: 'event', code, reason }],
})
const operate = ({ executor }: World, action: 'pause' | 'resume'): Promise<unknown> => {
  const request = '00000000-0000-4000-8000-000000000001'
  return setPaused(executor, 'outbox', { destination: DESTINATION, action, actor: 'ann', reason: 'upkeep', request })
}

/** The bus accepts events for half a minute before it has its rules again. */
async function recreateBus(world: World): Promise<void> {
  repairDestination(world)
  await world.clock.sleep(30_000)
  const dropped = [...world.service.events.values()].filter(({ acceptedMs }) => acceptedMs < Infinity)
  if (dropped.length > 0) {
    throw new Error(`${dropped.length} events went to a bus without rules`)
  }
  await operate(world, 'resume')
}

const role = `arn:aws:sts::111122223333:assumed-role/${'r'.repeat(64)}/${'f'.repeat(64)}`
const queue = `arn:aws:sqs:eu-central-1:111122223333:${'q'.repeat(80)}`

const outage = {
  lookAfter: 8,
  cause: 'destination-down',
  excluded: /rejected events have|these events/,
  follow: repairDestination,
} as const

const outages: readonly Incident[] = [
  {
    ...outage,
    name: 'a destination returns 503 for every request just after accepting another event type',
    scenario: '503/outage600/rate=0/othertype',
    changes: { atOnset: [{ count: 25, isBad: true }] },
    begin: ({ service }) => service.write([{ count: 10, isBad: false }]),
    evidence: /it is down and not accepting requests/,
    advice: /restore the endpoint/,
  },
  {
    ...outage,
    name: 'a destination refuses connections',
    scenario: 'refused/outage600/rate=0/backlog=5',
    evidence: /it is down/,
    advice: /check that the endpoint is running/,
  },
  {
    ...outage,
    name: 'a destination returns 400 for every request',
    scenario: '500/outage600/rate=0/backlog=25',
    fault: classifyHttpStatus(400),
    evidence: /it is reachable but rejects every request/,
    advice: /signing secret/,
  },
  {
    ...outage,
    name: 'the event bus has been deleted',
    scenario: '500/outage600/rate=0/backlog=25',
    fault: {
      kind: 'destination-fault',
      fault: 'unclear',
      code: 'DestinationMissing',
      reason: 'the bus orders does not exist',
    },
    evidence: /it cannot be found[^]*replay the events/,
    advice: /pause the destination first.*create it again.*\noutbox pause --destination out /,
    follow: () => undefined,
    finish: recreateBus,
  },
  {
    ...outage,
    name: 'a service control policy denies access to the queue',
    scenario: '500/outage600/rate=0/backlog=25',
    fault: {
      kind: 'destination-fault',
      fault: 'unclear',
      code: 'AccessDenied',
      reason: `User: ${role} is not authorized to perform: sqs:sendmessage on resource: ${queue} with an explicit deny in a service control policy`,
    },
    evidence: /last error: .*sqs:sendmessage.* in a service control policy/,
    advice: /change the service control policy that denies this/,
    excluded: /grant sqs|grant the/,
  },
]

const rejections: readonly Incident[] = [
  {
    name: '400 responses for one event type have left some events failed and others pending',
    scenario: '500/steady40/rate=4/othertype',
    fault: classifyHttpStatus(400),
    begin: allowFewAttempts,
    lookAfter: 12,
    cause: 'events-failed',
    evidence: /events failed.* more (is|are) still being retried[^]*have type Other, unlike the last \d+ events/,
    advice: /fix the error shown in the endpoint logs for these events/,
    excluded: /secret|version/,
    follow: repairDestination,
  },
  {
    name: 'a destination returns 500 for one event version',
    scenario: '500/ahead3/rate=2/otherversion',
    lookAfter: 7,
    cause: 'events-retrying',
    evidence: /have version 2, unlike/,
    advice: /fix the error shown in the endpoint logs for these events/,
    excluded: /\btype /,
    follow: repairDestination,
  },
  {
    name: 'a destination returns 403 for some events but accepts others with the same type and version',
    scenario: '500/ahead3/rate=2',
    fault: classifyHttpStatus(403),
    lookAfter: 7,
    cause: 'events-retrying',
    evidence: /accepted other events during this time/,
    advice: /fix the error shown in the endpoint logs for these events/,
    excluded: /rejected events have|secret|clocks/,
    follow: repairDestination,
  },
  {
    name: 'the requests for a few events hang',
    scenario: 'hang/ahead2/rate=2/othertype',
    lookAfter: 7,
    cause: 'events-retrying',
    evidence: /have type Other, unlike/,
    advice: /find out why the endpoint is not responding to these events/,
    excluded: /requestTimeoutMs|reach/,
    follow: repairDestination,
  },
  {
    name: 'so many requests hang that the relays back off',
    scenario: 'hang/ahead20/rate=2',
    // After a while, all new events hang.
    begin: ({ clock, scenario }) => void clock.sleep(13_000).then(() => Object.assign(scenario, { badShare: 1 })),
    lookAfter: 22,
    waitsForBackoff: true,
    cause: 'destination-down',
    evidence: /accepted other events during this time/,
    advice: /find out why the endpoint is not responding to these events/,
    excluded: /requestTimeoutMs|reach|rejected events have/,
    follow: repairDestination,
  },
  {
    name: 'a destination rejects an event as invalid',
    scenario: '500/ahead1/rate=0/backlog=5',
    fault: buildRejection('InvalidMessageContents', 'no'),
    lookAfter: 1,
    cause: 'events-failed',
    evidence: /event \S+ failed/,
    advice: /Check whether .* discard the event.*\noutbox discard --id/,
  },
  {
    name: 'an event type is too long and there is no other traffic',
    scenario: '500/ahead1/rate=0/backlog=0',
    fault: buildRejection(
      'DetailTypeTooLong',
      'the event type is 129 characters long, which exceeds the EventBridge limit of 128',
    ),
    lookAfter: 1,
    cause: 'events-failed',
    evidence: /event \S+ failed/,
    advice: /Check whether .* discard the event.*\noutbox discard --id/,
    excluded: /the entire destination/,
  },
  {
    name: "events exceed a queue's reduced message size limit",
    scenario: '500/ahead3/rate=0/backlog=5',
    fault: buildRejection('TooLarge', createTooLargeFailure(300_000, attributeLimit(262_144)!, 'the queue').reason),
    lookAfter: 1,
    cause: 'events-failed',
    evidence: /limit of 262144/,
    advice: /raise the MaximumMessageSize attribute.*\noutbox retry /,
    excluded: /discard/,
    follow: repairDestination,
  },
  {
    name: 'an event crashes every relay that sends it',
    scenario: 'crash/ahead1/rate=0',
    lookAfter: 52,
    cause: 'poison-event',
    evidence: /3 relays in a row crashed/,
    advice: /database lock .* Discard the event only if .*\noutbox discard --id/,
  },
]

/** By this time, a relay pass has measured the backlog. */
const lookAfter = 20

const backlogs: readonly Incident[] = [
  {
    name: 'requestsInFlight is too low for a destination that responds in 400 ms',
    scenario: 'none/backlog300/latency=400/rate=0',
    begin: ({ destination }) => (destination.pace = { requestsInFlight: 2 }),
    lookAfter,
    cause: 'backlog-late',
    evidence: /slots \(2\) are in use (9\d|100)%/,
    advice: /raise the destination's requestsInFlight to (\d+)/,
    excluded: /CPU|more relays/,
    follow: raiseSlots,
    faster: 1.7,
  },
  {
    name: 'hanging requests use up requestsInFlight and delay other events',
    scenario: 'hang/steady20/rate=12',
    lookAfter: 22,
    cause: 'events-retrying',
    evidence: /other events are late because of this[^]*% on failing requests/,
    advice: /raise the destination's requestsInFlight to (\d+)/,
    excluded: /requestTimeoutMs|CPU/,
    follow: raiseSlots,
    faster: 1.7,
  },
  {
    name: 'maxPerSecond is lower than the write rate',
    scenario: 'none/backlog80/pace=1/rate=2',
    lookAfter,
    cause: 'backlog-growing',
    evidence: /its maxPerSecond of 1 limits the combined rate of all relays/,
    advice: /raise the destination's maxPerSecond/,
    excluded: /requestsInFlight|more relays/,
    follow: ({ destination }) => (destination.pace = { maxPerSecond: 4 }),
    faster: 2,
  },
  {
    name: 'a backlog grows because all events have the same ordering key',
    scenario: 'none/backlog20/keys=1/latency=1000/rate=2',
    lookAfter,
    cause: 'backlog-growing',
    evidence: /waiting behind an earlier event with the same ordering key, such as "key0"/,
    advice: /use more granular ordering keys/,
    excluded: /requestsInFlight|more relays/,
    follow: ({ scenario }) => Object.assign(scenario, { keys: 100 }),
    faster: 2,
  },
  {
    name: 'slow database calls limit throughput',
    scenario: 'none/backlog400/db=200/rate=0',
    begin: ({ fleet }) => (fleet.settings = { ...fleet.settings, claimRows: 2 }),
    lookAfter,
    cause: 'backlog-late',
    evidence: /mostly waits for the database/,
    advice: /run more relays/,
    excluded: /requestsInFlight|CPU/,
    follow: ({ fleet }) => fleet.addProcess(),
    faster: 1.7,
  },
  {
    name: 'a destination throttles requests',
    scenario: '429/backlog200/rate=0',
    changes: { acceptsPerSecond: 2 },
    lookAfter,
    cause: ['destination-down', 'events-retrying'],
    evidence: /throttl(ed|ing)/,
    advice: /ask the endpoint's owner for a higher rate limit$/,
    excluded: /requestsInFlight|more relays|outbox retry/,
    follow: ({ scenario }) => Object.assign(scenario, { acceptsPerSecond: 6 }),
    faster: 1.7,
  },
]

const operations: readonly Incident[] = [
  {
    name: 'the relay has stopped',
    scenario: 'none/backlog0/rate=1',
    begin: ({ fleet }) => (fleet.isHalted = true),
    lookAfter: 130,
    cause: 'relay-not-running',
    evidence: /no heartbeat\n- \d+ events are waiting/,
    advice: /that outbox run is running$/,
    follow: ({ fleet }) => (fleet.isHalted = false),
  },
  {
    name: 'an event type has no route',
    scenario: 'none/backlog5/rate=0',
    begin: (world) => deploy(world, [DESTINATION]),
    lookAfter: 1,
    cause: 'no-route',
    evidence: /no route for event type Usual/,
    advice: /deploy the consumers first.*add a route and deploy it.*$/,
    follow: (world) => deploy(world, [DESTINATION], DESTINATION),
  },
  {
    name: 'events are queued for a misspelled destination',
    scenario: 'none/backlog0/rate=0',
    begin: async (world) => {
      await deploy(world, [DESTINATION, 'outt'], 'outt')
      await world.service.write([{ count: 5, isBad: false }])
      await deploy(world, [DESTINATION], DESTINATION)
    },
    lookAfter: 1,
    cause: 'destination-not-configured',
    evidence: /5 events are waiting/,
    advice: /reroute the events\noutbox reroute --destination outt --to out /,
  },
  {
    name: "a destination exists in the database but not in any running relay's configuration",
    scenario: 'none/backlog5/rate=0',
    begin: (world) => deploy(world, [DESTINATION, 'new'], 'new'),
    lookAfter,
    cause: 'backlog-late',
    evidence: /none has sent anything to this destination recently/,
    advice: /have this destination in their configuration$/,
    excluded: /not been measured yet|more relays|disk/,
    follow: ({ fleet }) => {
      fleet.destinationName = 'new'
      fleet.addProcess()
    },
  },
  {
    name: 'a destination has been left paused',
    scenario: 'none/backlog5/rate=0',
    begin: (world) => operate(world, 'pause'),
    lookAfter: 1,
    cause: 'destination-paused',
    evidence: /paused by ann .*"upkeep"/,
    advice: /resume it.*\noutbox resume --destination out /,
  },
]

export const incidents = [...outages, ...rejections, ...backlogs, ...operations]
