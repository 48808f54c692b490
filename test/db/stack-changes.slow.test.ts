import { expect, onTestFinished, test } from 'vitest'
import { createOutbox } from '../../src/client/drivers/data-api.js'
import { deadlineAfter } from '../../src/platform/deadline.js'
import { usingDatabase } from '../../src/db/using-database.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { installServiceUser, loginName } from '../../src/operations/install/service-user.js'
import { generatePassword } from '../../src/secrets/login.js'
import type { PlayedStack } from '../support/deployment/cloudformation-player.js'
import { newServiceTeam, type ServiceTeam } from '../support/deployment/service-team.js'
import { type ServiceApp, type ShopApp, startShopAccount } from '../support/deployment/shop-account.js'
import { sdkOptions } from '../support/local-stack/local-services.js'

const account = await startShopAccount()
type Team = Awaited<ReturnType<typeof account.newTeam>>
type Ending = 'rollback' | 'success'

/**
 * A change to a team's app. Each change is rolled back after our resources have deployed and then deployed
 * successfully.
 */
interface Change {
  /** The app before the change. By default it has one outbox with the consumer's queue. */
  readonly from?: ShopApp
  readonly prepare?: (team: Team, stack: PlayedStack) => Promise<unknown>
  readonly to: ShopApp
  /** The change is deployed as another stack, beside the first or after it was destroyed. */
  readonly as?: 'second stack' | 'recreated stack'
  /** The deployment fails with this reason and succeeds once the app follows its advice. */
  readonly refused?: { readonly reason: RegExp; readonly advised: ShopApp }
  /** After these outcomes, events wait with an alarm until the step suggested by the manual or the deployment runs. */
  readonly waits?: Partial<Record<Ending, (team: Team, stack: PlayedStack) => Promise<unknown>>>
  /** CloudFormation generates new values in the same secrets, which don't match a user until the migration runs. */
  readonly regeneratesSecrets?: true
}

/** A placeholder for the installation's original name, which differs for each test. */
const FIRST = '<first>'
const withName = (app: ShopApp, { installation }: Team): ShopApp =>
  JSON.parse(JSON.stringify(app).replaceAll(FIRST, installation)) as ShopApp

const createDeployStep =
  (app: ShopApp) =>
  async (team: Team, stack: PlayedStack): Promise<void> => {
    const reason = await stack.deploy(team.templateOf(withName(app, team)))
    if (reason !== undefined) {
      throw new Error(`The deployment failed: ${reason}`)
    }
  }

const renameAdvice =
  /It has \d+ pending events\..* If you renamed or moved the construct or its stack, set installation to "t\d+shop_outbox"/
const takeover: ShopApp = { installation: `${FIRST}_b`, takeOverFrom: FIRST, source: FIRST }

const replacedBus: Change = {
  from: { target: { busName: 'first' } },
  prepare: (team) => team.subscribe('first'),
  to: { target: { busName: 'second' } },
  waits: {
    success: async (team) => {
      await team.subscribe('second')
      await account.outbox('resume', '--destination', 'orders', '--reason', 'subscribed')
    },
  },
}

