import {
  DescribeSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  RotateSecretCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest'
import { SecretVersions } from '../../src/local/secrets/version-stages.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

const pollOptions = { timeout: 60_000, interval: 100 }

const { stack, clients, lines, connect } = await startTestStack({ relays: 1, config: { relay: longTimeouts } })
const database = await connect()
const secrets = new SecretsManagerClient(sdkOptions(stack.description.endpoint))
afterEach(() => void vi.restoreAllMocks())
afterAll(() => secrets.destroy())

describe("rotating a database user's secret while the relay runs", () => {
  const getCredentials = async (SecretId: string) => {
    const { SecretString } = await secrets.send(new GetSecretValueCommand({ SecretId }))
    return JSON.parse(SecretString!) as { readonly username: string; readonly password: string }
  }

  /** Makes every secret version appear ten minutes older. */
  const backdateSecretVersions = () => {
    // oxlint-disable-next-line typescript/unbound-method -- called with its own `this`
    const find = SecretVersions.prototype.find
    vi.spyOn(SecretVersions.prototype, 'find').mockImplementation(function (this: SecretVersions, by) {
      const version = find.call(this, by)
      return { ...version, createdMs: version.createdMs - 600_000 }
    })
  }

  /** Rotates a secret and waits until the new version is current. */
  const rotate = async (SecretId: string) => {
    const { VersionId } = await secrets.send(new RotateSecretCommand({ SecretId }))
    await expect
      .poll(
        async () => (await secrets.send(new DescribeSecretCommand({ SecretId }))).VersionIdsToStages?.[VersionId!],
        pollOptions,
      )
      .toContain('AWSCURRENT')
  }

  const findLogLines = (logId: string) => lines.filter((line) => line.includes(`"logId":"${logId}"`))

  /** Returns the relay users that the Data API has connected as. */
  const listConnectedUsers = async () => {
    const sql = "SELECT DISTINCT usename FROM pg_stat_activity WHERE usename LIKE 'local\\_relay%' ORDER BY 1"
    return (await database.query<{ usename: string }>(sql)).rows.map(({ usename }) => usename)
  }

  const getDeliveryTotals = async () => {
    const sql = 'SELECT count(*)::int AS events, coalesce(max(attempts), 0)::int AS attempts FROM outbox.receipts'
    return (await database.query<{ events: number; attempts: number }>(sql)).rows[0]!
  }

  it('every event is delivered on its first attempt while rotations alternate between two users', async () => {
    backdateSecretVersions()
    const first = await getCredentials('outbox/relay')
    expect(first.username).toBe('local_relay')

    let writtenCount = 0
    let isWriting = true
    const writer = (async () => {
      while (isWriting) {
        await clients.insert('Rotated', `{"n":${++writtenCount}}`, 'queue')
      }
    })()

    try {
      for (const turn of [1, 2, 3]) {
        await rotate('outbox/relay')
        const { username, password } = await getCredentials('outbox/relay')
        expect(username).toBe(turn % 2 === 1 ? 'local_relay_2' : 'local_relay')
        expect(password).not.toBe(first.password)
        await expect.poll(listConnectedUsers, pollOptions).toContain(username)

        const before = writtenCount
        await expect.poll(() => writtenCount, pollOptions).toBeGreaterThan(before + 5)
      }
    } finally {
      isWriting = false
      await writer
    }

    await expect.poll(getDeliveryTotals, pollOptions).toEqual({ events: writtenCount, attempts: 1 })
    expect(findLogLines('database-error')).toEqual([])
    await expect.poll(() => findLogLines('user-secret-rotated'), pollOptions).toHaveLength(12)
    expect(lines.join('\n')).not.toContain((await getCredentials('outbox/relay')).password)
  })

  it('a rotation is rejected within ten minutes of the previous rotation', async () => {
    await rotate('outbox/cleanup')
    const before = await getCredentials('outbox/cleanup')

    const { VersionId } = await secrets.send(new RotateSecretCommand({ SecretId: 'outbox/cleanup' }))

    const errorMessage = "the password for the cleanup's database user was rotated less than 10 minutes ago"
    await expect.poll(() => lines.filter((line) => line.includes(errorMessage)), pollOptions).not.toEqual([])
    expect(lines.join('\n')).toMatch(
      /secret:outbox\/cleanup-\w+ again in 10 min, or wait for Secrets Manager to retry automatically/,
    )

    const { VersionIdsToStages } = await secrets.send(new DescribeSecretCommand({ SecretId: 'outbox/cleanup' }))
    expect(VersionIdsToStages?.[VersionId!]).toEqual(['AWSPENDING'])
    expect(await getCredentials('outbox/cleanup')).toEqual(before)
  })

  it('a standalone testSecret step succeeds without changing the credentials', async () => {
    const before = await getCredentials('outbox/canary')
    const pending = { SecretId: 'outbox/canary', SecretString: JSON.stringify(before), VersionStages: ['AWSPENDING'] }
    const { ARN, VersionId } = await secrets.send(new PutSecretValueCommand(pending))
    const step = { Step: 'testSecret', SecretId: ARN, ClientRequestToken: VersionId }

    expect(await stack.invoke('migrate', step)).toMatchObject({ error: null, result: { user: before.username } })
    expect(await getCredentials('outbox/canary')).toEqual(before)
  })

  it("a step waits for a pending version that isn't readable yet", async () => {
    const SecretId = 'outbox/canary'
    const { ARN, SecretString } = await secrets.send(new GetSecretValueCommand({ SecretId }))
    const ClientRequestToken = 'y'.repeat(32)

    const invoked = stack.invoke('migrate', { Step: 'testSecret', SecretId: ARN, ClientRequestToken })
    await expect.poll(() => findLogLines('migration-waiting'), pollOptions).toHaveLength(1)
    const pending = { SecretId, SecretString, ClientRequestToken, VersionStages: ['AWSPENDING'] }
    await secrets.send(new PutSecretValueCommand(pending))

    expect(await invoked).toMatchObject({ error: null, result: { role: 'canary' } })
  })

  it('the current credentials keep working after a failed rotation until its retry succeeds', async () => {
    const before = await getCredentials('outbox/monitor')
    stack.faults.set({
      rules: [
        {
          service: 'rds-data',
          operation: 'ExecuteStatement',
          match: 'CREATE ROLE',
          times: 1,
          fault: { kind: 'error', name: 'AccessDeniedException' },
        },
      ],
    })

    const { VersionId } = await secrets.send(new RotateSecretCommand({ SecretId: 'outbox/monitor' }))
    await expect.poll(() => lines.filter((line) => /the rotation of .*monitor/.test(line)).length, pollOptions).toBe(1)
    stack.faults.clear()

    expect(await getCredentials('outbox/monitor')).toEqual(before)
    expect((await stack.invoke('monitor')).error).toBeNull()

    await expect(rotate('outbox/monitor')).rejects.toThrow('That rotation will be reattempted')
    const getCurrentVersionId = async () =>
      (await secrets.send(new GetSecretValueCommand({ SecretId: 'outbox/monitor' }))).VersionId
    await expect.poll(getCurrentVersionId, pollOptions).toBe(VersionId)
    expect((await getCredentials('outbox/monitor')).username).toBe('local_monitor_2')
    expect((await stack.invoke('monitor')).error).toBeNull()
  })

  it('a password changed manually in the secret stops delivery until the next migration without losing events', async () => {
    const { username } = await getCredentials('outbox/relay')
    const { events } = await getDeliveryTotals()
    const SecretString = JSON.stringify({ username, password: 'chosen-by-hand' })
    await secrets.send(new PutSecretValueCommand({ SecretId: 'outbox/relay', SecretString }))

    const failedInvocation = await stack.invoke('relay')
    expect(failedInvocation.error?.message).toMatch(
      /password authentication failed for user "local_relay_2"|InvalidSecretException/,
    )

    // Wait for the relay to fail. Otherwise, a claim using the old password could lease an event and never settle it.
    await expect.poll(() => lines.some((line) => /^relay-1 invocation \S+ failed/.test(line)), pollOptions).toBe(true)
    for (const n of [1, 2, 3]) {
      await clients.insert('ByHand', `{"n":${n}}`, 'queue')
    }

    expect((await stack.invoke('migrate')).error).toBeNull()
    expect((await stack.invoke('relay')).error).toBeNull()
    await expect.poll(getDeliveryTotals, pollOptions).toEqual({ events: events + 3, attempts: 1 })
  })

  it("a rotation is rejected for a secret that does not belong to one of the outbox's functions", async () => {
    const step = { Step: 'setSecret', SecretId: stack.description.secretArn, ClientRequestToken: 'x'.repeat(32) }
    const { error } = await stack.invoke('migrate', step)

    expect(error?.message).toContain(
      `SecretId is "${stack.description.secretArn}", which is not one of this outbox's database user secrets; allowed:`,
    )
  })
})
