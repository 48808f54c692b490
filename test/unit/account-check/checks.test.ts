import { readFileSync } from 'node:fs'
import { RDSDataClient, type ExecuteStatementCommand } from '@aws-sdk/client-rds-data'
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { buildChecks } from '../../../scripts/account-check/checks/all.js'
import { DeployedOutbox } from '../../../scripts/account-check/deployed-outbox.js'
import { DELETION_MINUTES, ESTIMATED_MINUTES } from '../../../scripts/account-check/plan.js'
import { CheckRunner } from '../../../scripts/account-check/runner.js'
import type { ThrowawayStack } from '../../../scripts/account-check/stack.js'
import { formatOtherDifferences } from '../../../scripts/data-api/differences.js'

// oxlint-disable-next-line typescript/unbound-method
const { poll } = DeployedOutbox.prototype

// Shorten every wait from minutes to a second.
beforeEach(() => {
  vi.spyOn(DeployedOutbox.prototype, 'poll').mockImplementation(function (this: DeployedOutbox, description, _, read) {
    return poll.call(this, description, 1, read)
  })
})

afterEach(() => vi.restoreAllMocks())

const outputs = {
  ClusterArn: 'arn:cluster',
  MasterSecretArn: 'arn:master',
  RelaySecretArn: 'arn:relay',
  DestinationEventsArn: 'arn:destination',
  BusQueueArn: 'arn:bus',
  AlarmQueueArn: 'arn:alarm',
}

/** How the mocked account differs from one in which everything works. */
interface Behavior {
  /** Returns the message for an event's `INSERT`. */
  readonly deliver?: (sql: string) => string
  readonly onQuery?: () => void
  readonly onDelete?: () => void
  readonly notification?: object
  readonly scriptExit?: { code: number; output: string }
}

function mockClients({ deliver = (sql) => sql, onQuery, onDelete, notification }: Behavior) {
  const queues: Record<string, string[]> = { destination: [], bus: [], alarm: [] }
  if (notification !== undefined) {
    queues['alarm']!.push(JSON.stringify(notification))
  }

  vi.spyOn(RDSDataClient.prototype, 'send').mockImplementation((command) => {
    const { sql = '' } = (command as ExecuteStatementCommand).input
    if (sql.startsWith('INSERT')) {
      const message = sql.includes('repeat(') ? `${sql} "${'x'.repeat(990_000)}"` : deliver(sql)
      queues[sql.includes("'Bus") ? 'bus' : 'destination']!.push(message)
    } else if (sql.includes('pg_stat_activity')) {
      onQuery?.()
    }
    return { records: [[{ stringValue: 'text' }]] }
  })
  vi.spyOn(SQSClient.prototype, 'send').mockImplementation((command) => {
    if (command instanceof ReceiveMessageCommand) {
      return { Messages: queues[command.input.QueueUrl!]!.splice(0).map((Body) => ({ Body })) }
    }
    if (command instanceof DeleteMessageCommand) {
      return Promise.resolve().then(onDelete)
    }
    return { QueueUrl: (command.input as { QueueName?: string }).QueueName }
  })
  vi.spyOn(SecretsManagerClient.prototype, 'send').mockImplementation(() => ({
    SecretString: '{"username":"relay_2"}',
  }))
}

/** Runs one check after the two that provide its prerequisites. */
async function runCheck(name: string, behavior: Behavior) {
  mockClients(behavior)
  const Outputs = Object.entries(outputs).map(([OutputKey, OutputValue]) => ({ OutputKey, OutputValue }))
  const stack = { listEvents: () => [], describe: () => ({ Outputs }) } as unknown as ThrowawayStack
  const success = { code: 0, output: '' }
  const programs = {
    deploy: () => Promise.resolve(success),
    runNode: () => Promise.resolve(behavior.scriptExit ?? success),
  }
  const checks = buildChecks(stack, programs, new AbortController().signal)

  const runner = new CheckRunner(() => undefined)
  await runner.run(checks[0]!)
  await runner.run(checks[1]!)
  return runner.run(checks.find((check) => check.name === name)!)
}

function failWith503(): never {
  throw new Error('Service unavailable')
}

describe("the account check's polls", () => {
  it('survive a transient error', async () => {
    const onQuery = vi.fn().mockImplementationOnce(failWith503)

    const { outcome } = await runCheck('Rotation', { onQuery })

    expect(outcome).toBe('Passed')
    expect(onQuery).toHaveBeenCalledTimes(2)
  })

  it('report the last error if they time out', async () => {
    const { outcome, observations } = await runCheck('Rotation', { onQuery: failWith503 })

    expect(outcome).toBe('Failed')
    expect(observations[0]?.seen).toMatch(/a claim by the second user: not within .*Service unavailable/)
  })

  it("keep a received message if the deletion's response is lost", async () => {
    const { outcome } = await runCheck('Delivery', { onDelete: failWith503 })

    expect(outcome).toBe('Passed')
  })
})