const changes: Readonly<Record<string, Change>> = {
  'the construct is renamed': {
    to: { id: 'Events' },
    refused: { reason: renameAdvice, advised: { id: 'Events', installation: FIRST } },
  },
  'the construct is moved after a secret rotation': {
    prepare: (_, stack) => account.rotateRelay(stack),
    to: { id: 'Events', installation: FIRST },
  },
  'the construct is removed and added again': { prepare: createDeployStep({ id: null }), to: {} },
  "the stack's construct is renamed": {
    to: { stackId: 'Store' },
    refused: { reason: renameAdvice, advised: { stackId: 'Store', installation: FIRST } },
    regeneratesSecrets: true,
  },
  'the installation is renamed in place': { to: takeover, regeneratesSecrets: true },
  'the stack is replaced by one with the same installation': {
    as: 'second stack',
    to: { stackId: 'Store', installation: FIRST },
  },
  'the stack is replaced by one that sets takeOverFrom': {
    as: 'second stack',
    to: takeover,
    waits: { rollback: createDeployStep({ takeOverFrom: `${FIRST}_b`, source: FIRST }) },
  },
  'the stack is destroyed and deployed again': { as: 'recreated stack', to: {} },
  "the relay's secret is replaced": { to: { relaySecret: 'replaced' } },
  "the master user's secret is replaced": { to: { masterSecret: 'replaced' } },
  'the cluster is replaced by a restored one': { to: { cluster: 'restored' } },
  'the cluster is replaced by an empty one': {
    to: { cluster: 'empty' },
    refused: {
      reason: /the new location has no outbox .* Restore or copy the database first/,
      advised: { cluster: 'restored' },
    },
  },
  'a destination is renamed': { to: { destination: 'shop' } },
  'a bus is replaced': replacedBus,
  'the construct is moved, and its bus is replaced': {
    ...replacedBus,
    to: { ...replacedBus.to, id: 'Events', installation: FIRST },
  },
  'a bus is replaced together with its rule': {
    from: { target: { busName: 'first', rule: 'in the app' } },
    to: { target: { busName: 'second', rule: 'in the app' } },
    waits: { success: () => account.outbox('resume', '--destination', 'orders', '--reason', 'the rule is deployed') },
  },
  'a stack with a bus is destroyed and deployed again': { ...replacedBus, as: 'recreated stack' },
  'a destination is removed and added again': {
    to: { destination: 'audit', target: 'another queue', routes: [{ eventType: 'Audit*', to: 'audit' }] },
    waits: {
      success: async (team, stack) => {
        await createDeployStep({})(team, stack)
        await account.outbox('reroute', '--destination', '', '--reason', 'the destination is back')
      },
    },
  },
  'a second stage is added': {
    as: 'second stack',
    to: { schema: 'staging' },
    refused: {
      reason:
        /database user "t\d+shop_outbox_relay" belongs to the outbox ".*outbox" .* set installation to a name that is unique/,
      advised: { schema: 'staging', installation: `${FIRST}_b`, target: 'another queue' },
    },
  },
}

/** Writes events with two keys and checks that the consumer receives them in order with the original source. */
function trackBacklog(team: Team) {
  const written: { key: string; position: number }[] = []
  const arrived: typeof written = []
  const runRelays = async () => {
    await Promise.all(team.stacks.map((stack) => stack.invoke('relay')))
    for (const { source, data } of await account.receive()) {
      expect(source).toBe(team.installation)
      arrived.push(data)
    }
  }

  const byKey = (events: typeof written) => events.toSorted((left, right) => left.key.localeCompare(right.key))
  return {
    async write() {
      for (const key of ['a', 'b', 'a']) {
        await account.write(key, written.length)
        written.push({ key, position: written.length })
      }
    },
    async expectDelivered() {
      await runRelays()
      expect(byKey(arrived)).toEqual(byKey(written))
    },
    async expectAlarm() {
      await runRelays()
      expect(arrived.length).toBeLessThan(written.length)
      // A failed monitor doesn't send metrics, which also raises an alarm.
      for (const { error, logs } of (await Promise.all(team.stacks.map((stack) => stack.invoke('monitor')))).flat()) {
        expect(error?.message ?? logs.join('\n')).toMatch(
          /must not deliver from it|"(Backlog|Unrouted)Age":(0\.0*)?[1-9]/,
        )
      }
    },
  }
}

test.each(Object.entries(changes))(
  'every event reaches its consumer in order when %s',
  { timeout: 300_000 },
  async (_, change) => {
    const team = await account.newTeam()
    const first = team.newStack()
    await createDeployStep(change.from ?? {})(team, first)
    const backlog = trackBacklog(team)

    await change.prepare?.(team, first)
    if (change.as === 'recreated stack') {
      await first.deploy({})
    }
    await backlog.write()

    const stackToChange = () => (change.as === undefined ? first : team.newStack())
    if (change.refused !== undefined) {
      expect(await stackToChange().deploy(team.templateOf(withName(change.to, team)))).toMatch(change.refused.reason)
      await backlog.expectDelivered()
    }
    const template = team.templateOf(withName(change.refused?.advised ?? change.to, team))
    for (const ending of ['rollback', 'success'] as const) {
      await backlog.write()
      const stack = stackToChange()

      expect(await stack.deploy(template, ending)).toBe(ending === 'rollback' ? 'another resource failed' : undefined)
      await backlog.write()

      // No relay is deployed, so the backlog waits for the next deployment.
      if (team.stacks.every((teamStack) => teamStack.environmentsOf('relay').length === 0)) {
        continue
      }
      const step = change.waits?.[ending]
      if (step !== undefined) {
        await backlog.expectAlarm()
        await step(team, first)
      }
      await backlog.expectDelivered()
    }

    const isBeforeMigration = (lockout: string) =>
      change.regeneratesSecrets && /(Users\w+|Function)[0-9A-F]{8}$/.test(lockout)
    expect(team.lockouts.filter((lockout) => !isBeforeMigration(lockout))).toEqual([])
  },
)

