import type { JSX } from 'preact'
import { describeOutcome, errorCodeNotes, stateLabels } from '../../../operations/consumers/outcome-text.js'
import { type ConsumerOutcome, hasOpenFailure } from '../../../store/consumers/outcome.js'
import type { ConsumerStateName } from '../../../store/shared/engine-port.js'
import { consumerAddress } from '../shared/address.js'
import { capitalizeFirst } from '../shared/format.js'
import { useOutbox } from '../shared/outbox.js'

const tones: Readonly<Record<ConsumerStateName, string>> = {
  failing: 'failed',
  'gave-up': 'failed',
  unhandled: 'pending',
  handled: 'delivered',
  discarded: 'discarded',
}

/** Shows an event's state at a consumer. Any attempt and error follow it. */
export function Outcome({ outcome }: { readonly outcome: ConsumerOutcome }): JSX.Element {
  const label = stateLabels[outcome.state]
  const details = describeOutcome(outcome)
    .slice(label.length)
    .replace(/^[,:] /, '')
  return (
    <>
      {outcome.name} <span class={`state ${tones[outcome.state]}`}>{label}</span>{' '}
      {details !== '' && <small>{details}</small>}
    </>
  )
}

/** Shows an event's state at each consumer, with a Discard button unless the consumer is done with it. */
export function EventOutcomes({
  id,
  outcomes,
}: {
  readonly id: string
  readonly outcomes: readonly ConsumerOutcome[]
}): JSX.Element {
  const { planForConsumer } = useOutbox()
  return (
    <>
      {outcomes.map((outcome) => {
        const { name: consumer, state, errorCode } = outcome
        const note =
          errorCode !== null && Object.hasOwn(errorCodeNotes, errorCode) ? errorCodeNotes[errorCode] : undefined

        return (
          <div key={consumer} class="at">
            <h3>
              <Outcome outcome={outcome} />
            </h3>
            {note !== undefined && <p>{capitalizeFirst(note)}.</p>}
            {state !== 'handled' && state !== 'discarded' && (
              <p class="buttons">
                <button
                  type="button"
                  onClick={() => planForConsumer({ action: 'discard', filter: { consumer, ids: [id] } })}
                >
                  Discard for {consumer}…
                </button>
                {hasOpenFailure(outcome) && <a href={consumerAddress({ consumer })}>View this consumer's failures</a>}
              </p>
            )}
          </div>
        )
      })}
    </>
  )
}
