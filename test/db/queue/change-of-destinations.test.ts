import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { Route, Routing } from '../../../src/core/model/route.js'
import type { SqlDatabase, SqlExecutor } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { executePause } from '../../../src/operations/actions/execute.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { diagnose } from '../../../src/operations/diagnostics/diagnose.js'
import { changeDestinations } from '../../../src/operations/install/change-destinations.js'
import { endPausesOfCreation, recordCreation } from '../../../src/operations/install/creation-pauses.js'
import { installOutbox } from '../../../src/operations/install/install-outbox.js'
import { readOperatorPauses } from '../../../src/store/actions/pause.js'
import { fence, SupersededError } from '../../../src/store/routing/fence.js'
import { isMysql } from '../../support/database/engine.js'
import { migrationContext } from '../../support/database/migrator-rig.js'
import { delivered, failed, ids, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('change_of_destinations')
const writer = await rig.openSession()
const { url, write, claim, settle, act, executor } = rig

beforeEach(() => rig.clear([], []))

/** Each destination is written as `name target types`. A target that contains `bus` is created without subscribers. */
function parseRouting(description: string): Routing {
  const destinations = description.split(', ').map((entry) => entry.split(' ') as [string, string, string?])
  const types = new Set(destinations.flatMap(([, , eventTypes = '']) => eventTypes.split('')))
  const routes = [...types].map((eventType): Route => {
    const to = destinations.filter(([, , eventTypes]) => eventTypes?.includes(eventType)).map(([name]) => name)
    return { eventType, to, onFailure: eventType === 'S' ? 'skip' : 'block' }
  })

  return {
    destinations: destinations.map(([name]) => name),
    targets: Object.fromEntries(destinations.map(([name, target]) => [name, target])),
    unsubscribed: destinations.filter(([, target]) => target.includes('bus')).map(([name]) => name),
    routes,
  }
}

/** `whileWaiting` runs when the migration first waits for something. */
function deploy(
  description: string,
  {
    database = executor,
    timeMs = 60_000,
    isRollback = false,
    whileWaiting = (): Promise<unknown> => Promise.resolve(),
  } = {},
) {
  let waits = 0
  const sleep = async (ms: number) => {
    if (waits++ === 0) {
      await whileWaiting()
    }
    await systemClock.sleep(ms)
  }

  const context = {
    database,
    schema: 'outbox',
    clock: { ...systemClock, sleep },
    deadline: deadlineAfter(systemClock, timeMs),
  }
  return changeDestinations(context, { ...parseRouting(description), isInEffect: isRollback })
}

/** Delivers all available events like a relay and returns their IDs. */
async function drain(destination: string): Promise<string[]> {
  const events = await claim(destination)
  if (events.length === 0) {
    return []
  }
  await settle(destination, events, delivered)
  return [...ids(events), ...(await drain(destination))]
}

const operate = (action: 'pause' | 'resume', destination: string) =>
  executePause(executor, 'outbox', { action, destination, actor: 'ann', reason: 'maintenance', request: randomUUID() })

async function readPausedNames(): Promise<string[]> {
  return (await rig.store.backlog())
    .filter((backlog) => backlog.configured && backlog.paused !== null)
    .map((backlog) => backlog.destination)
}

// The backlog is written before the change. `at` is its destination afterward, and `paused` lists the destinations that
// are waiting for subscribers.
const changes = [
  { change: 'nothing changes', before: 'a bus1 X', after: 'a bus1 X', at: 'a' },
  { change: 'a queue destination is renamed', before: 'a q1 X', after: 'b q1 X', at: 'b' },
  { change: 'a bus without subscribers is renamed', before: 'a bus1 X', after: 'b bus1 X', at: 'b' },
  { change: 'both the name and routes change', before: 'a q1 XY, c q2 Z', after: 'b q1 Z, c q2 XY', at: 'b' },
  { change: 'one of two names for a queue changes', before: 'a q1 X, c q1 Y', after: 'b q1 X, c q1 Y', at: 'b' },
  { change: 'both names for a queue change', before: 'a q1 X, c q1 Y', after: 'd q1 Y, b q1 X', at: 'b' },
  { change: 'a webhook is renamed', before: 'a https://h X', after: 'b https://h X', at: 'b' },
  { change: 'a same-origin webhook replaces another', before: 'a https://h X', after: 'b https://h Y', at: 'a' },
  { change: 'an AMQP routing key is replaced', before: 'a amqps://h#e X', after: 'b amqps://h#e Y', at: 'a' },
  { change: 'a new queue takes over the route', before: 'a q1 X', after: 'b q2 X', at: 'a' },
  { change: 'a queue loses one of two destinations', before: 'a q1 X, c q1 Y', after: 'c q1 XY', at: 'a' },
  { change: 'a rename has two possible new names', before: 'a q1 X', after: 'b q1 X, c q1 X', at: 'a' },
  {
    change: 'two destinations swap targets',
    before: 'a bus1 X, b bus2 Y',
    after: 'a bus2 X, b bus1 Y',
    at: 'a',
  },
  { change: 'a bus is added', before: 'a q1 X', after: 'a q1 X, b bus1 X', at: 'a' },
  { change: 'the replacement bus has subscribers', before: 'a bus1 X', after: 'a subscribed X', at: 'a' },
  { change: 'a bus is replaced', before: 'a bus1 X', after: 'a bus2 X', at: 'a', paused: ['a'] },
  { change: 'a bus replaces a queue', before: 'a q1 X', after: 'a bus1 X', at: 'a', paused: ['a'] },
  { change: 'both the name and the bus change', before: 'a bus1 X', after: 'b bus2 X', at: 'b', paused: ['b'] },
  {
    change: 'a queue is removed and a bus is added',
    before: 'a q1 X',
    after: 'b arn:aws:events:::event-bus/b X',
    at: 'a',
    paused: ['b'],
  },
  { change: 'two buses replace one', before: 'a bus1 X', after: 'b bus2 X, c bus3 X', at: 'a', paused: ['b', 'c'] },
]

test.each(changes)(
  "a deployment in which $change leaves the backlog of destination 'a' queued for $at until a rollback",
  async ({ before, after, at, paused = [] }) => {
    expect((await deploy(before)).paused).toEqual([])

    const backlog = await write('X', 'k', 3)
    for (const _ of ['deployment', 'repeated migration']) {
      expect((await deploy(after)).paused).toHaveLength(paused.length)
      expect(await readPausedNames()).toEqual(paused)
      expect((await rig.store.backlog()).filter(({ due }) => due > 0)).toMatchObject([{ destination: at, due: 3 }])
    }
    expect(await deploy(before, { isRollback: true })).toEqual({ stranded: [], paused: [] })
    expect(await readPausedNames()).toEqual([])
    expect(await drain('a')).toEqual(backlog)
  },
)

describe('renaming a destination', () => {
  test('prevents claims until the entire backlog has moved ahead of newer events', async () => {
    await deploy('a q1 X')
    const backlog = await write('X', 'k', 520)

    const later: string[] = []
    const claimedDuringMove: unknown[] = []
    let isMoving = false
    const database: SqlExecutor = {
      ...executor,
      execute: async (statement, options) => {
        const result = await executor.execute(statement, options)
        isMoving ||= statement.parameters?.['action'] === 'reroute'
        if (isMoving && later.length < 2) {
          later.push(...(await write('X', 'k')))
          claimedDuringMove.push(...(await claim(['a', 'b'], { leaseMs: 1 })))
        }
        return result
      },
    }

    await deploy('b q1 X', { database })

    expect(later).toHaveLength(2)
    expect(claimedDuringMove).toEqual([])
    expect(await drain('b')).toEqual([...backlog, ...later])
  })

  test('waits for events in flight so that a rejected event keeps its position', async () => {
    await deploy('a q1 X')
    const [first] = await write('X', 'k')
    const inFlight = await claim('a')
    const rest = await write('X', 'k', 2)

    await deploy('b q1 X', { whileWaiting: () => settle('a', inFlight, retryAfter(60_000)) })

    expect(await drain('b')).toEqual([first, ...rest])
  })

  test('waits for an open transaction that wrote an event under the former name', async () => {
    await deploy('a q1 X')
    await writer.query('BEGIN')
    const first = await writer.write('X', 'k')
    await systemClock.sleep(rig.dialect.lockWaitEveryMs)

    await deploy('b q1 X', { whileWaiting: () => writer.query('COMMIT') })
    await writer.query('COMMIT')
    const second = await write('X', 'k')

    expect(await drain('b')).toEqual([...first, ...second])
  })

  test('keeps the destination paused after a timeout until the next migration moves the remaining events', async () => {
    await deploy('a q1 X')
    const backlog = await write('X', 'k', 2)
    const inFlight = await claim('a')

    expect((await deploy('b q1 X', { timeMs: 9_000 })).paused).toEqual([
      expect.stringContaining('Run the migration again'),
    ])

    const later = await write('X', 'k')
    expect(await claim('b')).toEqual([])

    await settle('a', inFlight, retryAfter(0))
    expect(await deploy('c q1 X')).toEqual({ stranded: [], paused: [] })
    expect(await drain('c')).toEqual([...backlog, ...later])
  })

  test.each(['never', 'before', 'meanwhile'])(
    'makes outbox resume fail until the rename finishes (paused by an operator: %s)',
    async (when) => {
      await deploy('a q1 X')
      const backlog = await write('X', 'k', 2)
      const inFlight = await claim('a')
      if (when === 'before') {
        await operate('pause', 'a')
      }

      await deploy('b q1 X', { timeMs: 9_000 })
      const later = await write('X', 'k')
      if (when === 'meanwhile') {
        await operate('pause', 'b')
      }

      const problems = diagnose(await readDeliveryState(executor as SqlDatabase, 'outbox'))
      expect(problems.filter(({ cause }) => cause === 'destination-paused')).toMatchObject([
        { destination: 'b', waitsFor: 'migration', formerNames: ['a'], affected: { events: 3 }, actions: [] },
      ])
      for (const name of ['a', 'b']) {
        await expect(operate('resume', name)).rejects.toThrow('rename of "a" to "b" is unfinished')
      }
      await expect(operate('pause', 'a')).rejects.toThrow('Pause "b" instead')

      await settle('a', inFlight, retryAfter(0))
      await deploy('b q1 X')
      expect((await operate('resume', 'b')).changed).toBe(when !== 'never')
      expect(await drain('b')).toEqual([...backlog, ...later])
    },
  )

  test.each([
    ['its current name', { destination: 'c' }, [0, 1, 2]],
    ['a former name', { destination: 'a' }, [0]],
    ['event type', { eventType: 'X' }, [0, 1, 2]],
  ])('lets a replay filtered by %s include events delivered before the rename', async (_, filter, expectedIndexes) => {
    const history: string[] = []
    for (const name of ['a', 'b', 'c']) {
      await deploy(`${name} q1 X, other q2 Y`)
      history.push(...(await write('X', 'k')))
      await drain(name)
    }
    await write('Y')
    await drain('other')

    // The second replay also finds the first replay's receipts, but must still queue each event only once.
    for (const _ of ['first', 'second']) {
      expect(await act('replay', filter)).toBe(expectedIndexes.length)
      expect(await drain('c')).toEqual(expectedIndexes.map((index) => history[index]))
    }
  })

  test.each([
    ['its original name, after one rename', ['a q1 X', 'b q1 X', 'b q1 X, a q2 Y'], 'b', 'a'],
    ['its intermediate name, after two renames', ['a q1 X', 'b q1 X', 'c q1 X', 'c q1 X, b q2 Y'], 'c', 'b'],
    [
      'its original name, reused twice',
      ['a q1 X', 'b q1 X', 'b q1 X, a q2 Y', 'c q1 X, d q2 Y', 'c q1 X, d q2 Y, a q3 Z'],
      'c',
      'd',
    ],
    ['its temporary name, after a reverted rename', ['a q1 X', 'b q1 X', 'a q1 X', 'a q1 X, b q2 Y'], 'a', 'b'],
  ])(
    'keeps replay histories separate if another destination takes %s',
    async (_, deployments, xDestination, yDestination) => {
      const history = { X: [] as string[], Y: [] as string[] }
      for (const description of deployments) {
        await deploy(description)
        for (const type of ['X', 'Y'] as const) {
          if (description.includes(type)) {
            history[type].push(...(await write(type, type)))
          }
        }
        for (const name of parseRouting(description).destinations) {
          await drain(name)
        }
      }

      for (const [filter, X, Y] of [
        [{ destination: xDestination }, history.X, []],
        [{ destination: yDestination }, [], history.Y],
        [{}, history.X, history.Y],
      ] as const) {
        await act('replay', filter)
        expect({ X: await drain(xDestination), Y: await drain(yDestination) }).toEqual({ X, Y })
      }
    },
  )

  test('lets an event discarded under the former name be replayed exactly once', async () => {
    await deploy('a q1 X')
    const discarded = await write('X')
    await act('discard', { destination: 'a' })
    await deploy('b q1 X')

    for (const expected of [discarded, []]) {
      await act('replay', { destination: 'b', status: 'discarded' })
      expect(await drain('b')).toEqual(expected)
    }
  })

  test("merges the backlogs of both names but doesn't move events written to the former name afterward", async () => {
    await deploy('a q1')
    const backlog = [
      ...(await write('X', 'k', 2, { destination: 'a' })),
      ...(await write('X', 'k', 1, { destination: 'b' })),
    ]
    await deploy('b q1')
    await write('X', 'k', 1, { destination: 'a' })

    expect(await claim('a')).toEqual([])
    expect(await drain('b')).toEqual(backlog)
    expect((await deploy('b q1')).stranded).toEqual([{ destination: 'a', events: 1 }])
  })

  test('moves and retries a failed event only if the event blocks its ordering key', async () => {
    await deploy('a q1 XS')
    const [blocking] = await write('X', 'k')
    await write('S', 'other')
    await settle('a', await claim('a'), failed)
    const [blocked] = await write('X', 'k')
    const [scheduled] = await write('X', null, 1, { inMs: 60_000 })

    expect((await deploy('b q1 XS')).stranded).toEqual([{ destination: 'a', events: 1 }])
    expect(await drain('b')).toEqual([blocking, blocked])
    expect(await act('send', { destination: 'b' })).toBe(1)
    expect(await drain('b')).toEqual([scheduled])
  })

  test("keeps an operator's pause through the rename and its rollback", async () => {
    await deploy('a q1 X')
    const backlog = await write('X', 'k', 2)
    await operate('pause', 'a')
    await deploy('b q1 X')

    expect(await readOperatorPauses(executor, 'outbox')).toMatchObject([
      { destination: 'a', actor: 'ann' },
      { destination: 'b', reason: 'It was paused under its former name a, by ann: maintenance' },
    ])

    await deploy('a q1 X')
    expect(await claim('a')).toEqual([])

    await operate('resume', 'a')
    expect(await drain('a')).toEqual(backlog)
  })

  test('keeps the destination paused after a rollback if an operator paused it under the new name', async () => {
    await deploy('a q1 X')
    await deploy('b q1 X')
    await operate('pause', 'b')
    await deploy('a q1 X')
    await deploy('a q1 X')

    expect(await readPausedNames()).toEqual(['a'])
  })

  test.each([
    ['two names are swapped', 'b q1 X, a q2 Y', 'c q1 X, d q2 Y'],
    ['the former name gets another target', 'c q1 X, a q3 Z, b q2 Y', 'c q1 X, b q2 Y'],
    ['the new name had another target', 'b q1 X', 'c q1 X'],
  ])('requires two deployments if %s', async (_, goal, step) => {
    await deploy('a q1 X, b q2 Y')
    const backlog = await write('X', 'k', 2)
    await expect(deploy(goal)).rejects.toThrow(/takes over the target and a route of "a".*Deploy twice/)
    expect(await readPausedNames()).toEqual([])

    await deploy(step)
    await deploy(goal)
    const later = await write('X', 'k')
    expect(await drain(goal[0]!)).toEqual([...backlog, ...later])
  })
})

describe('a destination that switches to a new bus without subscribers', () => {
  test('stays paused through later deployments until an operator resumes it', async () => {
    await deploy('a bus1 X')
    const backlog = await write('X', 'k', 2)
    await deploy('a bus2 X')

    expect((await deploy('a bus3 X')).paused).toEqual([
      expect.stringMatching(/^"a" is paused.*It replaces bus1\. To resume: outbox resume --destination a --reason/),
    ])
    expect(await claim('a')).toEqual([])

    await operate('resume', 'a')
    expect((await deploy('a bus3 X')).paused).toEqual([])
    expect(await drain('a')).toEqual(backlog)
  })

  test('stays paused after switching back to its original bus until the relay has been updated', async () => {
    for (const description of ['a bus1 X', 'a bus2 X', 'a bus3 X']) {
      await deploy(description)
    }
    expect((await deploy('a bus1 X')).paused).toEqual([expect.stringContaining('reverting to its previous target')])
    expect(await readPausedNames()).toEqual(['a'])

    // The cleanup at the end of an update looks like a rollback.
    await deploy('a bus1 X', { isRollback: true })
    expect(await readPausedNames()).toEqual([])
  })

  test.each(['before', 'after'])(
    'stays paused after a rollback if an operator paused it %s the deployment',
    async (when) => {
      await deploy('a bus1 X')
      if (when === 'before') {
        await operate('pause', 'a')
      }
      expect((await deploy('a bus2 X')).paused).toHaveLength(1)

      if (when === 'after') {
        for (const action of ['resume', 'pause'] as const) {
          await operate(action, 'a')
        }
      }
      await deploy('a bus1 X', { isRollback: true })
      expect(await readOperatorPauses(executor, 'outbox')).toMatchObject([{ destination: 'a', actor: 'ann' }])
    },
  )
})

describe('deleting an OutboxRelay construct whose destination is paused', () => {
  const createContext = (sleep = (ms: number) => systemClock.sleep(ms)) => ({
    database: executor,
    schema: 'outbox',
    clock: { ...systemClock, sleep },
    deadline: deadlineAfter(systemClock, 60_000),
  })
  async function create(description: string, creation: string) {
    await recordCreation(createContext(), creation)
    await changeDestinations(createContext(), { ...parseRouting(description), creation })
  }
  const replacePause = async () => {
    for (const action of ['resume', 'pause'] as const) {
      await operate(action, 'a')
    }
  }
  const doNothing = () => Promise.resolve()

  test.each([
    { outcome: 'ends a pause that it started', before: 'a bus1 X', own: 'a bus2 X', paused: [] },
    { outcome: 'keeps a pause that already existed', before: 'a bus2 X', own: 'a bus2 X', paused: ['a'] },
    { outcome: 'keeps a pause inherited in a rename', before: 'c bus2 X', own: 'a bus2 X', paused: ['a'] },
    {
      outcome: 'keeps a pause that an operator set',
      before: 'a bus1 X',
      own: 'a bus2 X',
      meanwhile: replacePause,
      paused: ['a'],
    },
    {
      outcome: 'keeps a pause for a later construct',
      before: 'a bus1 X',
      own: 'a bus2 X',
      meanwhile: () => create('a bus2 X', 'later'),
      paused: ['a'],
    },
  ])('$outcome', async ({ before, own, meanwhile = doNothing, paused }) => {
    const creation = randomUUID()
    await deploy(`${before[0]} bus1 X`)
    await deploy(before)

    await create(own, creation)
    const whileRelayMayRun = async () => {
      expect(await readPausedNames()).toEqual(['a'])
      await meanwhile()
    }
    await endPausesOfCreation(createContext(whileRelayMayRun), parseRouting(own), creation)

    expect(await readPausedNames()).toEqual(paused)
  })

  test('keeps a destination paused if the construct had switched it back to its original bus', async () => {
    const creation = randomUUID()
    await deploy('a bus1 X, b bus3 Y')
    await deploy('a bus2 X, b bus3 Y')
    await create('a bus1 X, b bus4 Y', creation)
    await endPausesOfCreation(createContext(doNothing), parseRouting('a bus1 X, b bus4 Y'), creation)

    expect(await readPausedNames()).toEqual(['a'])
  })
})

test.each([
  ['its rename is retried', { after: 'b q1 X', next: 'b q1 X' }],
  ['its rename is reverted', { after: 'b q1 X', next: 'a q1 X' }],
  ['its switch to a new bus is retried', { after: 'b bus2 X', next: 'b bus2 X' }],
  ['its switch to a new bus is reverted', { after: 'b bus2 X', next: 'a q1 X' }],
])(
  "event order is preserved if a destination's deployment fails after any database write and %s",
  async (_, { after, next }) => {
    for (let writes = 1, hasFailed = true; hasFailed; writes++) {
      await rig.clear([], [])
      await deploy('a q1 X')
      const backlog = await write('X', 'k', 2)

      let remainingWrites = writes
      const database: SqlExecutor = {
        ...executor,
        execute: async (statement, options) => {
          const result = await executor.execute(statement, options)
          if (/^INSERT|\.`?(configure|set_paused|act)/.test(statement.sql) && --remainingWrites === 0) {
            throw new Error('crash')
          }
          return result
        },
      }

      hasFailed = await deploy(after, { database }).then(
        () => false,
        (error: unknown) => String(error) === 'Error: crash',
      )
      expect(hasFailed || writes > 6).toBe(true)

      const later = await write('X', 'k')
      const [name, waitsForSubscribers] = [next[0]!, next.includes('bus')]
      await deploy(next, { isRollback: next !== after })
      expect(await readPausedNames()).toEqual(waitsForSubscribers ? [name] : [])

      await operate('resume', name)
      expect(await drain(name)).toEqual([...backlog, ...later])
    }
  },
)

describe('a migration that CloudFormation has canceled', () => {
  let nowMs = Date.now() - 3_600_000
  const createInvocation = (startedAtMs = ++nowMs) => ({ id: randomUUID(), startedAtMs })
  /** `before` runs before each statement, including statements in a transaction. */
  function invoke(currentInvocation = createInvocation(), before: (sql: string) => unknown = () => undefined) {
    const { database: real, ...rest } = migrationContext(url, 'outbox')
    const withHook = (delegate: SqlExecutor): SqlExecutor => ({
      serverVersion: (options) => delegate.serverVersion(options),
      execute: async (statement, options) => {
        await before(statement.sql)
        return delegate.execute(statement, options)
      },
    })

    const database: SqlDatabase = {
      ...withHook(real),
      begin: async (options) => {
        const transaction = await real.begin(options)
        return { ...withHook(transaction), commit: () => transaction.commit(), rollback: () => transaction.rollback() }
      },
    }
    return { ...rest, database, fenced: fence({ ...rest, database }, currentInvocation) }
  }
  const takeTurn = (context: ReturnType<typeof invoke>) =>
    context.fenced.execute({ sql: 'SELECT 1 AS one', repeatable: true })
  const CHANGE = /^\s*(INSERT|UPDATE|DELETE)|\.`?(configure|set_paused|act)\w*`?\(/
  const CHECK = /meta FOR UPDATE/

  test("doesn't lose or reorder events regardless of which of its writes is running when the rollback starts", async () => {
    let changeNumber = 1
    for (; ; changeNumber++) {
      await rig.clear([], [])
      await deploy('a q1 X')
      const backlog = await write('X', 'k', 2)

      let [remainingWrites, rollback] = [changeNumber, undefined as Promise<unknown> | undefined]
      const cancelled = invoke(createInvocation(), async (sql) => {
        if (!CHANGE.test(sql) || sql.includes('setting_digests') || --remainingWrites !== 0) {
          return
        }
        const later = invoke()
        rollback = takeTurn(later).then(() =>
          changeDestinations(later, { ...parseRouting('a q1 X'), isInEffect: true }),
        )

        // The write already passed its fencing check, so the rollback must wait for it.
        expect(await Promise.race([rollback, systemClock.sleep(150)])).toBeUndefined()
      })

      await changeDestinations(cancelled, parseRouting('b q1 X')).catch((error: unknown) => {
        if (!(error instanceof SupersededError)) {
          throw error
        }
      })
      if (rollback === undefined) {
        break
      }

      await rollback
      const later = await write('X', 'k')

      expect(await drain('a'), `change ${changeNumber}`).toEqual([...backlog, ...later])
    }

    expect(changeNumber).toBeGreaterThan(7)
  })

  test('changes nothing once a later migration has run', async () => {
    const install = (
      context: ReturnType<typeof invoke>,
      description: string,
      installation: string,
      takeOverFrom?: string,
    ) =>
      installOutbox(context, {
        routing: parseRouting(description),
        installation,
        takeOverFrom,
        readUsers: () => Promise.resolve([]),
      })

    const [cancelled, statements] = [invoke(), [] as string[]]
    await install(
      invoke(createInvocation(), (sql) => statements.push(sql)),
      'a q1 X',
      'shop',
    )
    await expect(install(cancelled, 'b q1 X', 'store', 'shop')).rejects.toThrow(/a later one started at 2\d{3}-/)
    expect(await rig.query('SELECT installation FROM outbox.meta')).toEqual([{ installation: 'shop' }])
    expect(await rig.query(`SELECT name FROM outbox.destinations WHERE name <> ''`)).toEqual([{ name: 'a' }])

    const changes = statements.slice(statements.findIndex((sql) => sql.includes('SET installation')) - 2)
    const isRecord = (sql: string) => sql.includes('SET setting_digests')
    const unchecked = changes
      .filter((sql) => !isRecord(sql))
      .filter((sql, i, all) => CHANGE.test(sql) && !CHECK.test(all[i - 1] ?? ''))
    expect(unchecked).toEqual([])
  })

  test.runIf(isMysql)(
    "fails with SupersededError if the rollback starts while it's waiting for a SERIALIZABLE writer",
    async () => {
      await deploy('a q1 X')
      const importer = await rig.openSession()
      await importer.query('SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE')
      await importer.query('BEGIN')
      await importer.write('X')

      let rollback: Promise<unknown> | undefined
      const cancelled = invoke(createInvocation(), (sql) => {
        if (sql.startsWith('CALL ')) {
          rollback ??= takeTurn(invoke())
        }
      })

      const outcome = changeDestinations(cancelled, parseRouting('a q1 Y')).catch((error: unknown) => error)
      const beforeCommit = await Promise.race([outcome, systemClock.sleep(30_000)])
      await importer.query('COMMIT')
      await Promise.all([outcome, rollback])

      expect(beforeCommit).toBeInstanceOf(SupersededError)
    },
  )

  test('is not treated as superseded by a duplicate invocation or an invocation with a future start time', async () => {
    const first = createInvocation()
    await takeTurn(invoke({ ...first, startedAtMs: ++nowMs }))
    await expect(takeTurn(invoke(first))).resolves.toBeDefined()

    await takeTurn(invoke(createInvocation(Date.now() + 86_400_000)))
    await expect(takeTurn(invoke())).resolves.toBeDefined()
  })
})
