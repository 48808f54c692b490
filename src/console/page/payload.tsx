import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { HeaderChange } from '../../destinations/shared/cloud-event-headers.js'
import { describeHeaderChange } from '../../operations/format/header-text.js'
import { printableJson } from '../../platform/escape.js'
import { indentJson } from '../../platform/indent-json.js'
import type { ErrorMessage } from '../../store/consumers/error-messages.js'
import type { WrittenEvent } from '../../store/list/event-history.js'
import { call, getErrorMessage } from './shared/call.js'
import { CommandLine, ErrorBanner } from './shared/components.js'
import { formatGroupedNumber } from './shared/format.js'
import { useConnectionFlags } from './shared/outbox.js'

const maxBytes = 256 * 1024

interface Props {
  readonly event: WrittenEvent
  readonly headerChanges: readonly HeaderChange[]
  /** Whether a consumer is failing on the event or gave up. */
  readonly hasFailures: boolean
}

/** Keeps right-to-left text in a JSON string from reordering what follows it, such as the sign of a number. */
function isolateStrings(json: string): ComponentChildren {
  if (/^[\s -~]*$/.test(json)) {
    return json
  }
  return printableJson(json)
    .split(/("(?:[^"\\\n]|\\.)*")/)
    .map((part, index) => (index % 2 === 0 ? part : <bdi key={index}>{part}</bdi>))
}

/** Shows the payload and consumers' error messages on request. They may hold personal data, so each access is audited. */
export function Payload({ event: { id, headers, payloadBytes }, headerChanges, hasFailures }: Props): JSX.Element {
  const [payload, setPayload] = useState<string | null>(null)
  const [errorMessages, setErrorMessages] = useState<readonly ErrorMessage[]>([])
  const [error, setError] = useState<string | null>(null)
  const [isBusy, setBusy] = useState(false)
  const connectionFlags = useConnectionFlags()

  const contents = ['payload']
  if (headers !== null) {
    contents.push('headers')
  }
  if (hasFailures) {
    contents.push('error messages')
  }

  const open = async () => {
    setBusy(true)
    try {
      const { answer } = await call('payload', { id, maxBytes })
      setPayload(indentJson(answer.payload))
      setErrorMessages(answer.errorMessages)
      setError(null)
    } catch (failure) {
      setError(getErrorMessage(failure))
    }
    setBusy(false)
  }

  return (
    <section>
      <h2>{payload === null || headers === null ? 'Payload' : 'Headers and payload'}</h2>
      <ErrorBanner error={error} isStale={false} />
      {payload === null ? (
        <p class="buttons">
          <button type="button" disabled={isBusy} aria-busy={isBusy} onClick={() => void open()}>
            Show {new Intl.ListFormat('en').format(contents)}
          </button>
          <small>Your access is recorded in the audit log.</small>
        </p>
      ) : (
        <>
          {errorMessages.map(({ consumer, errorCode, message }, index) => (
            <div key={index} class="error-message">
              <h3>Error from {consumer}</h3>
              <pre tabIndex={0}>{`${errorCode}: ${message}`}</pre>
            </div>
          ))}
          {hasFailures && errorMessages.length === 0 && <p class="none">No error message was stored.</p>}
          {payloadBytes > maxBytes && (
            <>
              <p>
                Showing the first {formatGroupedNumber(maxBytes)} of {formatGroupedNumber(payloadBytes)} bytes. To save
                the full payload, run:
              </p>
              <CommandLine command={`outbox show ${id} --payload${connectionFlags} > event.txt`} />
            </>
          )}
          {headers !== null && (
            <>
              <h3>Headers</h3>
              <pre tabIndex={0} aria-label="Headers">
                {isolateStrings(indentJson(headers))}
              </pre>
              {headerChanges.map((change) => (
                <p key={change.name}>{describeHeaderChange(change)}.</p>
              ))}
            </>
          )}
          {(headers !== null || errorMessages.length > 0) && <h3>Payload</h3>}
          <pre tabIndex={0} aria-label="Payload">
            {isolateStrings(payload)}
          </pre>
        </>
      )}
    </section>
  )
}
