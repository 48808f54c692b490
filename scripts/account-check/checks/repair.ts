// Finds and repairs the dead letter from the slow failures, using only the CLI.
import assert from 'node:assert'
import { checkSingleEffects } from '../deployed-service.js'
import type { Check } from '../runner.js'
import { DIRECT_CONSUMER } from '../service/contract.js'
import { PERMANENT_LABEL } from '../slow-failures.js'
import type { Context } from './context.js'

interface ConsumerOutcome {
  readonly name: string
  readonly state: string
  readonly errorCode: string | null
}

export function buildRepairCheck({ outbox, service, slowFailures }: Context): Check {
  async function readOutcome(): Promise<ConsumerOutcome | undefined> {
    const output = await outbox.runCli('list', '--id', slowFailures.permanentEventId, '--json')
    const json = output.split('\n').find((line) => line.startsWith('{')) ?? output
    const { events } = JSON.parse(json) as { readonly events: readonly { readonly consumers: ConsumerOutcome[] }[] }
    return events.flatMap(({ consumers }) => consumers).find(({ name }) => name === DIRECT_CONSUMER)
  }

  async function findFailure(): Promise<string> {
    const outcome = await readOutcome()
    const seen = `the consumer's entry is ${JSON.stringify(outcome)}`
    assert(outcome?.state === 'gave-up' && outcome.errorCode?.includes('NonRetryable') === true, seen)
    return seen
  }

  async function retry(): Promise<string> {
    await service.releaseBlockedEvents()
    const output = await outbox.runCli('retry', '--consumer', DIRECT_CONSUMER, '--reason', 'account check')

    checkSingleEffects(await service.waitForEffects(PERMANENT_LABEL, [PERMANENT_LABEL]))
    const outcome = await readOutcome()
    assert(outcome?.state === 'handled', `the event had an effect, but its entry is ${JSON.stringify(outcome)}`)
    return output
  }

  return {
    name: 'Repair',
    minutes: 1,
    probes: [
      {
        expected: '`outbox list` shows that the consumer gave up on the dead letter, and why',
        requires: 'a dead letter',
        run: findFailure,
      },
      {
        expected: 'after `outbox retry --consumer`, the dead letter has one effect and shows as handled',
        requires: 'a dead letter',
        run: retry,
      },
    ],
  }
}
