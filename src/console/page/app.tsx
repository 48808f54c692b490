import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { type ActionIntent, isPauseIntent } from '../../operations/actions/catalog.js'
import { Drawer } from './action/drawer.js'
import { PauseDrawer } from './action/pause-drawer.js'
import { AuditLogPage } from './audit-log-page.js'
import { useAddress, type Address } from './shared/address.js'
import { AuditedEventsPage } from './audited-events-page.js'
import { ConsumerPage } from './consumer/consumer-page.js'
import { DiscardDrawer } from './consumer/discard-drawer.js'
import { RetryDrawer } from './consumer/retry-drawer.js'
import { ErasePage } from './erase-page.js'
import { escapeRenderedText } from './escape-text.js'
import { EventPage } from './event-page.js'
import { EventsPage } from './events-page.js'
import { Header } from './header.js'
import { KeyPage } from './key-page.js'
import { buildHeadline } from './headline.js'
import { OverviewPage } from './overview-page.js'
import { type ConsumerIntent, OutboxContext, type Shown } from './shared/outbox.js'
import { useQuery, type QueryResult } from './shared/use-query.js'
import { usePollingState } from './shared/polling.js'
import { keepFocus, keepScrollPosition } from './shared/position.js'
import { formatCountWithNoun } from './shared/format.js'

function App() {
  const address = useAddress()
  const [planned, setPlanned] = useState<{ readonly intent: ActionIntent; readonly shown: Shown } | null>(null)
  const [consumerIntent, planForConsumer] = useState<ConsumerIntent | null>(null)
  const isOverview = address.page === ''
  // Poll frequently only on the overview. Other pages just use the outbox and destination names, which rarely change.
  const now = useQuery('now', request, isOverview ? 10 : null)
  const { answer = null, staleness } = now

  useEffect(() => {
    const outboxTitle = answer === null ? 'Outbox' : `Outbox ${answer.installation ?? answer.database}`
    document.title = isOverview ? `${buildHeadline(answer, staleness).text} · ${outboxTitle}` : outboxTitle
  })

  const plan = (intent: ActionIntent, shown: Shown = {}) => setPlanned({ intent, shown })
  const close = () => {
    setPlanned(null)
    planForConsumer(null)
  }

  return (
    <OutboxContext.Provider value={{ now: answer, plan, planForConsumer }}>
      <Header page={address.page} />
      <main id="page" tabIndex={-1}>
        {renderPage(address, now)}
      </main>
      <Footer />
      {planned !== null &&
        (isPauseIntent(planned.intent) ? (
          <PauseDrawer intent={planned.intent} close={close} />
        ) : (
          <Drawer intent={planned.intent} shown={planned.shown} close={close} />
        ))}
      {consumerIntent?.action === 'discard' && <DiscardDrawer filter={consumerIntent.filter} close={close} />}
      {consumerIntent?.action === 'retry' && <RetryDrawer consumer={consumerIntent.consumer} close={close} />}
    </OutboxContext.Provider>
  )
}

const request = {}

function Footer() {
  const { requests } = usePollingState()
  return <footer>{formatCountWithNoun(requests, 'request')} to the database since you opened this page</footer>
}

function renderPage({ page, query }: Address, now: QueryResult<'now'>) {
  if (page === '') {
    return <OverviewPage {...now} />
  }
  if (page === 'events') {
    return <EventsPage query={query} />
  }
  if (page === 'key') {
    return <KeyPage destination={query.get('destination') ?? ''} orderingKey={query.get('key') ?? ''} />
  }
  if (page === 'consumer') {
    return <ConsumerPage query={query} />
  }
  if (page === 'erase') {
    return <ErasePage />
  }
  if (page === 'acts') {
    return <AuditLogPage query={query} />
  }
  if (/^acts\/\d+(,\d+)*$/.test(page)) {
    return <AuditedEventsPage auditIds={page.slice('acts/'.length).split(',').map(Number)} query={query} />
  }
  if (page.startsWith('event/')) {
    return <EventPage key={page} id={page.slice('event/'.length)} />
  }

  return (
    <p>
      Page “{page}” was not found. <a href="#/">Go to the overview</a>
    </p>
  )
}

escapeRenderedText()
keepScrollPosition()
keepFocus()
render(<App />, document.body)
