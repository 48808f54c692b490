import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { HeaderChange } from '../../destinations/shared/cloud-event-headers.js'
import { describeHeaderChange } from '../../operations/format/header-text.js'
import { printableJson } from '../../platform/escape.js'
import { indentJson } from '../../platform/indent-json.js'
import type { WrittenEvent } from '../../store/list/event-history.js'
import { call, getErrorMessage } from './shared/call.js'
import { CommandLine, ErrorBanner } from './shared/components.js'
import { formatGroupedNumber } from './shared/format.js'
import { useConnectionFlags } from './shared/outbox.js'

const maxBytes = 256 * 1024

interface Props {
  readonly event: WrittenEvent
  readonly headerChanges: readonly HeaderChange[]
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

/** Shows the payload on request. It may hold personal data, so each access is recorded in the audit log. */
export function Payload({ event: { id, headers, payloadBytes }, headerChanges }: Props): JSX.Element {
  const [payload, setPayload] = useState<string | null>(null)
  const [error, setError] = useState<string | null>(null)
  const [isBusy, setBusy] = useState(false)
  const connectionFlags = useConnectionFlags()

  const open = async () => {
    setBusy(true)
    try {
      setPayload(indentJson((await call('payload', { id, maxBytes })).answer.payload))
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
            Show payload{headers === null ? '' : ' and headers'}
          </button>
          <small>Your access is recorded in the audit log.</small>
        </p>
      ) : (
        <>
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
              <h3>Payload</h3>
            </>
          )}
          <pre tabIndex={0} aria-label="Payload">
            {isolateStrings(payload)}
          </pre>
        </>
      )}
    </section>
  )
}
