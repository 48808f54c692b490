import { areCountsLimited } from '../../core/model/backlog.js'
import { judgeConsumer } from '../../operations/consumers/condition.js'
import { atLeast } from '../../operations/format/text.js'
import type { Overview } from '../contract.js'
import { formatCountWithNoun, formatShortAge } from './shared/format.js'
import type { Staleness } from './shared/use-query.js'

export interface Headline {
  readonly tone: 'bad' | 'warn' | 'good' | 'unknown'
  readonly text: string
  readonly more: string
}

/** Summarizes the health of the outbox in one sentence. It reports health only if the checks are current. */
export function buildHeadline(now: Overview | null, staleness: Staleness | null): Headline {
  if (staleness === 'waiting') {
    return { tone: 'unknown', text: 'Waiting for the database', more: '' }
  }
  if (staleness === 'failed') {
    return { tone: 'unknown', text: 'The outbox could not be read', more: '' }
  }
  if (now === null) {
    return { tone: 'unknown', text: 'Loading…', more: 'A paused cluster can take up to a minute to resume.' }
  }

  const problems = now.checks.filter(({ ok }) => !ok)
  const transientCount = problems.filter(({ heals }) => heals === true).length
  const consumerProblems = now.consumers?.filter((summary) => judgeConsumer(summary, now.nowMs) !== 'ok') ?? []
  const manualCount = problems.length - transientCount + consumerProblems.length
  const heartbeat = describeHeartbeat(now)
  const transientNote = `${transientCount === 1 ? '1 problem will resolve' : `${transientCount} problems will resolve`} automatically`

  if (manualCount > 0) {
    return {
      tone: 'bad',
      text: manualCount === 1 ? '1 problem requires action' : `${manualCount} problems require action`,
      more: transientCount === 0 ? heartbeat : `${transientNote}. ${heartbeat}`,
    }
  }
  if (staleness === 'paused') {
    return { tone: 'unknown', text: 'This overview is out of date', more: '' }
  }
  if (transientCount > 0) {
    return { tone: 'warn', text: 'No action required', more: `${transientNote}. ${heartbeat}` }
  }
  if (now.checks.length === 0) {
    return { tone: 'unknown', text: 'Nothing was checked', more: heartbeat }
  }

  const due = now.destinations.reduce((sum, backlog) => sum + backlog.due, 0)
  const text = due === 0 ? 'No backlog in the outbox' : 'No overdue events in the outbox'
  // The overview doesn't read consumer queues, so make clear that a healthy status doesn't cover them.
  const more = `${heartbeat} Consumer queues and dead-letter queues are not checked here.`.trim()

  if (now.consumers === null) {
    return { tone: 'warn', text: `${text}, but its consumers could not be checked`, more }
  }

  const acknowledged = now.destinations.reduce((sum, backlog) => sum + backlog.acknowledged, 0)
  const countPrefix = atLeast({ isPartial: areCountsLimited(now.destinations) })
  return acknowledged === 0
    ? { tone: 'good', text, more }
    : {
        tone: 'warn',
        text: `${text}, except for ${countPrefix}${formatCountWithNoun(acknowledged, 'acknowledged event')}`,
        more,
      }
}

/** Describes when the last relay run finished. An unhealthy relay is shown as a problem card instead. */
function describeHeartbeat({ checks, lastPassAtMs, aheadMs }: Overview): string {
  if (!checks.some(({ name, ok }) => name === 'relay' && ok)) {
    return ''
  }
  if (lastPassAtMs === null) {
    return "The relay's first run is in progress."
  }
  return `Last relay run: ${formatShortAge((Date.now() + aheadMs - lastPassAtMs) / 1000)} ago.`
}
