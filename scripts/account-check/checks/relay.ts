// Checks the deployment, the relay and its maintenance, using events that plain SQL writes.
import assert from 'node:assert'
import { GetSecretValueCommand, RotateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { splitOutput } from '../../data-api/differences.js'
import { tail } from '../../support/failure.js'
import { mustSucceed } from '../../support/program.js'
import { checkExit, requestHandler } from '../deployed-outbox.js'
import { formatNotification, parseNotification } from '../notification.js'
import { FAILING_RESOURCE } from '../plan.js'
import type { Check, NoteDifference } from '../runner.js'
import { formatEvent, isMigrationEvent } from '../stack.js'
import type { Context } from './context.js'

/** The alarm needs three minutes above its one-minute threshold, and metrics from logs arrive late. */
const ALARM_SECONDS = 600
const ROTATION_SECONDS = 180
/** The Data API caches the previous secret for up to four minutes. */
const SECRET_CACHE_SECONDS = 420
/** The manual says that invocations can be 119 seconds apart. The rest allows for a cold start. */
const MAX_INTERVAL_SECONDS = 130
const LARGE_TEXT_BYTES = 990_000
const REPORTED_FAILURES = 5
/** Matches the warnings with which `outbox doctor` passes although it couldn't compare the schema's definitions. */
const INCOMPLETE_COMPARISON = /could not compare the schema's definitions|cannot read the code of all routines/

export function buildDeploymentCheck({ stack, programs, outbox }: Context): Check {
  async function deploy(): Promise<string> {
    const exit = await programs.deploy('working')

    // The rollback deletes the log groups, so the stack's events are the only record of a failure.
    const failures = (await stack.listEvents()).filter(({ ResourceStatus }) => ResourceStatus === 'CREATE_FAILED')
    assert(failures.length === 0, failures.slice(0, REPORTED_FAILURES).map(formatEvent).join('\n'))
    mustSucceed(exit)

    await outbox.loadOutputs(stack)
    return `PostgreSQL ${await outbox.query("SELECT current_setting('server_version')")} is running`
  }

  return {
    name: 'Deployment',
    minutes: 19,
    probes: [
      { expected: '`cdk deploy` creates the stack and migrates it', provides: 'a deployed stack', run: deploy },
      { expected: '`outbox verify` passes', requires: 'a deployed stack', run: () => outbox.runCli('verify') },
    ],
  }
}

export function buildDeliveryCheck({ outbox }: Context): Check {
  async function run(): Promise<string> {
    await outbox.receiveEvent('destination', await outbox.write('Small'))
    return 'the event arrived'
  }

  const expected = 'the scheduled relay delivers an event to the queue'
  return {
    name: 'Delivery',
    minutes: 2,
    probes: [{ expected, requires: 'a deployed stack', provides: 'a working relay', run }],
  }
}

/** Returns whether a notification says that the paused destination's alarm fired after `sinceMs`. */
function isNewBacklogAlarm(body: string, sinceMs: number): boolean {
  const { AlarmName, NewStateValue, StateChangeTime } = parseNotification(body)
  return (
    AlarmName.includes('BacklogAgeAlarmevents') && NewStateValue === 'ALARM' && Date.parse(StateChangeTime) > sinceMs
  )
}

export function buildAlarmCheck({ outbox }: Context): Check {
  async function run(): Promise<string> {
    const flags = ['--destination', 'events', '--reason', 'account check']
    try {
      await outbox.runCli('pause', ...flags)
      await outbox.write('Delayed')
      const writtenAtMs = outbox.getTimeMs()

      const notification = await outbox.poll('a notification', ALARM_SECONDS, () =>
        outbox.findMessage('alarm', (body) => isNewBacklogAlarm(body, writtenAtMs)),
      )
      return formatNotification(parseNotification(notification))
    } finally {
      await outbox.runCli('resume', ...flags)
    }
  }

  const expected = '"Backlog age" notifies the alarm topic when an event keeps waiting'
  return { name: 'Alarm', minutes: 6, probes: [{ expected, requires: 'a deployed stack', run }] }
}

export function buildDataApiCheck({ outbox }: Context): Check {
  async function run(noteDifference: NoteDifference): Promise<string> {
    const flags = ['--other-secret-arn', outbox.getOutput('RelaySecretArn')]
    const { code, output } = await outbox.runScript('--import', 'tsx', 'scripts/data-api/run.ts', ...flags)

    const { summary, otherDifferences } = splitOutput(output)
    for (const difference of otherDifferences) {
      noteDifference(difference)
    }
    return checkExit({ code, output: summary })
  }

  const expected = '`npm run data-api-check` confirms every fact that Outbox Relay relies on'
  return { name: 'Data API', minutes: 3, probes: [{ expected, requires: 'a deployed stack', run }] }
}

export function buildRotationCheck({ outbox }: Context): Check {
  const secrets = new SecretsManagerClient({ requestHandler })

  async function run(): Promise<string> {
    const SecretId = outbox.getOutput('RelaySecretArn')
    await secrets.send(new RotateSecretCommand({ SecretId }))
    const user = await outbox.poll('a secret for the second user', ROTATION_SECONDS, async () => {
      const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }))
      // Don't parse the secret, because a parser's error would quote the password.
      return /"username": ?"(\w+_2)"/.exec(SecretString)?.[1]
    })

    // The Data API keeps using the previous user for minutes, so a delivery alone wouldn't prove anything.
    await outbox.poll('a claim by the second user', SECRET_CACHE_SECONDS, () =>
      outbox.query(`SELECT usename::text FROM pg_stat_activity WHERE usename = '${user}' AND query LIKE '%claim(%'`),
    )
    await outbox.receiveEvent('destination', await outbox.write('Rotated'))
    return `${user} claimed, and the event arrived`
  }

  const expected = 'after its secret is rotated, the relay delivers as its second database user'
  return { name: 'Rotation', minutes: 6, probes: [{ expected, requires: 'a working relay', run }] }
}

