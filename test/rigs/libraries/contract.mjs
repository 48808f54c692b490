// Usage: node contract.mjs ADAPTER VERSION, from a service's folder. Runs each check against DATABASE_URL and prints a
// line of JSON. run.ts then counts the effects and events independently of the library under test.
import { randomUUID } from 'node:crypto'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { openLibrary } from './adapters.mjs'
import { checkPrivateMembers } from './private-members.mjs'

const [adapter, version] = process.argv.slice(2)
const url = process.env.DATABASE_URL
const isMysql = url.startsWith('mysql')
const REMAINING_MS = 600_000
/** A library needs less than this to roll back and release a connection. */
const ROLLBACK_MS = 200
const failure = new Error('the handler failed')

/** Fires the latest deadline's timer so that checks don't depend on statement timing. */
let expire
const realSetTimeout = setTimeout
globalThis.setTimeout = (fire, delayMs, ...rest) => {
  if (delayMs === REMAINING_MS - 1_000) {
    expire = fire
  }
  return realSetTimeout(fire, delayMs, ...rest)
}

/** Resolves to the error of `call`, or to undefined. */
async function captureError(call) {
  try {
    await call()
    return undefined
  } catch (error) {
    return error
  }
}

async function expectError(call, isExpected) {
  const error = await captureError(call)
  if (error === undefined) {
    throw new Error('the call ended with no error')
  }
  if (!isExpected(error)) {
    throw new Error(`the call ended with ${error.name}: ${error.message}`)
  }
}

/**
 * Delivers an event twice. The first handler adds its effect and then calls `rest`. There, `await outlast()` triggers
 * the timeout and resumes after the inbox gives up, or during the second delivery if `inRedelivery` is set.
 */
async function timeOut({ inbox, id, add }, rest, { inRedelivery = false } = {}) {
  const resumed = Promise.withResolvers()
  const outlast = () => (setImmediate(() => expire()), resumed.promise)
  const parts = []
  let returned
  // Simulates a `Promise.all` branch that's still pending after another branch fails the handler.
  const afterHandler = (send) =>
    (parts[parts.length] = resumed.promise
      .then(() => returned)
      .then(() => sleep(ROLLBACK_MS))
      .then(send))

  const handler = (tx) => {
    const running = add(tx).then(() => rest(tx, outlast, afterHandler))
    returned = captureError(() => running)
    return running
  }

  const options = { context: { getRemainingTimeInMillis: () => REMAINING_MS }, redelivered: false }
  await expectError(
    () => inbox.handle(id, handler, options),
    ({ code }) => code === 'HandlerTimedOut',
  )
  await sleep(ROLLBACK_MS)

  // Some libraries never respond to a late statement.
  const resume = () => (resumed.resolve(), Promise.race([returned.then(() => Promise.allSettled(parts)), sleep(2_000)]))
  if (!inRedelivery) {
    await resume()
  }
  await inbox.handle(id, (tx) => add(tx).then(() => inRedelivery && resume()))
  return { effects: 1 }
}

/** Sends statements sequentially, like a loop that catches each item's error. */
async function keepWriting({ add }, tx) {
  for (const end = Date.now() + 2 * ROLLBACK_MS; Date.now() < end;) {
    if (await captureError(() => add(tx))) {
      await sleep(1)
    }
    await nextTurn()
  }
}

const catchWriteError = ({ add, failWrite }, tx) => add(tx).then(() => captureError(() => failWrite(tx)))

async function expectFailedCommit(begin, work) {
  if ((await captureError(() => begin(work))) === undefined) {
    throw new Error('the commit reported success')
  }
  return {}
}

