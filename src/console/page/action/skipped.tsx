import type { JSX } from 'preact'
import { describeAction } from '../../../operations/actions/catalog.js'
import type { Intent, Skipped } from '../../contract.js'
import { formatCountWithNoun } from '../shared/format.js'

/** Shows skipped events to explain why an action's count differs from the count on the card or list. */
export function SkippedEvents({ intent, held, skipped }: Skipped & { readonly intent: Intent }): JSX.Element {
  const rerouteNote = intent.action === 'reroute' ? ', or behind one in flight' : ''
  const advice = intent.action === 'send' ? '' : ' Repeat the action in a moment, or pause the destination first.'
  return (
    <>
      {held > 0 && (
        <p>
          <strong>Skipped: {formatCountWithNoun(held, 'event')}</strong> in flight{rerouteNote}.{advice}
        </p>
      )}
      {skipped > 0 && (
        <p>
          <strong>Skipped: {formatCountWithNoun(skipped, 'event')}.</strong> This action doesn’t apply to{' '}
          {describeAction(intent).except}.
        </p>
      )}
    </>
  )
}