test('a copied database sends no old events after running the discard command from the deployment error', async () => {
  const team = await account.newTeam()
  const production = team.newStack()
  await createDeployStep({})(team, production)
  await production.deploy({})
  await trackBacklog(team).write()

  const staging = { installation: `${FIRST}_b` }
  const reason = await team.newStack().deploy(team.templateOf(withName(staging, team)))
  const [, command = ''] =
    /It has 3 pending events\..* is a copy .* run outbox (discard .*) on the copy/.exec(reason!) ?? []
  expect(await account.outbox(...command.split(' '))).toMatchObject({ code: 0 })

  const stack = team.newStack()
  await createDeployStep({ ...staging, takeOverFrom: FIRST, source: staging.installation })(team, stack)

  await account.write('a', 0)
  await stack.invoke('relay')
  expect(await account.receive()).toMatchObject([{ source: `${team.installation}_b`, data: { position: 0 } }])
})

test('the relay keeps delivering if CloudFormation regenerates its password, even if the deployment rolls back', async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await createDeployStep({})(team, stack)
  const backlog = trackBacklog(team)
  for (const ending of ['rollback', 'success'] as const) {
    await stack.deploy(team.templateOf({ relaySecret: 'regenerated' }), ending)
    await backlog.write()
    await backlog.expectDelivered()
  }
})

test("the relay's error for a wrong password names the database user and suggests a command that fixes it", async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await createDeployStep({})(team, stack)
  const username = `${team.installation}_relay`
  const SecretId = stack.environmentsOf('relay')[0]!['OUTBOX_SECRET_ARN']
  await account.secrets.putSecretValue({
    SecretId,
    SecretString: JSON.stringify({ username, password: 'changed-by-hand' }),
  })

  const [{ error } = {}] = await stack.invoke('relay')
  expect(error?.message).toContain(`the relay function cannot log in as database user "${username}"`)
  expect(error?.message).not.toContain('changed-by-hand')
  expect(await account.outbox(...error!.message.split('aurora-outbox-relay ')[1]!.split(' '))).toMatchObject({
    code: 0,
  })

  const backlog = trackBacklog(team)
  await backlog.write()
  await backlog.expectDelivered()
})

