import type { HeaderChange, OmissionReason } from '../../destinations/shared/cloud-event-headers.js'

const OMISSION_TEXTS: Readonly<Record<OmissionReason, string>> = {
  null: 'its value is null',
  credential: 'it might contain a credential',
  'invalid-character': 'it contains a character that CloudEvents forbids',
  'name-taken': 'other headers use its name',
}

/** Says what a CloudEvent does with a header, such as `"source" is sent as xsource`. */
export function describeHeaderChange(change: HeaderChange): string {
  const name = JSON.stringify(change.name)
  return 'sentAs' in change
    ? `${name} is sent as ${change.sentAs}`
    : `${name} is not sent because ${OMISSION_TEXTS[change.omitted]}`
}
