import { afterEach, describe, expect, it, vi } from 'vitest'
import { buildLoneFailureCheck } from '../../../scripts/account-check/checks/lone-failure.js'
import { buildRepairCheck } from '../../../scripts/account-check/checks/repair.js'
import { buildSlowFailuresCheck } from '../../../scripts/account-check/checks/slow-failures.js'
import { DeployedOutbox } from '../../../scripts/account-check/deployed-outbox.js'
import { DeployedService } from '../../../scripts/account-check/deployed-service.js'

afterEach(() => vi.restoreAllMocks())

/** Returns an outbox whose polls give up after their first read. */
function createOutbox() {
  const outbox = new DeployedOutbox({} as never, new AbortController().signal)
  const poll = outbox.poll.bind(outbox)
  vi.spyOn(outbox, 'poll').mockImplementation((description, _, read) => poll(description, 0, read))
  return outbox
}

function runProbe(subject: string, context: object) {
  const { probes } = buildSlowFailuresCheck(context as never)
  return probes.find(({ expected }) => expected.includes(subject))!.run(() => undefined)
}

describe('the check that "Missed events" stays OK', () => {
  function runWith(...changes: (readonly [string, string])[]) {
    const outbox = createOutbox()
    const messages = changes.map(([consumer, NewStateValue]) => ({
      body: JSON.stringify({ AlarmName: `check-OutboxMissedEventsAlarm${consumer}1A2B3C4D-abc`, NewStateValue }),
      sentAtMs: 0,
    }))
    vi.spyOn(outbox, 'drainMessages').mockResolvedValue(messages)
    return runProbe('Missed events', { outbox, slowFailures: { remainingSeconds: 0 } })
  }

  it("passes if every consumer's alarm changed to OK", async () => {
    await expect(runWith(['direct', 'OK'], ['standard', 'OK'], ['fifo', 'OK'])).resolves.toContain('changed to OK')
  })

  it("fails if the direct consumer's alarm is silent", async () => {
    await expect(runWith(['standard', 'OK'], ['fifo', 'OK'])).rejects.toThrow('not within')
  })

  it('fails if an alarm fired and recovered', async () => {
    const probe = runWith(['direct', 'OK'], ['standard', 'OK'], ['fifo', 'ALARM'], ['fifo', 'OK'])

    await expect(probe).rejects.toThrow('changed to ALARM')
  })
})

describe("the check of the blocked key's events", () => {
  const labels = ['blocked-failing', 'blocked-waiting-1', 'blocked-waiting-2']

  function runWith(earlyEffects: string[], effects: string[]) {
    const service = {
      listEffects: () => earlyEffects,
      releaseBlockedEvents: () => undefined,
      waitForEffects: () => effects,
    }
    return runProbe('blocked key', { service })
  }

  it('passes if the events wait and are then applied in order', async () => {
    await expect(runWith([], labels)).resolves.toContain(labels.join(', '))
  })

  it('fails if an event overtook the failing one', async () => {
    await expect(runWith(['blocked-waiting-1'], labels)).rejects.toThrow('overtook the failing one: blocked-waiting-1')
  })

  it('fails if the events are applied in another order', async () => {
    await expect(runWith([], labels.toReversed())).rejects.toThrow('the effects were blocked-waiting-2')
  })
})

describe('the measurement of a lone failure', () => {
  function runWith(changes: (readonly [string, string])[], receiveCount = 9) {
    const outbox = createOutbox()
    const messages = changes.map(([AlarmName, NewStateValue], sentAtMs) => ({
      body: JSON.stringify({ AlarmName, NewStateValue }),
      sentAtMs,
    }))
    // A standard queue can return notifications in any order.
    vi.spyOn(outbox, 'drainMessages').mockResolvedValue(messages.toReversed())
    vi.spyOn(outbox, 'getOutput').mockReturnValue('lag')

    const service = { listDeliveries: () => [{ receiveCount }] }
    const { probes } = buildLoneFailureCheck({ outbox, service, slowFailures: { blockedSeconds: 600 } } as never)
    return probes[0]!.run(() => undefined)
  }

  it('reports that the metric counts it if the alarm is firing', async () => {
    const measurement = runWith([
      ['lag', 'OK'],
      ['lag', 'ALARM'],
      ['backlog', 'OK'],
    ])

    await expect(measurement).resolves.toContain('metric counts a lone failing FIFO message after 10 min')
  })

  it("reports that the metric doesn't count it if the alarm fired and recovered", async () => {
    await expect(
      runWith([
        ['lag', 'ALARM'],
        ['lag', 'OK'],
      ]),
    ).resolves.toContain("metric doesn't count")
  })

  it('has no result if no alarm has notified the topic', async () => {
    await expect(runWith([])).rejects.toThrow('no alarm has notified')
  })

  it("has no result if the message wasn't received often enough to be omitted", async () => {
    await expect(runWith([['lag', 'ALARM']], 2)).rejects.toThrow('received only 2 times')
  })
})

describe('the repair check', () => {
  function runWith(subject: string, state: string, effects = ['permanent']) {
    const consumers = [{ name: 'direct', state, errorCode: 'NonRetryable' }]
    const outbox = { runCli: () => JSON.stringify({ events: [{ consumers }] }) }
    const service = { releaseBlockedEvents: () => undefined, waitForEffects: () => effects }

    const { probes } = buildRepairCheck({ outbox, service, slowFailures: {} } as never)
    return probes.find(({ expected }) => expected.includes(subject))!.run(() => undefined)
  }

  it('fails if the dead letter shows as failing', async () => {
    await expect(runWith('outbox list', 'failing')).rejects.toThrow('"state":"failing"')
  })

  it('fails if the retried event has two effects', async () => {
    await expect(runWith('outbox retry', 'handled', ['permanent', 'permanent'])).rejects.toThrow('multiple effects')
  })

  it('fails if the retried event still shows as a failure', async () => {
    await expect(runWith('outbox retry', 'gave-up')).rejects.toThrow('the event had an effect, but')
  })
})

describe('DeployedService.waitForEffects', () => {
  it("reports the deliveries and the handler's errors if it times out", async () => {
    const outbox = createOutbox()
    const tables = { effects: [], deliveries: [{ label: 'idle', receiveCount: 1 }], failures: ['idle: Error: lost'] }
    vi.spyOn(outbox, 'query').mockImplementation((sql) => {
      const table = /FROM (\w+) WHERE/.exec(sql)?.[1] as keyof typeof tables
      return Promise.resolve(JSON.stringify(tables[table]))
    })

    const wait = new DeployedService(outbox).waitForEffects('idle', ['idle'])

    await expect(wait).rejects.toThrow(/not within .*\nRecorded deliveries: idle \(receive 1\)\nidle: Error: lost$/)
  })
})