/** Each check returns the expected row counts, or undefined if the library doesn't support it. */
const checks = {
  async 'private-members'(t) {
    await checkPrivateMembers(adapter, { ...t, version, isMysql })
    return {}
  },
  async write(t) {
    await t.begin((tx) => t.add(tx).then(() => t.write(tx)))
    await t.begin((tx) => t.write(tx, { onDuplicate: 'skip' }))
    await expectError(
      () => t.begin((tx) => t.add(tx).then(() => t.write(tx))),
      ({ code }) => code === 'DuplicateEvent',
    )
    return { effects: 1, events: 1 }
  },
  // One event without an idempotency key uses a plain INSERT, which binds each column separately.
  async 'write-plain'(t) {
    await t.begin((tx) => t.createOutbox().write(tx, [t.plainEvent]))
    return { events: 1 }
  },
  async 'write-error-hides-values'(t) {
    const outbox = t.createOutbox({ schema: 'elsewhere' })
    const payload = JSON.stringify(t.plainEvent.payload)
    const secrets = ['private', Buffer.from(payload).toString('base64')]

    for (const events of [[t.plainEvent], [t.plainEvent, t.plainEvent]]) {
      await expectError(
        () => t.begin((tx) => outbox.write(tx, events)),
        (error) => {
          const printed = inspect(error, { depth: 9 })
          return printed.includes('elsewhere') && !secrets.some((secret) => printed.includes(secret))
        },
      )
    }
    return {}
  },
  async 'write-error-caught'(t) {
    // With these versions of Prisma, run.ts expects the gap's effect instead of an error.
    if (adapter === 'prisma' && isMysql && t.nest === undefined) {
      await t.begin((tx) => catchWriteError(t, tx))
      return {}
    }
    return expectFailedCommit(t.begin, (tx) => catchWriteError(t, tx))
  },
  'write-error-caught-in-nested': (t) =>
    t.nest && expectFailedCommit(t.begin, (tx) => t.nest(tx, (inner) => catchWriteError(t, inner))),
  // The rollback of a later nested transaction doesn't undo the failure.
  'write-error-caught-before-nested': (t) =>
    t.nest &&
    expectFailedCommit(t.begin, async (tx) => {
      await catchWriteError(t, tx)
      await captureError(() => t.nest(tx, t.failWrite))
    }),
  'manual-error-caught': (t) => t.beginManually && expectFailedCommit(t.beginManually, (tx) => catchWriteError(t, tx)),
  'manual-error-caught-in-nested': (t) =>
    t.beginManually &&
    t.nest &&
    expectFailedCommit(t.beginManually, (tx) => t.nest(tx, (inner) => catchWriteError(t, inner))),
  'manual-error-in-nested': (t) => t.beginManually && checks['write-error-in-nested']({ ...t, begin: t.beginManually }),
  // Prisma skips the statements that share a batch with one that fails.
  async 'write-beside-failed-statement'(t) {
    if (adapter !== 'prisma') {
      return undefined
    }

    const outbox = t.createOutbox()
    await t.begin((tx) => outbox.write(tx, []))

    let results
    await captureError(() =>
      t.begin(async (tx) => {
        results = await Promise.allSettled([t.run(tx, 'SELECT missing'), outbox.write(tx, [t.plainEvent])])
      }),
    )
    // PostgreSQL aborts the transaction, so only MySQL can store the event.
    return { events: Number(isMysql && results[1].status === 'fulfilled') }
  },
  // Another branch fails the nested transaction just as the writer's first call starts, which has an extra statement.
  async 'write-beside-nested-error'(t) {
    if (t.nest === undefined) {
      return undefined
    }

    let writing
    const step = (inner) => Promise.all([Promise.reject(failure), (writing = t.write(inner))])
    const error = await captureError(() =>
      t.begin(async (tx) => {
        await captureError(() => t.nest(tx, step))
        await captureError(() => writing)
      }),
    )
    // With other libraries, the write can count as failing after the rollback, so the commit can fail too.
    if (error !== undefined && (adapter === 'drizzle' || (adapter === 'mikro-orm' && Number.parseInt(version) >= 7))) {
      throw new Error('the outer transaction failed', { cause: error })
    }
    return {}
  },
  // The caller doesn't await a rollback to a savepoint, and catches any error from the write that follows it.
  async 'write-behind-savepoint-rollback'(t) {
    // Prisma can't send SAVEPOINT to MySQL.
    if (adapter === 'prisma' && isMysql) {
      return undefined
    }

    const error = await captureError(() =>
      t.begin(async (tx) => {
        await t.add(tx)
        await t.run(tx, 'SAVEPOINT step')
        await Promise.all([t.run(tx, 'ROLLBACK TO SAVEPOINT step'), captureError(() => t.write(tx))])
      }),
    )
    return error === undefined ? { effects: 1, events: 1 } : {}
  },
  async 'write-error-in-nested'(t) {
    if (t.nest === undefined) {
      return undefined
    }

    await t.begin(async (tx) => {
      await captureError(() => t.nest(tx, (inner) => t.add(inner).then(() => t.failWrite(inner))))
      await t.add(tx)
      await t.write(tx)
    })
    return { effects: 1, events: 1 }
  },
  // The rollback overtakes a failing write that's queued behind other statements, while a request waits for the pool.
  async 'write-overtaken'(t) {
    if (adapter !== 'kysely') {
      return undefined
    }

    // Occupy the pool's other connection.
    await t.begin(async () => {
      for (const queued of [0, 2, 4]) {
        const started = Promise.withResolvers()
        const declined = t.begin((tx) => {
          const statements = Array.from({ length: queued }, () => t.run(tx, 'SELECT 1'))
          started.resolve(Promise.allSettled([...statements, t.failWrite(tx)]))
          throw failure
        })
        await Promise.all([captureError(() => declined), t.begin((tx) => started.promise.then(() => t.add(tx)))])
      }
    })
    return { effects: 3 }
  },
  async 'write-rolled-back'(t) {
    await expectError(
      () => t.begin((tx) => t.write(tx).then(() => Promise.reject(failure))),
      (error) => error === failure,
    )
    return {}
  },
  async 'write-without-transaction'(t) {
    await expectError(
      () => t.write(t.database),
      ({ name }) => name === 'ConfigurationError',
    )
    return {}
  },
  async 'handle-once'(t) {
    const handle = (end) =>
      t.inbox.handle(t.id, (tx) =>
        t
          .add(tx)
          .then(() => t.write(tx))
          .then(end),
      )
    await expectError(
      () => handle(() => Promise.reject(failure)),
      (error) => error === failure,
    )
    await handle()
    await handle()
    return { effects: 1, events: 1 }
  },
  async 'half-commit'(t) {
    const handler = async (tx) => {
      await t.add(tx)
      await t.run(tx, 'COMMIT')
      throw failure
    }

    await captureError(() => t.inbox.handle(t.id, handler))
    await expectError(
      () => t.inbox.handle(t.id, t.add),
      ({ code }) => code === 'PartlyHandled',
    )
    return { effects: 1 }
  },
  // This inbox reads who wrote a duplicate's record.
  async 'unnamed-inbox'(t) {
    const inbox = t.createInbox({ consumer: 'owner', ownsUnnamedInbox: true, database: t.database })
    for (const _ of [1, 2]) {
      await inbox.handle(t.id, t.add)
    }
    await inbox.prune({ olderThanDays: 1 })
    return { effects: 1 }
  },
  async 'part-after-error'(t) {
    const { promise, resolve } = Promise.withResolvers()
    let part
    const handler = (tx) => Promise.all([(part = promise.then(() => t.add(tx))), Promise.reject(failure)])
    await expectError(
      () => t.inbox.handle(t.id, handler),
      (error) => error === failure,
    )

    resolve()
    await Promise.race([captureError(() => part), sleep(2_000)])
    await t.inbox.handle(t.id, t.add)
    return { effects: 1 }
  },
  late: (t) => timeOut(t, (tx, outlast) => outlast().then(() => t.add(tx))),
  'late-in-redelivery': (t) => timeOut(t, (tx, outlast) => outlast().then(() => t.add(tx)), { inRedelivery: true }),
  'late-part': (t) =>
    timeOut(t, (tx, outlast, afterHandler) =>
      Promise.all([outlast().then(() => t.add(tx)), afterHandler(() => t.add(tx))]),
    ),
  'late-loop': (t) => timeOut(t, (tx, outlast) => (void outlast(), keepWriting(t, tx))),
  'late-after-statement': (t) =>
    timeOut(t, async (tx, outlast) => {
      void sleep(100).then(outlast)
      await captureError(() => t.run(tx, `SELECT ${isMysql ? 'SLEEP(3)' : 'CAST(pg_sleep(3) AS text)'}`))
      await keepWriting(t, tx)
    }),
  'late-nested': (t) => t.nest && timeOut(t, (tx, outlast) => outlast().then(() => t.nest(tx, t.add))),
  'late-in-nested': (t) =>
    t.nest &&
    timeOut(t, (tx, outlast) =>
      captureError(() => t.nest(tx, (inner) => outlast().then(() => t.add(inner)))).then(() => t.add(tx)),
    ),
  'late-nested-part': (t) =>
    t.nest &&
    timeOut(t, (tx, outlast, afterHandler) => {
      const { promise: opened, resolve } = Promise.withResolvers()
      const nested = t.nest(tx, (inner) => (resolve(), afterHandler(() => t.add(inner))))
      return Promise.all([nested, opened.then(outlast).then(() => t.add(tx))])
    }),
}

