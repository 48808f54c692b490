// These headers cause warnings instead of errors because a service might publish them on purpose. Also, a caller whose
// headers are forwarded could otherwise make writes fail.
import { emitWarning } from '../../core/model/node-process.js'
import { processWide } from '../../core/model/process-wide.js'
import type { NewEventRow } from '../../store/shared/writing-port.js'
import { normalizeHeaderName } from './validate-event.js'

/** Matches whole names because a header such as `cookieConsent` is harmless. */
const CREDENTIAL_NAME = /^((proxy)?authorization|(set)?cookie|x?apikey|xauthtoken|xamzsecuritytoken)$/
/** A CloudEvent truncates header names to this length. */
const MAX_NAME_LENGTH = 20
const MAX_QUOTED_LENGTH = 64

/** Warns about headers that contain credentials or arrive under the same name. */
export function warnAboutHeaders(rows: readonly NewEventRow[]): void {
  for (const json of new Set(rows.map((row) => row.headers))) {
    if (json !== undefined) {
      warnAboutNames(JSON.parse(json) as Record<string, unknown> | null)
    }
  }
}

function warnAboutNames(headers: Record<string, unknown> | null): void {
  const firstByName = new Map<string, string>()

  for (const [rawName, value] of Object.entries(headers ?? {})) {
    // A name without letters or digits isn't published.
    if (!/[a-z\d]/i.test(rawName)) {
      continue
    }

    const name = normalizeHeaderName(rawName).slice(0, MAX_NAME_LENGTH)
    if (CREDENTIAL_NAME.test(name)) {
      warnOncePerType(
        'CredentialHeaderWarning',
        `The ${quoteName(rawName)} header is stored with the event and published`,
      )
    }

    const firstName = firstByName.get(name) ?? rawName
    firstByName.set(name, firstName)
    if (headers?.[firstName] !== value) {
      warnOncePerType(
        'HeaderCollisionWarning',
        `Headers ${quoteName(firstName)} and ${quoteName(rawName)} collide, so a CloudEvent keeps the first`,
      )
    }
  }
}

/** Callers choose the names of forwarded headers, so a name must not be able to forge or flood log lines. */
const quoteName = (name: string): string => `"${name.slice(0, MAX_QUOTED_LENGTH).replace(/[^\w .-]/g, '?')}"`

/** Doesn't warn once per name because callers choose the names of forwarded headers. */
function warnOncePerType(type: string, problem: string): void {
  const emittedTypes = processWide('header-warnings', () => new Set<string>())
  if (!emittedTypes.has(type)) {
    emittedTypes.add(type)
    emitWarning(`${problem}. Select the headers to publish by name`, type)
  }
}
