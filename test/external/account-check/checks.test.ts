import { describe, it } from 'vitest'
import { ACCOUNT } from '../../../src/local/protocol/service-call.js'
import { PLANT_DIFFERENCE_SQL } from '../../rigs/account-check/planted-fact.js'
import { parseOutcomes, setUpAccount } from './set-up.js'

const outcomesOnMiniStack = {
  Deployment: 'Passed',
  Delivery: 'Passed',
  Alarm: 'Passed',
  'Data API': 'Passed',
  Rotation: 'Passed',
  Rollback: 'Passed',
  Payloads: 'Passed',
  Maintenance: 'Passed',
  Deletion: 'Passed',
}

describe.concurrent('the account check on MiniStack', () => {
  it('exits with 0, lists the two known differences and leaves nothing behind', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)

    const command = account.start()
    await account.superviseAlarm(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual(outcomesOnMiniStack)
    const differences = /^## Differences[^]*?^## /m.exec(report)?.[0]
    expect(differences?.match(/Expected: /g)).toHaveLength(2)
    expect(differences).toContain('json-hint-unreadable')
    expect(differences).toMatch(/Expected: 1\.10\n +Seen: 1\.1\n/)
    expect(report).not.toContain(ACCOUNT)
    expect(exitCode).toBe(0)
    expect(command.output()).toMatch(/Please attach this report[^]*json-hint-unreadable[^]*Seen: 1\.1\n/)
    expect(command.output()).toContain('The stack is gone.')
    await expectUnchanged()
  })

  // The three faults share a run because the alarm check waits for ten minutes.
  it('fails the alarm, rotation and rollback checks if their behavior is removed', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context, 'ignored')

    const command = account.start(['silent-alarms', 'unrestored-routes'])
    await account.superviseAlarm(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual({
      ...outcomesOnMiniStack,
      Alarm: 'Failed',
      Rotation: 'Failed',
      Rollback: 'Failed',
      // The routes stay swapped, so these events also reach the wrong queue.
      Payloads: 'Failed',
    })
    expect(report).toContain('a notification: not within')
    expect(report).toContain('a secret for the second user: not within')
    expect(report).toContain('the event arrived in the destination queue instead of the bus queue')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  it('exits with 1 if the relay delivers nothing', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)

    const command = account.start(['disabled-schedules'])
    await account.superviseAlarm(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toMatchObject({
      Deployment: 'Passed',
      Delivery: 'Failed',
      Payloads: 'Not run',
    })
    expect(report).toContain('the event in the destination queue: not within')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })

  it('exits with 1 if a fact that the product relies on differs', async (context) => {
    const { expect } = context
    const { account, expectUnchanged } = await setUpAccount(context)
    for (const sql of PLANT_DIFFERENCE_SQL) {
      await account.site.execute(sql)
    }

    const command = account.start()
    await account.superviseAlarm(command)
    const exitCode = await command.ended

    const report = await command.readReport()
    expect(parseOutcomes(report), report).toEqual({ ...outcomesOnMiniStack, 'Data API': 'Failed' })
    expect(report).toContain('Relied on by: src/store/postgres/migration.ts')
    expect(exitCode).toBe(1)
    await expectUnchanged()
  })
})
