// Next.js Edge routes define the methods of `process` as stubs that throw.
import { drizzle as drizzleOnMysql } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { Kysely, MysqlDialect, PostgresDialect } from 'kysely'
import mysql from 'mysql2'
import pg from 'pg'
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import * as onDataApi from '../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import { engine } from '../support/database/engine.js'
import { startConsumerDatabase } from '../support/database/consumer-database.js'

const { api, login, schema } = await startConsumerDatabase(engine)
const mysqlLogin = { ...login, allowPublicKeyRetrieval: true }
const pool = engine === 'postgres' ? new pg.Pool(login).on('error', () => undefined) : mysql.createPool(mysqlLogin)
afterAll(() => (pool instanceof pg.Pool ? pool.end() : pool.promise().end()))

// The user can't delete inbox records, so pruning causes a warning.
const options = { consumer: 'stock', schema, retentionDays: 30 }

const inboxes: Record<string, () => onDataApi.Inbox<unknown>> = {
  'Data API'() {
    const client = onDataApi.createRdsDataClient(api.clientConfig)
    const target = { resourceArn: api.resourceArn, secretArn: api.secretFor(login.user), database: api.database }
    return onDataApi.createInbox({ ...options, database: onDataApi.createDataApiDatabase({ ...target, client }) })
  },
  Drizzle() {
    const database = pool instanceof pg.Pool ? drizzleOnPg(pool) : drizzleOnMysql(pool)
    return onDrizzle.createInbox<onDrizzle.DrizzleTransaction>({ ...options, database })
  },
  Kysely() {
    const dialect = pool instanceof pg.Pool ? new PostgresDialect({ pool }) : new MysqlDialect({ pool })
    return onKysely.createInbox({ ...options, database: new Kysely<object>({ dialect }) })
  },
}

// Discard the modules that earlier tests loaded.
beforeEach(() => void vi.stubGlobal(Symbol.for('aurora-outbox-relay.connection-turns'), undefined))
afterEach(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

describe.each(['getBuiltinModule', 'emitWarning'] as const)('if process.%s throws', (method) => {
  it.each(Object.entries(inboxes))('the %s inbox handles an event once', async (_, createInbox) => {
    vi.spyOn(process, 'emitWarning').mockReturnValue()
    const stub = vi.spyOn(process, method).mockImplementation(() => {
      throw new Error('not supported in this runtime')
    })
    const inbox = createInbox()
    const eventId = crypto.randomUUID()
    const effect = vi.fn(() => Promise.resolve())

    await inbox.handle(eventId, effect)
    await inbox.handle(eventId, effect)

    expect(effect).toHaveBeenCalledOnce()
    expect(stub).toHaveBeenCalled()
  })
})