export function buildRollbackCheck({ stack, programs, outbox }: Context): Check {
  async function checkStatus(expectedStatus: string): Promise<void> {
    const status = (await stack.describe())?.StackStatus
    assert(status === expectedStatus, `the stack is ${status} instead of ${expectedStatus}`)
  }

  async function run(): Promise<string> {
    // If the stack expired while a laptop was asleep, the deployment would create it again.
    await checkStatus('CREATE_COMPLETE')
    const { output } = await programs.deploy('failing')

    const events = await stack.listEvents()
    const failure = events.find(({ ResourceStatus }) => ResourceStatus?.endsWith('_FAILED'))
    assert(failure, `no resource failed the update\n${tail(output)}`)
    assert(failure.LogicalResourceId === FAILING_RESOURCE, `the update failed too early: ${formatEvent(failure)}`)
    const hasMigrated = events.some((event) => isMigrationEvent(event) && event.ResourceStatus === 'UPDATE_COMPLETE')
    assert(hasMigrated, "the update didn't run the migration, so the routes never changed")
    await checkStatus('UPDATE_ROLLBACK_COMPLETE')

    await outbox.receiveEvent('bus', await outbox.write('BusAfterRollback'))
    return 'the event arrived through the bus'
  }

  const expected = 'after an update swaps the routes and is rolled back, an event follows the previous route'
  return { name: 'Rollback', minutes: 4, probes: [{ expected, requires: 'a working relay', run }] }
}

export function buildPayloadCheck({ outbox }: Context): Check {
  async function sendNumber(text: string, noteDifference: NoteDifference): Promise<string> {
    const body = await outbox.receiveEvent('bus', await outbox.write('BusNumber', `'{"number": ${text}}'`))
    const received = /"number": ?([^\s,}]+)/.exec(body)?.[1]
    assert(received !== undefined, `the event arrived without the number: ${body}`)

    // We promise only the bytes that the relay sends, and the bus may rewrite them.
    if (received !== text) {
      noteDifference({ subject: 'A number in a payload passes through the bus.', expected: text, seen: received })
    }
    return `the number arrived as ${received}`
  }

  async function sendLargeText(): Promise<string> {
    const id = await outbox.write('Large', `'{"text": "' || repeat('x', ${LARGE_TEXT_BYTES}) || '"}'`)
    const body = await outbox.receiveEvent('destination', id)
    assert(body.includes(`"${'x'.repeat(LARGE_TEXT_BYTES)}"`), `the text changed in a ${body.length}-byte message`)
    return `the text arrived in a ${body.length}-byte message`
  }

  const requires = 'a working relay'
  return {
    name: 'Payloads',
    minutes: 1,
    probes: [
      { expected: '1.10 arrives through the bus', requires, run: (note) => sendNumber('1.10', note) },
      { expected: '2^53 + 1 arrives through the bus', requires, run: (note) => sendNumber('9007199254740993', note) },
      { expected: 'a 990 kB payload reaches the queue unchanged', requires, run: sendLargeText },
    ],
  }
}

export function buildMaintenanceCheck({ outbox }: Context): Check {
  async function runDoctor(): Promise<string> {
    const output = await outbox.runCli('doctor')
    // The CLI may wrap its lines.
    const isIncomplete = INCOMPLETE_COMPARISON.test(output.replaceAll(/\s+/g, ' '))
    assert(!isIncomplete, `the schema's definitions weren't compared\n${output}`)
    return output
  }

  async function measureIntervals(): Promise<string> {
    const longestSeconds = await outbox.query(`
      SELECT ceil(max(seconds))::text
      FROM (
        SELECT extract(epoch FROM lead(started_at, 1, now()) OVER (ORDER BY started_at) - started_at) AS seconds
        FROM outbox.passes
        WHERE kind = 'relay'
      ) AS intervals`)
    assert(longestSeconds !== undefined, 'the relay never ran')

    const seen = `the longest interval was ${longestSeconds} s`
    assert(Number(longestSeconds) <= MAX_INTERVAL_SECONDS, seen)
    return seen
  }

  const requires = 'a deployed stack'
  return {
    name: 'Maintenance',
    minutes: 1,
    probes: [
      { expected: 'the cleanup function succeeds', requires, run: () => outbox.invoke('CleanupFunctionName', {}) },
      { expected: "`outbox doctor` passes and compares the schema's definitions", requires, run: runDoctor },
      { expected: `the relay starts at least every ${MAX_INTERVAL_SECONDS} s`, requires, run: measureIntervals },
    ],
  }
}
