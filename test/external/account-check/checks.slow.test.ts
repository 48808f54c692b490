import { describe, it } from 'vitest'
import { ACCOUNT } from '../../../src/local/protocol/service-call.js'
import { PLANT_DIFFERENCE_SQL } from '../../rigs/account-check/planted-fact.js'
import { parseOutcomes, setUpAccount } from './set-up.js'

const outcomesOnMiniStack = {
  Deployment: 'Passed',
  Delivery: 'Passed',
  Service: 'Passed',
  Consumer: 'Passed',
  Alarm: 'Passed',
  'Data API': 'Passed',
  Rotation: 'Passed',
  'Lone failure': 'Passed',
  Ordering: 'Passed',
  Rollback: 'Passed',
  Payloads: 'Passed',
  'Slow failures': 'Passed',
  Repair: 'Passed',
  Maintenance: 'Passed',
  Timings: 'Passed',
  Deletion: 'Passed',
}

// Faults share runs because a silent alarm or a missing dead letter takes 15 minutes to detect.
describe.concurrent('the account check on MiniStack', { timeout: 2_700_000 }, () => {
  it('exits with 0, lists the known differences and leaves nothing behind', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)

    const command = account.start()
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual(outcomesOnMiniStack)
    const differences = /^## Differences[^]*?^## /m.exec(report)?.[0]
    // A busy machine can add differences about delays and batches.
    expect(differences?.match(/^ +[\w-]+ \([\w-]+\): /gm)).toHaveLength(1)
    expect(differences).toContain('json-hint-unreadable')
    expect(differences).toMatch(/Expected: 1\.10\n +Seen: 1\.1\n/)
    // Unlike SNS, MiniStack's filters accept a quote.
    expect(differences).toMatch(/Expected: SNS drops the event\n +Seen: the event arrived\n/)
    expect(report).toContain('nothing was stored, and the transaction threw')
    expect(report).toContain("The age metric doesn't count a lone failing FIFO message")
    expect(report).toContain('1 dead letter moved to the queue of "direct"')
    expect(report).toMatch(/^- Emulated: .*forced/m)
    for (const alarm of ['BacklogAge', 'ConsumerdirectfifoDeadLetters', 'ConsumerdirectfifoConsumerLag']) {
      expect(report).toMatch(new RegExp(`${alarm}Alarm\\S+ changed to ALARM: Forced by the test`))
    }
    expect(report.match(/: median -?\d+ ms \(manual: \d+ ms\)/g)).toHaveLength(8)
    expect(report).not.toContain(ACCOUNT)
    expect(exitCode).toBe(0)
    expect(command.output()).toMatch(/Please attach this report[^]*json-hint-unreadable[^]*Seen: 1\.1\n/)
    expect(command.output()).toContain('The stack is gone.')
    await expectUnchanged()
  })

  it('exits with 1 if the alarms stay silent', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)

    const command = account.start(['silent-alarms'])
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    const failures = { Alarm: 'Failed', 'Lone failure': 'Not measured', 'Slow failures': 'Failed' }
    expect(parseOutcomes(report), report).toEqual({ ...outcomesOnMiniStack, ...failures })
    expect(report).toContain('a notification: not within')
    expect(report).toMatch(/a notification from \S+DeadLettersAlarm\S+: not within/)
    expect(report).toMatch(/a notification from \S+ConsumerLagAlarm\S+: not within/)
    expect(report).toContain('"Missed events" alarm: not within')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  it('fails the rotation and rollback checks if their behavior is removed', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context, 'ignored')

    const command = account.start(['unrestored-routes'])
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual({
      ...outcomesOnMiniStack,
      Rotation: 'Failed',
      Rollback: 'Failed',
      // The routes stay swapped, so these events also reach the wrong queue.
      Payloads: 'Failed',
      Timings: 'Not measured',
    })
    expect(report).toContain('a secret for the second user: not within')
    expect(report).toContain('the event arrived in the destination queue instead of the bus queue')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  it('exits with 1 if the relay delivers nothing', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)

    const command = account.start(['disabled-schedules'])
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toMatchObject({
      Deployment: 'Passed',
      Delivery: 'Failed',
      Service: 'Not run',
      Payloads: 'Not run',
    })
    expect(report).toContain('the event in the destination queue: not within')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  it('exits with 1 for faulty consumers and for a differing fact that the product relies on', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)
    for (const sql of PLANT_DIFFERENCE_SQL) {
      await account.site.execute(sql)
    }

    const command = account.start(['applied-duplicates', 'unordered-queue', 'slow-retries', 'short-missed-after'])
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual({
      ...outcomesOnMiniStack,
      Consumer: 'Failed',
      'Data API': 'Failed',
      Ordering: 'Failed',
      'Slow failures': 'Failed',
      Repair: 'Not run',
      // The inbox has the wrong IDs, so `doctor` finds missed events.
      Maintenance: 'Failed',
    })
    expect(report).toContain('these events had multiple effects: batch-1-original')
    expect(report).toMatch(/retry 1 came after .* so it waited for the visibility timeout/)
    expect(report).toMatch(/the effects were direct-sequence-.*, direct-sequence-second\n/)
    expect(report).toMatch(/the effects were sequence-1-.*, sequence-1-second\n/)
    expect(report).toContain('these events overtook the failing one')
    expect(report).toContain('the dead letter: not within')
    expect(report).toMatch(/MissedEventsAlarmstandard\S+ changed to ALARM/)
    expect(report).toContain('Relied on by: src/store/postgres/migration.ts')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  // Only five tests run at once, so a short one comes last.
  it('exits with 0 if the run lasts longer than missedAfter', async (context) => {
    const { expect } = context
    const { account } = await setUpAccount(context)

    const command = account.start(['short-missed-after'])
    await account.supervise(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual(outcomesOnMiniStack)
    expect(report).toMatch(/MissedEventsAlarmdirect\S+ changed to OK: Forced by the test because MissedEvents is 0/)
    expect(exitCode).toBe(0)
  })
})