describe('DeployedOutbox.findMessage', () => {
  it('finds a notification that arrived while it was looking for another', async () => {
    mockClients({ notification: { AlarmName: 'second' } })
    const outbox = new DeployedOutbox({} as never, new AbortController().signal)
    vi.spyOn(outbox, 'getOutput').mockReturnValue(outputs.AlarmQueueArn)

    expect(await outbox.findMessage('alarm', (body) => body.includes('first'))).toBeUndefined()
    expect(await outbox.findMessage('alarm', (body) => body.includes('second'))).toContain('second')
  })
})

describe('the alarm check', () => {
  const notification = {
    AlarmName: 'outbox-check-OutboxBacklogAgeAlarmevents1A2B3C4D-abcdef',
    NewStateValue: 'ALARM',
    StateChangeTime: '2999-01-01T00:00:00.000+0000',
  }

  it.each([
    ['Passed', 'is new and about the paused destination', {}],
    ['Failed', 'is older than the event', { StateChangeTime: '2020-01-01T00:00:00.000+0000' }],
    ['Failed', 'is about the other destination', { AlarmName: 'outbox-check-OutboxBacklogAgeAlarmbus1A2B3C4D-abcdef' }],
    ['Failed', 'reports a recovery', { NewStateValue: 'OK' }],
  ])('has the outcome "%s" if the notification %s', async (expectedOutcome, _, changes) => {
    const { outcome } = await runCheck('Alarm', { notification: { ...notification, ...changes } })

    expect(outcome).toBe(expectedOutcome)
  })
})

describe('the Data API check', () => {
  const difference = { subject: 'wording (inferred): A situation.', expected: '{"status":400}', seen: '200  {}' }

  it.each([
    [0, 'Passed'],
    [1, 'Failed'],
  ])('lists the other differences separately after exit code %i', async (code, expectedOutcome) => {
    const output = `the summary\n${formatOtherDifferences([difference])}\n`

    const { outcome, observations, differences } = await runCheck('Data API', { scriptExit: { code, output } })

    expect(outcome).toBe(expectedOutcome)
    expect(observations[0]?.seen).toMatch(/the summary$/)
    expect(differences).toEqual([difference])
  })
})

describe('the payload check', () => {
  it('passes with a difference if the bus rewrites a number', async () => {
    const { outcome, differences } = await runCheck('Payloads', { deliver: (sql) => sql.replace('1.10', '1.1') })

    expect(outcome).toBe('Passed')
    expect(differences).toMatchObject([{ expected: '1.10', seen: '1.1' }])
  })

  it('fails if the number is missing', async () => {
    const { outcome } = await runCheck('Payloads', { deliver: (sql) => sql.replace('"number"', '"other"') })

    expect(outcome).toBe('Failed')
  })
})

describe('the maintenance check', () => {
  const readSource = (file: string) => readFileSync(`src/${file}`, 'utf8')
  const failedComparison = /failure = `(could not [^(]+)/.exec(readSource('store/migrate/drift.ts'))?.[1]
  const unreadableCode = /UNREADABLE_DEFINITIONS =\s+'(.+)'/.exec(readSource('operations/diagnostics/schema.ts'))?.[1]

  it.each([
    ['Failed', "couldn't read the definitions", failedComparison],
    ['Failed', "couldn't read the routines", unreadableCode],
    ['Passed', 'has another warning', 'autovacuum is off'],
  ])('has the outcome "%s" for a doctor that exits with 0 but %s', async (expectedOutcome, _, warning) => {
    const scriptExit = { code: 0, output: `ok  schema  version 40. Warning: ${warning}` }

    const { observations } = await runCheck('Maintenance', { scriptExit })

    expect(observations.find(({ expected }) => expected.includes('doctor'))?.outcome).toBe(expectedOutcome)
  })
})

describe("the account check's estimate", () => {
  it('covers every check and the deletion, and matches the guide', () => {
    const checks = buildChecks({} as never, {} as never, new AbortController().signal)

    const totalMinutes = checks.reduce((sum, { minutes }) => sum + minutes, DELETION_MINUTES)

    expect(totalMinutes).toBeLessThanOrEqual(ESTIMATED_MINUTES)
    expect(readFileSync('docs/guide/account-check.md', 'utf8')).toContain(`takes about ${ESTIMATED_MINUTES} minutes`)
  })
})
