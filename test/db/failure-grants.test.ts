// Who can record a consumer's failures and back them up, without a manual grant.
import { randomUUID } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { installServiceUser } from '../../src/operations/install/service-user.js'
import { migrateInbox } from '../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../src/store/migrate/schema-sql.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { connect } from '../support/database/adoption-rig.js'
import { recordFailure } from '../support/database/consumer-failures.js'
import { startDriftRig } from '../support/database/drift-rig.js'
import { engine, isMysql } from '../support/database/engine.js'
import { migrationContext } from '../support/database/migrator-rig.js'
import { documentSql } from '../support/database/outbox-sql.js'

const rig = await startDriftRig()
const { admin, api } = rig

const createName = (prefix: string): string => `${prefix}_${randomUUID().slice(0, 8)}`
const quote = (name: string): string => (isMysql ? `\`${name.replaceAll('`', '``')}\`` : `"${name}"`)

async function createUser(schema: string, grants: readonly string[], name = createName('user')): Promise<string> {
  const user = quote(name)
  const setup = isMysql
    ? [`CREATE USER ${user} IDENTIFIED BY 'any'`, `GRANT SHOW VIEW ON ${api.database}.* TO ${user}`]
    : [`CREATE ROLE ${user} LOGIN PASSWORD 'any'`, `GRANT USAGE ON SCHEMA ${schema} TO ${user}`]
  for (const sql of [...setup, ...grants.map((grant) => `GRANT ${grant} TO ${user}`)]) {
    await admin.query(sql)
  }

  onTestFinished(async () => {
    await (isMysql
      ? admin.query(`DROP USER ${user}`)
      : admin.script(`DROP OWNED BY ${user} CASCADE; DROP ROLE ${user}`))
  })
  return name
}

async function isAllowed(user: string, action: (session: typeof admin) => Promise<unknown>): Promise<boolean> {
  const session = await connect(rig.url(encodeURIComponent(user)))
  try {
    await action(session)
    return true
  } catch (error) {
    expect(String(error)).toContain('denied')
    return false
  } finally {
    await session.end()
  }
}

/** Uses an existing event because locking its row requires privileges that only the routine's definer has. */
async function canRecord(schema: string, user: string): Promise<boolean> {
  const id = randomUUID()
  await admin.query(`INSERT INTO ${schema}.events (id, event_type, payload) VALUES ('${id}', 'A', '{}')`)
  await isAllowed(user, (session) => recordFailure(session, id, {}, schema))

  const sql = `SELECT 1 FROM ${schema}.consumer_failures WHERE event_id = '${id}' AND message IS NOT NULL`
  return (await admin.query(sql)).length === 1
}

const canReadFailures = (schema: string, user: string): Promise<boolean> =>
  isAllowed(user, (session) => session.query(`SELECT * FROM ${schema}.consumer_failures`))

const removeRoutine = (schema: string): Promise<unknown> =>
  admin.query(`DROP ${isMysql ? 'PROCEDURE' : 'FUNCTION'} ${schema}.record_failure`)

const upgraders = {
  migrate: (schema: string) => rig.migrate(schema),
  'the upgrade script': (schema: string) => admin.script(schemaSql({ schema, engine, from: 31 })),
  'migrate --inbox': (schema: string) => migrateInbox(rig.context(schema).database, rig.context(schema)),
  "the inbox's script": (schema: string) => admin.script(inboxSql({ schema, engine })),
  'migrate through the Data API': (schema: string) => rig.migrate(schema, api.databaseAs()),
}

test.each(Object.entries(upgraders))('%s grants only what existing users need', async (_, upgrade) => {
  const schema = await rig.install()
  const inbox = `${schema}.inbox_events`
  const consumers = [
    await createUser(schema, [`SELECT, INSERT ON ${inbox}`]),
    await createUser(schema, [`INSERT (consumer, event_id, replay_id) ON ${inbox}`]),
    await createUser(schema, [`INSERT ON ${inbox}`], createName("O'Neil `a")),
  ]
  if (isMysql) {
    consumers.push(await createUser(schema, [`INSERT ON ${schema}.*`]), await createUser(schema, ['INSERT ON *.*']))
  }
  const reader = await createUser(schema, [`SELECT ON ${inbox}`, `SELECT, INSERT ON ${schema}.events`])
  const backup = await createUser(schema, [`SELECT ON ${schema}.events`, `SELECT ON ${schema}.migrations`])

  await upgrade(schema)

  for (const consumer of consumers) {
    expect(await canRecord(schema, consumer), consumer).toBe(true)
    expect(await canReadFailures(schema, consumer), consumer).toBe(false)
  }
  expect(await canRecord(schema, reader)).toBe(false)
  expect(await canReadFailures(schema, reader)).toBe(false)
  expect(await canReadFailures(schema, backup)).toBe(true)
  expect((await rig.checkSchema(schema)).text).not.toContain('Warning')
})

test('an operator can read the failures and an inbox that was installed after the outbox', async () => {
  const schema = await rig.install()
  const operator = await rig.createUser('outbox_operator')

  expect(await canReadFailures(schema, operator)).toBe(true)
  expect(await isAllowed(operator, (session) => session.query(`SELECT * FROM ${schema}.inbox_events`))).toBe(true)
})

test("doctor names a consumer that can't record its failures, and prints the grant", async () => {
  const schema = await rig.install()
  const consumer = await createUser(schema, [`SELECT, INSERT ON ${schema}.inbox_events`])

  const { ok, text } = await rig.checkSchema(schema)

  expect(ok).toBe(true)
  expect(text).toMatch(new RegExp(`Warning: \\W?${consumer}\\S* can write to the inbox but cannot record`))
  await admin.query(text.split('run: ')[1]!)
  expect(await canRecord(schema, consumer)).toBe(true)
})

async function installUser(schema: string, role: string, migrator?: string): Promise<readonly string[]> {
  const login = { role, name: `${role}_1`, password: 'any', hasInbox: true, timeoutSeconds: 30 }
  return installServiceUser(migrationContext(rig.url(migrator), schema), login)
}

describe('a DataApiUser', () => {
  test('can record failures if it was created after the outbox', async () => {
    const schema = await rig.install()
    const role = createName('stock')

    expect(await installUser(schema, role)).toEqual([])
    expect(await canRecord(schema, `${role}_1`)).toBe(true)
  })

  test("can be created before the outbox's upgrade, and then records failures", async () => {
    const schema = await rig.install()
    const role = createName('stock')
    await removeRoutine(schema)

    expect(await installUser(schema, role)).toEqual([])
    await rig.migrate(schema)

    expect(await canRecord(schema, `${role}_1`)).toBe(true)
  })
})

describe.runIf(isMysql)('with a dedicated migration user on MySQL', () => {
  /** Returns an outbox whose `record_failure` is missing, and a user with the manual's privileges. */
  async function setUpMigrator(canSeeGrants: boolean): Promise<{ schema: string; migrator: string }> {
    const schema = await rig.install()
    await removeRoutine(schema)
    const migrator = await createUser(schema, [])

    const grants = documentSql('docs/reference/security.md', '### Use a dedicated migration user on MySQL', schema)
    for (const [grant] of grants.replaceAll('shop.', `${api.database}.`).matchAll(/^GRANT (?!REFERENCES)[^;]+/gm)) {
      if (canSeeGrants || !/mysql\.(db|\w+_priv)/.test(grant)) {
        await admin.query(grant.replace('migrator', migrator))
      }
    }
    return { schema, migrator }
  }

  test("the manual's privileges are enough to grant recording", async () => {
    const { schema, migrator } = await setUpMigrator(true)
    const consumer = await createUser(schema, [`INSERT ON ${schema}.inbox_events`])

    expect(await rig.cli(schema, ['migrate'], migrator)).toMatchObject({ code: 0 })

    expect(await canRecord(schema, consumer)).toBe(true)
  })

  test("if it can't see other accounts, an upgrade succeeds, doctor prints the grant and a DataApiUser makes its own", async () => {
    const { schema, migrator } = await setUpMigrator(false)
    const consumer = await createUser(schema, [`INSERT ON ${schema}.inbox_events`])
    const role = createName('stock')
    await installUser(schema, role, migrator)

    expect(await isAllowed(migrator, (session) => session.script(schemaSql({ schema, engine, from: 31 })))).toBe(true)
    expect(await rig.cli(schema, ['migrate'], migrator)).toMatchObject({ code: 0 })
    expect(await canRecord(schema, `${role}_1`)).toBe(false)

    // An update of the DataApiUser repeats its setup.
    await installUser(schema, role, migrator)
    expect(await canRecord(schema, `${role}_1`)).toBe(true)

    // Only a user that can read every routine is the one that installed them.
    await admin.query(`GRANT SHOW_ROUTINE ON *.* TO ${migrator}`)
    const { text } = await rig.checkSchema(schema, migrationContext(rig.url(migrator), schema).database)
    await admin.query(/GRANT EXECUTE .* TO /.exec(text)![0] + consumer)
    expect(await canRecord(schema, consumer)).toBe(true)
  })
})

test.skipIf(isMysql).each([true, false])(
  "the manual's grants for an existing app let it record failures (record_failure exists: %s)",
  async (hasRoutine) => {
    const schema = await rig.install()
    const consumer = await createUser(schema, [])
    const [grants = ''] = blocksBelow('docs/guide/existing-app.md', '## Add the inbox', 'sql')
    if (!hasRoutine) {
      await removeRoutine(schema)
    }

    await admin.script(
      grants.replaceAll('shop_stock', consumer).replaceAll(/(?<=ON (SCHEMA |FUNCTION )?)outbox/g, schema),
    )
    if (!hasRoutine) {
      await rig.migrate(schema)
    }

    expect(await canRecord(schema, consumer)).toBe(true)
  },
)

describe.skipIf(isMysql)('if the inbox and the outbox have different owners on PostgreSQL', () => {
  test("each owner's migration makes its own grants and prints the other's", async () => {
    const schema = createName('owners')
    await admin.query(`CREATE SCHEMA ${schema}`)
    const owner = await createUser(schema, [`CREATE ON SCHEMA ${schema}`])
    const consumer = await createUser(schema, [`CREATE ON SCHEMA ${schema}`])
    const asOwner = migrationContext(rig.url(owner), schema)
    const asConsumer = migrationContext(rig.url(consumer), schema)
    await admin.query(`ALTER ROLE ${owner} CREATEROLE`)
    await admin.query(`ALTER SCHEMA ${schema} OWNER TO ${owner}`)
    await migrateInbox(asConsumer.database, asConsumer)
    const repair = (session: typeof admin) =>
      session.script(
        `INSERT INTO ${schema}.inbox_events VALUES ('a', 'b'); DELETE FROM ${schema}.inbox_events WHERE consumer = 'a'`,
      )

    const { warnings } = await rig.migrate(schema, asOwner.database)
    expect(warnings).toContain(
      `${owner} owns the outbox but cannot discard or reopen events for consumers. As the inbox's owner, run: ` +
        `GRANT SELECT, INSERT, DELETE ON ${schema}.inbox_events TO ${owner}`,
    )
    expect(await canRecord(schema, consumer)).toBe(true)
    expect(await isAllowed(owner, repair)).toBe(false)

    expect(await migrateInbox(asConsumer.database, asConsumer)).toEqual({ schema, applied: [] })
    expect(await isAllowed(owner, repair)).toBe(true)
  })
})
