import type { JSX } from 'preact'
import {
  buildErasurePreviewNotes,
  describeMatch,
  describeNoMatch,
  describePartialMatches,
} from '../../operations/format/erasure-text.js'
import { printable } from '../../platform/escape.js'
import type { MatchGroup } from '../../store/erasure/erasure.js'
import { type Calls, erasureLabels } from '../contract.js'
import { capitalizeFirst, formatGroupedNumber, showSpaces } from './shared/format.js'

type Preview = Calls['previewErasure']['answer']

/** Shows why the events match so that the user can spot false positives. */
export function Matches({ preview }: { readonly preview: Preview }): JSX.Element {
  if (preview.events === 0 && preview.partial.matches.length === 0) {
    return <p>{capitalizeFirst(describeNoMatch(preview.selector))}.</p>
  }
  return (
    <>
      {preview.matches.length > 0 && <MatchTable label="Matches" countTitle="Events" matches={preview.matches} />}
      {buildErasurePreviewNotes(preview, preview.selector).map((note) => (
        <p key={note}>{capitalizeFirst(note)}.</p>
      ))}
    </>
  )
}

interface PartialMatchChoiceProps {
  readonly preview: Preview
  readonly isBusy: boolean
  readonly choose: (choice: 'erase' | 'keep') => void
}

const choices = [
  ['keep', 'Keep them'],
  ['erase', 'Erase them too'],
] as const

/** Lists the partial matches, if there are any, and asks whether to erase them. */
export function PartialMatchChoice({ preview, isBusy, choose }: PartialMatchChoiceProps): JSX.Element | null {
  const { partial, selector } = preview
  if (partial.matches.length === 0) {
    return null
  }

  return (
    <fieldset disabled={isBusy}>
      <legend>{erasureLabels.partialMatches}</legend>
      <p>{capitalizeFirst(describePartialMatches(partial, selector))}.</p>
      <MatchTable label={erasureLabels.partialMatches} countTitle="Count" matches={partial.matches} />
      {choices.map(([choice, text]) => (
        <label key={choice} class="choice">
          <input
            type="radio"
            name="partialMatches"
            checked={selector.partialMatches === choice}
            onChange={() => choose(choice)}
          />
          {text}
        </label>
      ))}
      <p>Your choice also applies to events that are written during the erasure.</p>
    </fieldset>
  )
}

interface MatchTableProps {
  readonly label: string
  readonly countTitle: string
  readonly matches: readonly MatchGroup[]
}

function MatchTable({ label, countTitle, matches }: MatchTableProps): JSX.Element {
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          <th>Match</th>
          <th class="number">{countTitle}</th>
          <th>Example</th>
        </tr>
      </thead>
      <tbody>
        {matches.map((match) => (
          <tr key={match.example}>
            <th scope="row">{printable(showSpaces(describeMatch(match)))}</th>
            <td class="number" data-name={countTitle}>
              {formatGroupedNumber(match.events)}
            </td>
            <td data-name="Example">
              {printable(match.eventType ?? '')} <small class="id">{match.example}</small>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
