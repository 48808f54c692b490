import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { containsDeadlocks } from '../support/library/limits.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'
import { createDrivers, familyNames, listSuites, type FamilyName } from '../support/library/suites.js'
import { findOvertakingCalls } from '../support/library/throttling.js'

// Runs generated service and consumer transactions through each driver. See docs/contributing/testing.md.

const database = await PlanDatabase.start()
const drivers = await createDrivers(database, process.env['OUTBOX_LIBRARY_RELEASE'])

const titles: Readonly<Record<FamilyName, string>> = {
  ordinary: "random transactions satisfy the writer's and inbox's invariants",
  'failed write': 'random transactions never commit without the events of a failed write',
  overlapping: "random transactions that don't await each call are stored whole",
  timeout: 'random transactions whose client gives up never commit a failed attempt',
  control: 'random transactions that try to end early take effect once or fail',
  throttled: 'random transactions with a throttled call are stored whole',
}

for (const family of familyNames) {
  for (const { driver, label, timeout, checkPlans } of listSuites(drivers, family)) {
    test(`${titles[family]} with ${label}`, { timeout }, () =>
      checkPlans(async (plan) => {
        const calls = await play(database, driver, plan)

        expect(brokenRules(calls), calls.map(describeCall).join('\n')).toEqual([])
      }),
    )
  }
}

// The stored rows don't show the order of their statements.
for (const { driver, label, timeout, checkPlans } of listSuites(drivers, 'throttled', 0.25)) {
  test(`a throttled call is never resent after a later call with ${label}`, { timeout }, () =>
    checkPlans(async (plan) => {
      await play(database, driver, plan)

      expect(findOvertakingCalls(database.api.requests)).toEqual([])
    }),
  )
}

// Plans only lose a direct connection's responses. For Prisma on MySQL, see limits.ts.
const directDrivers = drivers.filter((driver) => driver.loseCommitRequest && driver.rejectsControlSql !== true)

describe.for(directDrivers)("if the inbox's commit never reaches the database, with $name", (driver) => {
  const INSERT_ROW = "INSERT INTO marks VALUES (-1, 'row')"

  test.for<[string, string, string[]]>([
    ['uses a savepoint', 'handled', ['SAVEPOINT part', 'ROLLBACK TO part', INSERT_ROW]],
    ['commits as its last step', 'skipped', ['COMMIT']],
    ['commits and chains', 'PartlyHandled', ['/* step */ COMMIT WORK AND CHAIN', INSERT_ROW]],
    ['commits and begins again', 'PartlyHandled', ['COMMIT', 'START TRANSACTION', INSERT_ROW]],
  ])('the redelivery to a handler that %s is %s', async ([, expectedOutcome, statements]) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => {
      warnings.mockRestore()
      driver.stopLosing()
    })
    const eventId = crypto.randomUUID()

    const delivery = driver.inbox.handle(eventId, async (tx) => {
      for (const sql of [INSERT_ROW, ...statements]) {
        await driver.send(tx, sql)
      }
      driver.loseCommitRequest?.()
    })
    await expect(delivery).rejects.toThrow(/./)

    const outcome = await driver.inbox
      .handle(eventId, () => Promise.resolve())
      .then(
        ({ handled }) => (handled ? 'handled' : 'skipped'),
        (error: unknown) => (error as { code?: string }).code,
      )
    expect(outcome).toBe(expectedOutcome)
  })
})

const containingDrivers = database.engine === 'mysql' ? drivers.filter(containsDeadlocks) : []
let lastId = -1

if (containingDrivers.length > 0) {
  // Only Aurora has a transaction timeout, so imitate its rollback and its error.
  await database.rival.query(
    "CREATE PROCEDURE imitate_aurora_timeout() BEGIN ROLLBACK; SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 63952; END",
  )
}

describe.for(containingDrivers)('after MySQL rolls back a handler, with $name', (driver) => {
  const insertRow = (tx: unknown, id: number) => driver.send(tx, `INSERT INTO marks VALUES (${id}, 'row')`)

  test("a statement that was queued behind the deadlock doesn't autocommit", async () => {
    const id = --lastId
    const handled = driver.inbox.handle(`message/${id}`, (tx) =>
      database.fail('deadlock', (sql) => Promise.allSettled([driver.send(tx, sql), insertRow(tx, id)])),
    )

    await expect(handled).rejects.toThrow('transaction')
    expect(await database.storedBy(id)).toEqual([])
  })

  test("it doesn't autocommit if the handler had already failed", async () => {
    const id = --lastId
    const { promise: failure, reject: failHandler } = Promise.withResolvers<never>()
    let deadlock: Promise<unknown> | undefined

    const handled = driver.inbox.handle(`message/${id}`, (tx) => {
      let calls = 0
      deadlock = database.fail('deadlock', async (sql) => {
        if (++calls === 1) {
          await driver.send(tx, sql)
          return
        }
        void Promise.allSettled([driver.send(tx, 'DO SLEEP(0.3)'), driver.send(tx, sql), insertRow(tx, id)])
        await sleep(20)
        failHandler(new Error('the mailer is down'))
      })
      return failure
    })

    await expect(handled).rejects.toThrow('the mailer is down')
    await deadlock
    expect(await database.storedBy(id)).toEqual([])
  })

  test("a later statement doesn't autocommit if the cause was Aurora's transaction timeout", async () => {
    const id = --lastId
    const handled = driver.inbox.handle(`message/${id}`, async (tx) => {
      await driver.send(tx, 'CALL imitate_aurora_timeout()').catch(() => insertRow(tx, id))
    })

    await expect(handled).rejects.toMatchObject({ code: 'TransactionOver' })
    expect(await database.storedBy(id)).toEqual([])
  })

  // Sequelize refuses all statements after a deadlock.
  test.skipIf(driver.name === 'Sequelize').for([0, 1])(
    'the handler can release a named lock after %i retries',
    async (retries) => {
      const id = --lastId
      const send = (tx: unknown) => (sql: string) => driver.send(tx, sql)
      const isReleased = vi.fn()
      const handled = driver.inbox.handle(`message/${id}`, async (tx) => {
        await driver.send(tx, `DO GET_LOCK('${id}', 0)`)
        if (retries > 0) {
          await Promise.allSettled([driver.send(tx, 'CALL imitate_aurora_timeout()')])
        }
        await database
          .fail('deadlock', send(tx))
          .finally(() => driver.send(tx, `DO RELEASE_LOCK('${id}')`).then(isReleased))
      })

      await expect(handled).rejects.toThrow(/./)
      expect(isReleased).toHaveBeenCalledOnce()
    },
  )

  test('a handler that has committed implicitly stores every later step or fails', async () => {
    const id = --lastId
    const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => warnings.mockRestore())

    const handled = driver.inbox.handle(`message/${id}`, async (tx) => {
      await driver.send(tx, 'DROP TABLE IF EXISTS scratch')
      for (let step = 0; step < 2; step++) {
        await driver.send(tx, 'CALL imitate_aurora_timeout()').catch(() => insertRow(tx, id))
      }
    })

    if (driver.name === 'Kysely') {
      await expect(handled).rejects.toMatchObject({ code: 'TransactionOver' })
    } else {
      await handled
      expect((await database.storedBy(id)).filter((mark) => mark === 'row')).toHaveLength(2)
    }
  })
})
