import { expect, test } from 'vitest'
import type { PlayedStack } from '../support/deployment/cloudformation-player.js'
import { type ShopApp, startShopAccount } from '../support/deployment/shop-account.js'

const account = await startShopAccount()
type Team = Awaited<ReturnType<typeof account.newTeam>>
type Ending = 'rollback' | 'success'

/** A change that a team makes to its app. Each is first rolled back after our resources, and then deployed to its end. */
interface Change {
  /** The app before the change. By default it has one outbox with the consumer's queue. */
  readonly from?: ShopApp
  readonly prepare?: (team: Team, stack: PlayedStack) => Promise<unknown>
  readonly to: ShopApp
  /** The change is deployed as another stack, beside the first or after it was destroyed. */
  readonly as?: 'second stack' | 'recreated stack'
  /** The deployment is refused with this reason, and succeeds once the app follows its advice. */
  readonly refused?: { readonly reason: RegExp; readonly advised: ShopApp }
  /** After these endings the events wait with an alarm, until the step that the manual or the deployment names. */
  readonly waits?: Partial<Record<Ending, (team: Team, stack: PlayedStack) => Promise<unknown>>>
  /** CloudFormation generates new values in the same secrets, which name no user until the migration has run. */
  readonly regeneratesSecrets?: true
}

/** Stands for the installation's first name, which differs for each test. */
const FIRST = '<first>'
const withName = (app: ShopApp, { installation }: Team): ShopApp =>
  JSON.parse(JSON.stringify(app).replaceAll(FIRST, installation)) as ShopApp

const deploying =
  (app: ShopApp) =>
  async (team: Team, stack: PlayedStack): Promise<void> => {
    const reason = await stack.deploy(team.templateOf(withName(app, team)))
    if (reason !== undefined) throw new Error(`The deployment failed: ${reason}`)
  }

const renamed =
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
    refused: { reason: renamed, advised: { id: 'Events', installation: FIRST } },
  },
  'the construct is moved after a rotation': {
    prepare: (_, stack) => account.rotateRelay(stack),
    to: { id: 'Events', installation: FIRST },
  },
  'the construct is removed and added again': { prepare: deploying({ id: null }), to: {} },
  "the stack's construct is renamed": {
    to: { stackId: 'Store' },
    refused: { reason: renamed, advised: { stackId: 'Store', installation: FIRST } },
    regeneratesSecrets: true,
  },
  'the installation is renamed in place': { to: takeover, regeneratesSecrets: true },
  'the stack is replaced by one with the same installation': {
    as: 'second stack',
    to: { stackId: 'Store', installation: FIRST },
  },
  'the stack is replaced by one that takes over': {
    as: 'second stack',
    to: takeover,
    waits: { rollback: deploying({ takeOverFrom: `${FIRST}_b`, source: FIRST }) },
  },
  'the stack is destroyed and deployed again': { as: 'recreated stack', to: {} },
  "the relay's secret is replaced": { to: { relaySecret: 'replaced' } },
  "the master's secret is replaced": { to: { masterSecret: 'replaced' } },
  'the cluster is replaced by a restored one': { to: { cluster: 'restored' } },
  'the cluster is replaced by an empty one': {
    to: { cluster: 'empty' },
    refused: { reason: /there is no outbox .* Restore or copy the database first/, advised: { cluster: 'restored' } },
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
  },
  'a stack with a bus is destroyed and deployed again': { ...replacedBus, as: 'recreated stack' },
  'a destination is removed and added again': {
    to: { destination: 'audit', target: 'another queue', routes: [{ eventType: 'Audit*', to: 'audit' }] },
    waits: {
      success: async (team, stack) => {
        await deploying({})(team, stack)
        await account.outbox('reroute', '--destination', '', '--reason', 'the destination is back')
      },
    },
  },
  'a second stage is added': {
    as: 'second stack',
    to: { schema: 'staging' },
    refused: {
      reason:
        /database user "t\d+shop_outbox_relay" belongs to the outbox ".*outbox" .* set installation to a name that no other/,
      advised: { schema: 'staging', installation: `${FIRST}_b`, target: 'another queue' },
    },
  },
}

/** Writes events of two keys, and checks that the consumer gets all of them in order, under the first source. */
function backlogOf(team: Team) {
  const written: { key: string; position: number }[] = []
  const arrived: typeof written = []
  const runRelays = async () => {
    await Promise.all(team.stacks.map((stack) => stack.invoke('relay')))
    for (const { source, data } of await account.receive()) {
      expect(source).toBe(team.installation)
      arrived.push(data)
    }
  }
  const byKey = (events: typeof written) => events.toSorted((one, other) => one.key.localeCompare(other.key))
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
      // A monitor that fails sends no metric, which raises an alarm too.
      for (const { error, logs } of (await Promise.all(team.stacks.map((stack) => stack.invoke('monitor')))).flat())
        expect(error?.message ?? logs.join('\n')).toMatch(/must not deliver from it|"(Backlog|Unrouted)Age":(0\.0*)?[1-9]/)
    },
  }
}