async function runCheck(check, id) {
  const { entry, database, begin, beginManually, run, nest } = await openLibrary(adapter, { url, version })

  const { createInbox, createOutbox } = await import(`aurora-outbox-relay/${entry}`)
  const inbox = createInbox({ consumer: 'contract', database })
  const add = async (tx) => await run(tx, `INSERT INTO effects (id) VALUES ('${id}')`)
  const write = (tx, options) =>
    createOutbox().write(
      tx,
      [{ eventType: 'Tried', aggregateId: id, idempotencyKey: id, payload: { text: "? $1 ' ü" } }],
      options,
    )
  const failWrite = (tx) => createOutbox().write(tx, [{ eventType: '', payload: {} }])
  const plainEvent = {
    eventType: 'Tried',
    eventVersion: 2,
    aggregateId: id,
    orderingKey: 'private-key',
    headers: { tenant: 'private' },
    payload: { text: "private ? $1 ' \\ ü" },
  }

  const library = { database, begin, beginManually, run, nest, createInbox, createOutbox }
  const expected = await check({ ...library, id, inbox, add, write, failWrite, plainEvent })
  // Both connections of the pool must be usable at the same time again.
  const both = inbox.handle(randomUUID(), () => inbox.handle(randomUUID(), () => Promise.resolve()))
  const error = await Promise.race([both.then(() => undefined), sleep(10_000, 'the pool has lost a connection')])
  return { expected, error }
}

for (const [name, check] of Object.entries(checks)) {
  const id = randomUUID()
  const played = runCheck(check, id).catch((error) => ({ error: String(error) }))
  console.log(JSON.stringify({ name, id, ...(await Promise.race([played, sleep(60_000, { error: 'it hangs' })])) }))
}
// Leave the pools open because a pool that leaked a connection would never close.
process.exit(0)
