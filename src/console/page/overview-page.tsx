import { areCountsLimited, maxCountedEvents } from '../../core/model/backlog.js'
import { judgeConsumer } from '../../operations/consumers/condition.js'
import { CONSUMERS_UNREADABLE } from '../../operations/consumers/outcome-text.js'
import type { Overview } from '../contract.js'
import { ConsumerCard } from './consumer/card.js'
import { Destinations } from './destinations.js'
import { buildHeadline } from './headline.js'
import { Busiest, Totals } from './totals.js'
import { Loading, ErrorBanner } from './shared/components.js'
import { Problem } from './problem.js'
import type { QueryResult } from './shared/use-query.js'
import { capitalizeFirst, formatGroupedNumber } from './shared/format.js'

export function OverviewPage({ answer = null, error, staleness }: QueryResult<'now'>) {
  const { tone, text, more } = buildHeadline(answer, staleness)
  return (
    <>
      <div class={`headline ${tone}`}>
        <h1>{text}</h1>
        <p>{more}</p>
      </div>
      <ErrorBanner error={error} isStale={answer !== null} />
      {answer === null ? error === null && <Loading /> : <Sections now={answer} />}
    </>
  )
}

function Sections({ now }: { readonly now: Overview }) {
  // Problems that need an operator come first, sorted by the number of affected events.
  const problems = now.checks
    .filter(({ ok }) => !ok)
    .sort((a, b) => Number(a.heals === true) - Number(b.heals === true) || (b.events ?? 0) - (a.events ?? 0))
  const passedChecks = now.checks.filter(({ ok, name }) => ok && name !== 'relay')
  const healthyConsumers = now.consumers?.filter((summary) => judgeConsumer(summary, now.nowMs) === 'ok') ?? []
  const troubledConsumers = now.consumers?.filter((summary) => !healthyConsumers.includes(summary)) ?? []

  return (
    <>
      {problems.length + troubledConsumers.length > 0 && (
        <section aria-label="Problems" class="problems">
          {troubledConsumers.map((summary) => (
            <ConsumerCard key={summary.name} summary={summary} now={now} />
          ))}
          {problems.map((check, index) => (
            <Problem key={`${check.name} ${JSON.stringify(check.filter ?? index)}`} check={check} />
          ))}
        </section>
      )}
      <Totals now={now} />
      <Destinations now={now} />
      {areCountsLimited(now.destinations) && (
        <p class="none">
          Counting stops at {formatGroupedNumber(maxCountedEvents)} queued events, so the actual counts may be higher.
        </p>
      )}
      {now.traffic.estimated && (
        <p class="none">The rates and charts are estimates because there are too many events to count.</p>
      )}
      {now.consumers === null && <p class="error-banner">{capitalizeFirst(CONSUMERS_UNREADABLE)}.</p>}
      {healthyConsumers.length > 0 && (
        <section>
          <h2>{troubledConsumers.length === 0 ? 'Consumers' : 'Other consumers'}</h2>
          {healthyConsumers.map((summary) => (
            <ConsumerCard key={summary.name} summary={summary} now={now} />
          ))}
        </section>
      )}
      <Busiest busiest={now.traffic.busiest} />
      {passedChecks.length > 0 && (
        <section>
          <h2>Passed checks</h2>
          <dl class="fine">
            {passedChecks.map(({ name, text }) => (
              <div key={name}>
                <dt>{capitalizeFirst(name)}</dt>
                <dd>{text}</dd>
              </div>
            ))}
          </dl>
        </section>
      )}
    </>
  )
}
