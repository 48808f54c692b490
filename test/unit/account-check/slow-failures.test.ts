import { afterEach, describe, expect, it, vi } from 'vitest'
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