test('migrations warn about a database user shared by two outboxes until its secret is rotated', async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await createDeployStep({})(team, stack)
  const { installation } = team
  const secret = `relay=${stack.environmentsOf('relay')[0]!['OUTBOX_SECRET_ARN']}`
  const migrateOther = (...extraArgs: string[]) =>
    account.outbox(
      'migrate',
      '--schema',
      'other',
      '--installation',
      installation,
      '--user-secret',
      secret,
      ...extraArgs,
    )

  expect((await migrateOther()).err).toContain(`database user "${installation}_relay" belongs to the outbox`)
  expect(await migrateOther('--take-over-from', installation)).toMatchObject({ code: 0 })

  const getMigrationWarnings = async () =>
    (await stack.invoke('migrate'))[0]!.logs.filter((line) => line.includes('"WARN"'))
  expect(await getMigrationWarnings()).toEqual([expect.stringMatching(/_relay\\" also belongs to the outbox \S*other/)])
  expect(await account.rotateRelay(stack)).toMatch(/^t\d+shop_outbox_relay_[0-9a-f]{6}$/)
  expect(await getMigrationWarnings()).toEqual([])
})

/**
 * A change to an app with a `DataApiUser`. Each change is rolled back after our resources have deployed and then
 * deployed successfully.
 */
interface UserChange {
  readonly to: (team: ServiceTeam) => Partial<ServiceApp>
  /** The change is deployed as another stack, and the first is destroyed afterwards. */
  readonly as?: 'second stack'
  readonly login: 'kept' | 'replaced'
  /** The service is pointed to another inbox. */
  readonly hasNewInbox?: true
}

const isPostgres = account.engine === 'postgres'

const userChanges: Readonly<Record<string, UserChange>> = {
  'the package is upgraded': { to: () => ({ release: 'next' }), login: 'kept' },
  'its timeout changes': { to: () => ({ timeoutSeconds: 7 }), login: 'kept' },
  'its inbox is turned off': { to: () => ({ inbox: 'off' }), login: 'kept' },
  'its database changes': {
    to: ({ name }) => ({ database: `${name}_other` }),
    login: 'kept',
    ...(isPostgres && { hasNewInbox: true }),
  },
  'its construct is renamed': { to: () => ({ id: 'Stock' }), login: 'replaced' },
  'it moves to another stack': { to: () => ({}), as: 'second stack', login: 'replaced' },
  'its role changes': {
    to: ({ name }) => ({ role: `${name}_role_of_the_greatest_length`.padEnd(32, 'x') }),
    login: 'replaced',
  },
}

test.each(Object.entries(userChanges))('a DataApiUser keeps its service logged in when %s', async (_, change) => {
  const team = await newServiceTeam(account)
  const to = change.to(team)
  if (to.database !== undefined) {
    await team.createDatabase(to.database)
  }
  const first = team.newStack()
  expect(await team.deploy(first)).toBeUndefined()

  const before = await team.logins()
  expect(before).toHaveLength(1)
  expect(await team.isNew(first, 'first')).toBe(true)
  const expectTimeout = async (stack: PlayedStack, seconds = 30) => {
    const sql = `SELECT setconfig::text AS settings FROM pg_db_role_setting WHERE setrole = to_regrole(current_user)`
    const settings = `{statement_timeout=${seconds}s,idle_in_transaction_session_timeout=${seconds}s}`
    if (isPostgres) {
      expect(await team.query(sql, team.serviceOf(stack))).toEqual([{ settings }])
    }
  }

  const stackToChange = () => (change.as === undefined ? first : team.newStack())
  expect(await team.deploy(stackToChange(), to, 'rollback')).toBe('another resource failed')
  expect(await team.logins()).toEqual(before)
  expect(await team.isNew(first, 'first')).toBe(false)
  await expectTimeout(first)

  const stack = stackToChange()
  expect(await team.deploy(stack, to)).toBeUndefined()

  if (stack !== first) {
    await first.deploy({})
  }
  const after = await team.logins()
  expect(after).toHaveLength(1)
  expect(after[0] === before[0] ? 'kept' : 'replaced').toBe(change.login)
  expect(await team.isNew(stack, 'first')).toBe(change.hasNewInbox ?? false)
  await expectTimeout(stack, to.timeoutSeconds)

  await stack.deploy({})
  expect(await team.logins()).toEqual([])
  expect(await team.asMaster(`SELECT event_id FROM ${team.app.schema}.inbox_events`)).toEqual([{ event_id: 'first' }])
  // This fails if the first role is gone.
  await team.asMaster(`GRANT SELECT ON ${team.app.schema}.inbox_events TO ${team.app.role}`)
  expect(team.lockouts).toEqual([])
})

test('a DataApiUser adopts a manually created role and inbox without gaining access to other tables', async () => {
  const team = await newServiceTeam(account)
  const { role, schema } = team.app
  // On PostgreSQL, these statements come from the 0.5.0 tutorial.
  for (const sql of [
    isPostgres ? `CREATE ROLE ${role} LOGIN` : `CREATE USER ${role} IDENTIFIED BY 'By_hand.12345'`,
    'CREATE TABLE stock (sku varchar(64) PRIMARY KEY)',
    'CREATE TABLE orders (sku varchar(64) PRIMARY KEY)',
    `GRANT SELECT ON stock TO ${role}`,
    `CREATE SCHEMA ${schema}`,
    `CREATE TABLE ${schema}.inbox_events (${
      isPostgres
        ? `consumer text NOT NULL, event_id text NOT NULL, replay_id text NOT NULL DEFAULT '',
          handled_at timestamptz NOT NULL DEFAULT now()`
        : `consumer VARCHAR(64) NOT NULL, event_id VARCHAR(255) NOT NULL, replay_id VARCHAR(255) NOT NULL DEFAULT '',
          call_id CHAR(36) NOT NULL DEFAULT '', handled_at DATETIME(3) NOT NULL DEFAULT (UTC_TIMESTAMP(3))`
    }, PRIMARY KEY (consumer, event_id, replay_id))`,
    `INSERT INTO ${schema}.inbox_events (consumer, event_id) VALUES ('stock', 'earlier')`,
  ]) {
    await team.asMaster(sql)
  }

  const [firstStack, secondStack] = [team.newStack(), team.newStack()]
  expect(await Promise.all([team.deploy(firstStack), team.deploy(secondStack)])).toEqual([undefined, undefined])

  expect([
    await team.isNew(firstStack, 'earlier'),
    await team.isNew(firstStack, 'new'),
    await team.isNew(secondStack, 'new'),
  ]).toEqual([false, true, false])
  expect(await team.query('SELECT sku FROM stock', team.serviceOf(firstStack))).toEqual([])
  await expect(team.query('SELECT sku FROM orders', team.serviceOf(firstStack))).rejects.toThrow('denied')
})

test('a DataApiUser can write but not read events once its role has outbox_writer', async () => {
  const team = await newServiceTeam(account)
  const { database, secretArn: masterSecretArn } = account.local.description
  const stack = team.newStack()
  expect(await team.deploy(stack, { database, masterSecretArn, inbox: 'off', schema: 'outbox' })).toBeUndefined()

  const service = team.serviceOf(stack)
  const write = () =>
    service.transaction((tx) => createOutbox().write(tx, [{ eventType: 'OrderChanged', payload: {} }]))
  await expect(write()).rejects.toThrow('denied')

  await team.query(`GRANT outbox_writer TO ${team.app.role}`)

  expect(await write()).toHaveLength(1)
  await expect(team.query('SELECT payload FROM outbox.events', service)).rejects.toThrow('denied')
})

test('a DataApiUser can be recreated after its user is dropped and destroyed while its cluster is unreachable', async () => {
  const team = await newServiceTeam(account)
  const stack = team.newStack()
  await team.deploy(stack)
  const [login] = await team.logins()

  // After a restore, neither the login nor its sessions exist.
  if (isPostgres) {
    await team.query(`SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = '${login}'`)
  }
  await team.query(`DROP USER ${login}`)

  expect(await stack.invoke('setup')).toMatchObject([{ error: null }])
  expect(await team.isNew(stack, 'first')).toBe(true)

  const fault = { kind: 'error', name: 'NotFoundException', status: 404, message: 'the cluster is gone' } as const
  account.local.faults.set({ rules: [{ service: 'rds-data', fault }] })
  onTestFinished(() => account.local.faults.clear())

  expect(await team.deploy(stack, { timeoutSeconds: 7 })).toContain('the cluster is gone')
  await stack.deploy({})
  account.local.faults.clear()

  expect(await team.logins()).toEqual([login])
})

test("a DataApiUser explains why it fails if its role is the master user or can't be granted", async () => {
  const team = await newServiceTeam(account)
  expect(await team.deploy(team.newStack(), { role: team.master })).toContain('is the master user')

  await team.query(isPostgres ? `CREATE ROLE ${team.app.role}` : `REVOKE ROLE_ADMIN ON *.* FROM ${team.master}`)
  const fix = isPostgres ? `GRANT "${team.app.role}" TO ${team.master} WITH ADMIN OPTION` : 'GRANT ROLE_ADMIN ON *.*'
  expect(await team.deploy(team.newStack())).toContain(fix)
  expect(await team.logins()).toEqual([])
})

test('a replacement DataApiUser can immediately use the database objects that the previous user created', async () => {
  const team = await newServiceTeam(account)
  const { role, database } = team.app
  const [first, second] = [team.newStack(), team.newStack()]
  await team.asMaster(`CREATE ROLE ${role}`)
  await team.asMaster(
    isPostgres
      ? `GRANT CREATE ON DATABASE ${database} TO ${role}`
      : `GRANT SELECT, INSERT, CREATE, ALTER, CREATE VIEW, TRIGGER ON ${database}.* TO ${role}`,
  )

  await team.deploy(first)
  const [oldLogin] = await team.logins()
  const queryAs = (stack: PlayedStack, sql: string) => team.query(sql, team.serviceOf(stack))
  const schema = isPostgres ? 'own' : database
  if (isPostgres) {
    await queryAs(first, 'CREATE SCHEMA own')
  }

  await queryAs(first, `CREATE TABLE ${schema}.notes (id serial, note varchar(9))`)
  await queryAs(first, `CREATE VIEW ${schema}.texts AS SELECT note FROM ${schema}.notes`)
  if (isPostgres) {
    await queryAs(first, `CREATE FUNCTION own.one() RETURNS integer LANGUAGE sql AS 'SELECT 1'`)
  }

  // An upgrade neither locks the tables nor changes their owner.
  expect(await team.deploy(first, { release: 'next' })).toBeUndefined()
  const owners = `SELECT tableowner::text AS owner FROM pg_tables WHERE schemaname = 'own'`
  if (isPostgres) {
    expect(await team.asMaster(owners)).toEqual([{ owner: oldLogin }])
  }

  expect(await team.deploy(second)).toBeUndefined()
  await queryAs(second, `ALTER TABLE ${schema}.notes ADD COLUMN author varchar(9)`)
  await queryAs(second, `INSERT INTO ${schema}.notes (note) VALUES ('new')`)
  await queryAs(first, `INSERT INTO ${schema}.notes (note) VALUES ('old')`)
  await queryAs(first, `CREATE TABLE ${schema}.late (id integer)`)
  await first.deploy({})

  expect(await queryAs(second, `SELECT note FROM ${schema}.texts ORDER BY note`)).toEqual([
    { note: 'new' },
    { note: 'old' },
  ])
  expect(await queryAs(second, `SELECT id FROM ${schema}.late`)).toEqual([])
  expect(await team.logins()).toEqual([expect.not.stringMatching(oldLogin!)])
  // The master user borrowed the old user's privileges for only one transaction.
  if (isPostgres) {
    expect(await team.asMaster(`SELECT pg_has_role('${role}', 'USAGE') AS held`)).toEqual([{ held: false }])
  }
})

test.runIf(isPostgres)(
  "a DataApiUser can be replaced and its login disabled even if its objects can't be transferred to its role",
  async () => {
    const team = await newServiceTeam(account)
    const stack = team.newStack()
    await team.deploy(stack)

    await team.asMaster('CREATE SCHEMA shop')
    await team.asMaster(`GRANT USAGE, CREATE ON SCHEMA shop TO ${team.app.role}`)
    await team.query(`CREATE FUNCTION shop.one() RETURNS integer LANGUAGE sql AS 'SELECT 1'`, team.serviceOf(stack))
    await team.asMaster(`REVOKE CREATE ON SCHEMA shop FROM ${team.app.role}`)

    expect(await team.deploy(stack, { id: 'Stock' })).toBeUndefined()
    expect(await team.isNew(stack, 'first')).toBe(true)
    await stack.deploy({})

    expect(await team.logins()).toEqual([])
    expect(await team.asMaster('SELECT shop.one() AS one')).toEqual([{ one: 1 }])
  },
)

test('installServiceUser can run concurrently in multiple databases on a cluster', async () => {
  const team = await newServiceTeam(account)
  const databases = [team.app.database, `${team.name}_second`, `${team.name}_third`]
  for (const name of databases.slice(1)) {
    await team.createDatabase(name)
  }
  const { endpoint, resourceArn } = account.local.description
  const target = {
    kind: 'data-api',
    clientOptions: sdkOptions(endpoint),
    resourceArn,
    secretArn: team.app.masterSecretArn,
  } as const
  // Call the setup directly because the functions' processes would start too far apart to race.
  const setUp = (database: string, role: string, index: number) =>
    usingDatabase({ ...target, database }, (opened) =>
      installServiceUser(
        {
          database: opened,
          schema: team.app.schema!,
          clock: systemClock,
          deadline: deadlineAfter(systemClock, 90_000),
        },
        {
          role,
          name: loginName(role, `${database}${index}`),
          password: generatePassword(),
          hasInbox: true,
          timeoutSeconds: 30,
        },
      ),
    )

  // The first round also races for the inboxes.
  for (const role of [`${team.name}_a`, `${team.name}_b`]) {
    await Promise.all([...databases, ...databases].map((database, index) => setUp(database, role, index)))
  }

  expect(await team.logins()).toHaveLength(12)
})
