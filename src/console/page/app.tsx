import { render } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { type ActionIntent, isPauseIntent } from '../../operations/actions/catalog.js'
import { Drawer } from './action/drawer.js'
import { PauseDrawer } from './action/pause-drawer.js'
import { AuditLogPage } from './audit-log-page.js'
import { useAddress, type Address } from './shared/address.js'
import { AuditedEventsPage } from './audited-events-page.js'
import { ErasePage } from './erase-page.js'
import { escapeRenderedText } from './escape-text.js'
import { EventPage } from './event-page.js'
import { EventsPage } from './events-page.js'
import { Header } from './header.js'
import { KeyPage } from './key-page.js'
import { buildHeadline } from './headline.js'
import { OverviewPage } from './overview-page.js'
import { OutboxContext } from './shared/outbox.js'
import { useQuery, type QueryResult } from './shared/use-query.js'
import { usePollingState } from './shared/polling.js'
import { formatCountWithNoun } from './shared/format.js'

const DAY_SECONDS = 86_400

function App() {
  const address = useAddress()
  const [intent, plan] = useState<ActionIntent | null>(null)
  const isOverview = address.page === ''
  // Poll frequently only on the overview. Other pages just use the outbox and destination names, which rarely change.
  const now = useQuery('now', request, isOverview ? 10 : DAY_SECONDS)
  const { answer = null, error } = now

  useEffect(() => {
    const outboxTitle = answer === null ? 'Outbox' : `Outbox ${answer.installation ?? answer.database}`
    document.title = isOverview ? `${buildHeadline(answer, error).text} · ${outboxTitle}` : outboxTitle
  })

  // Scroll to the top on navigation.
  useEffect(() => scrollTo(0, 0), [address.page])

  // Close the drawer on navigation. Use a layout effect because a deferred effect could close a drawer opened on the
  // new page.
  useLayoutEffect(() => plan(null), [location.hash])

  return (
    <OutboxContext.Provider value={{ now: answer, plan }}>
      <Header page={address.page} />
      <main id="page">{renderPage(address, now)}</main>
      <Footer />
      {intent !== null &&
        (isPauseIntent(intent) ? (
          <PauseDrawer intent={intent} close={() => plan(null)} />
        ) : (
          <Drawer intent={intent} close={() => plan(null)} />
        ))}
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
  if (page === 'erase') {
    return <ErasePage />
  }
  if (page === 'acts') {
    return <AuditLogPage query={query} />
  }
  if (/^acts\/\d+$/.test(page)) {
    return <AuditedEventsPage auditId={Number(page.slice('acts/'.length))} />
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
render(<App />, document.body)
