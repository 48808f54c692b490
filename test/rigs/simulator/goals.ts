import type { Limits } from './rules.js'

/** A result that must hold in addition to the promises. */
export interface Goal {
  readonly title: string
  /** CI runs this scenario, which is as short as the goal allows. */
  readonly quick: string
  /** `npm run simulate -- goals` runs these as well. */
  readonly more: readonly string[]
  readonly limits: Limits
  /** True if the goal depends mostly on the SQL. CI also runs these goals on MySQL. */
  readonly restsOnSql?: true
}

const goal = (title: string, parts: Omit<Goal, 'title'>): Goal => ({ title, ...parts })

export const goals: readonly Goal[] = [
  goal('200 healthy events behind 500 events that fail quickly arrive within 5 s', {
    quick: '503/burst500/rate=0/seconds=6',
    more: ['500', '503', 'refused'].flatMap((fault) => [
      `${fault}/burst500/rate=0/seconds=20`,
      `${fault}/burst500/seconds=30`,
    ]),
    limits: { longestWait: 5 },
    restsOnSql: true,
  }),
  goal('200 healthy events behind 500 events that hang arrive within 60 s', {
    quick: 'hang/burst500/rate=0/seconds=25',
    more: ['hang/burst500/rate=0', 'hang/burst500/keys=50/rate=0'],
    limits: { longestWait: 60, left: 0 },
    restsOnSql: true,
  }),
  // Attempting each event once takes seven 5-second rounds of eight requests.
  goal('a new event behind 50 events that hang waits for at most one attempt at each of them', {
    quick: 'hang/ahead50/rate=0.2/seconds=70',
    more: ['hang/ahead50/rate=0.1/seconds=600', 'hang/ahead50'],
    limits: { longestWait: 35 },
  }),
  goal('healthy events arrive within 10 s if 5% of events hang', {
    quick: 'hang/steady5/seconds=30',
    more: ['hang/steady5/seconds=600'],
    limits: { medianWait: 0.999, longestWait: 10 },
  }),
  goal('delivery resumes within 15 s of the end of an outage', {
    quick: '500/outage60/rate=0/backlog=400/keys=400',
    more: ['500', '503', 'hang', 'refused'].flatMap((fault) => [
      `${fault}/outage300/rate=2`,
      `${fault}/outage300/rate=0.1`,
    ]),
    limits: { resumedAfter: 15 },
    restsOnSql: true,
  }),
  goal('with few ordering keys, delivery resumes for every key within 22 s of the end of an outage', {
    quick: '503/outage100/keys=15/rate=0.5/backlog=60',
    more: ['503', '500', 'refused', 'hang'].flatMap((fault) =>
      ['/keys=10', '/keys=15/size=10/relays=3'].map((shape) => `${fault}/outage100/rate=3${shape}`),
    ),
    limits: { lastKeyResumedAfter: 22 },
  }),
  goal('delivery resumes after an outage in which requests hang, and no lease is lost', {
    quick: 'hang/outage70/rate=0/backlog=30',
    more: [],
    limits: { resumedAfter: 15, lostLeases: 0 },
  }),
  goal('a relay claims at most 1.5 events for each one that a slow destination accepts', {
    quick: 'none/backlog600/latency=200/rate=0/seconds=6',
    more: ['', '/keys=50', '/keys=5', '/relays=3'].map((shape) => `none/backlog5000/latency=200/seconds=60${shape}`),
    limits: { claimedPerAccepted: 1.5 },
    restsOnSql: true,
  }),
  goal('healthy events in the middle of a failing backlog arrive within 10 s if newer events are accepted', {
    quick: '503/sandwich400/rate=0/backlog=1/seconds=6',
    more: ['', '/size=10', '/size=10/partial', '/relays=3', '/host=drain'].flatMap((shape) =>
      ['500', 'refused'].map((fault) => `${fault}/sandwich1000/rate=0/backlog=5/seconds=20${shape}`),
    ),
    limits: { longestWait: 10, left: 0 },
  }),
  goal('at most 500 requests are throttled while 2,000 events are delivered in batches of ten', {
    quick: '429/limit100/size=10/rate=0/seconds=30',
    more: ['429/limit100/size=10/rate=2/seconds=60', '429/limit100/size=10/rate=2/seconds=60/db=30'],
    limits: { troubled: 500, left: 0 },
  }),
  goal('a run in the drain profile delivers its backlog despite brief throttling', {
    quick: '429/outage2/host=drain/rate=0/backlog=30/seconds=15',
    more: ['429/outage1/host=drain/rate=0/backlog=1/seconds=15'],
    limits: { left: 0 },
  }),
  goal('a run in the drain profile waits for a brief Retry-After to elapse before sending again', {
    quick: '429ra/outage3/host=drain/rate=0/backlog=30/seconds=15',
    more: [],
    limits: { left: 0, tooEarly: 0 },
  }),
  goal('events that fail quickly add at most 10 s to the latency of healthy events', {
    quick: '503/ahead200/rate=0/backlog=20/seconds=12',
    more: ['503/steady30/seconds=60', '503/burst500/keys=50/seconds=30'],
    limits: { longestDelay: 10 },
  }),
  goal('events claimed with a poison event arrive within 90 s, even with a new poison event every minute', {
    quick: 'crash/ahead1/backlog=9/rate=0/every=60/seconds=95',
    more: ['/rate=0', '/rate=2', '/rate=2/keys=5', '/rate=2/size=10'].map(
      (shape) => `crash/ahead1/backlog=9/every=60/seconds=420${shape}`,
    ),
    limits: { longestWait: 90, medianWait: 35 },
  }),
]