test.each(Object.entries(changes))(
  'every event reaches its consumer in order when %s',
  { timeout: 300_000 },
  async (_, change) => {
    const team = await account.newTeam()
    const first = team.newStack()
    await deploying(change.from ?? {})(team, first)
    const backlog = backlogOf(team)
    await change.prepare?.(team, first)
    if (change.as === 'recreated stack') await first.deploy({})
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
      // Nothing is deployed, as the team has chosen, so the backlog is left to the next deployment.
      if (team.stacks.every((one) => one.environmentsOf('relay').length === 0)) continue
      const step = change.waits?.[ending]
      if (step !== undefined) {
        await backlog.expectAlarm()
        await step(team, first)
      }
      await backlog.expectDelivered()
    }

    const isBeforeMigration = (lockout: string) => change.regeneratesSecrets && /(Users\w+|Function)[0-9A-F]{8}$/.test(lockout)
    expect(team.lockouts.filter((lockout) => !isBeforeMigration(lockout))).toEqual([])
  },
)

test("a copy of another environment's database sends none of its events if the refusal is followed", async () => {
  const team = await account.newTeam()
  const production = team.newStack()
  await deploying({})(team, production)
  await production.deploy({})
  await backlogOf(team).write()

  const staging = { installation: `${FIRST}_b` }
  const reason = await team.newStack().deploy(team.templateOf(withName(staging, team)))
  const [, command = ''] = /It has 3 pending events\..* is a copy .* run outbox (discard .*) on the copy/.exec(reason!) ?? []
  expect(await account.outbox(...command.split(' '))).toMatchObject({ code: 0 })
  const stack = team.newStack()
  await deploying({ ...staging, takeOverFrom: FIRST })(team, stack)
  expect(stack.log).toContain('source is not set, so messages have the source')

  await account.write('a', 0)
  await stack.invoke('relay')
  expect(await account.receive()).toMatchObject([{ source: `${team.installation}_b`, data: { position: 0 } }])
})

test('a password that CloudFormation generates again for an aspect reaches the database, also in a rollback', async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await deploying({})(team, stack)
  const backlog = backlogOf(team)
  for (const ending of ['rollback', 'success'] as const) {
    await stack.deploy(team.templateOf({ relaySecret: 'regenerated' }), ending)
    await backlog.write()
    await backlog.expectDelivered()
  }
})

test('a failed login names the user, and a command that restores it', async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await deploying({})(team, stack)
  const username = `${team.installation}_relay`
  const SecretId = stack.environmentsOf('relay')[0]!['OUTBOX_SECRET_ARN']
  await account.secrets.putSecretValue({ SecretId, SecretString: JSON.stringify({ username, password: 'changed-by-hand' }) })

  const [{ error } = {}] = await stack.invoke('relay')
  expect(error?.message).toContain(`the relay function cannot log in as database user "${username}"`)
  expect(error?.message).not.toContain('changed-by-hand')
  expect(await account.outbox(...error!.message.split('aurora-outbox-relay ')[1]!.split(' '))).toMatchObject({ code: 0 })
  const backlog = backlogOf(team)
  await backlog.write()
  await backlog.expectDelivered()
})

test('users that two outboxes share already get a warning, and a rotation separates them', async () => {
  const team = await account.newTeam()
  const stack = team.newStack()
  await deploying({})(team, stack)
  const { installation } = team
  const secret = `relay=${stack.environmentsOf('relay')[0]!['OUTBOX_SECRET_ARN']}`
  const migrateOther = (...more: string[]) =>
    account.outbox('migrate', '--schema', 'other', '--installation', installation, '--user-secret', secret, ...more)
  expect((await migrateOther()).err).toContain(`database user "${installation}_relay" belongs to the outbox`)
  expect(await migrateOther('--take-over-from', installation)).toMatchObject({ code: 0 })

  const warningsOfMigration = async () => (await stack.invoke('migrate'))[0]!.logs.filter((line) => line.includes('"WARN"'))
  expect(await warningsOfMigration()).toEqual([expect.stringMatching(/_relay\\" also belongs to the outbox \S*other/)])
  expect(await account.rotateRelay(stack)).toMatch(/^t\d+shop_outbox_relay_[0-9a-f]{6}$/)
  expect(await warningsOfMigration()).toEqual([])
})
