// Procedures that pause, move or remove destinations and routes.
import { DECLARATION_STEP } from '../event-types.js'
import { nothing, replacing, type Row } from '../row.js'

export const destinationRows: readonly Row[] = [
  {
    title: 'a destination is paused for maintenance',
    section: 'operate/cli-tasks.md#Pause a destination',
    cause: () => ({ values: { '<name>': 'orders' } }),
  },
  {
    title: 'a failing destination recovers while one of its two routes is being moved',
    section: 'operate/change-destinations.md#Reroute',
    async cause(shop) {
      shop.targets.answers['billing'] = () => 503
      const [first] = await shop.writeBacklog({ type: 'InvoiceRequested', destination: 'billing' })
      return {
        values: { '<type>': ['InvoiceCancelled', 'InvoiceRequested'] },
        prose: [
          [/Change the route, and/, () => shop.deploy({}, { 'Invoice*': ['invoices', 'archive'] })],
          [
            /for each event type/,
            async () => {
              delete shop.targets.answers['billing']
              await shop.run('outbox retry --destination billing --reason "it is back"')
            },
          ],
        ],
        intended: ({ type, n, isScheduled, consumers }) =>
          type.startsWith('Invoice') && (n >= first!.n || isScheduled)
            ? replacing(consumers, 'billing', 'invoices')
            : consumers,
      }
    },
  },
  {
    title: 'a route changes while an open transaction still sees the old route',
    section: 'operate/change-destinations.md#Reroute',
    cause(shop) {
      let sent = new Set<number>()
      const changeRoute = async () => {
        const commit = await shop.database.beginWithSnapshot()
        await shop.deploy({}, { 'Invoice*': ['invoices', 'archive'] })
        sent = new Set(shop.consumer('billing').effects.map(({ data }) => data.n))

        await shop.write({ type: 'InvoiceRequested', key: 'order-3' })
        const { insert } = shop
        shop.insert = (events) => shop.insertInto('outbox.events', 'event_type', events, commit)
        await shop.write({ type: 'InvoiceCancelled', key: 'order-3' })
        shop.insert = insert
      }
      return {
        values: { '<type>': ['InvoiceCancelled', 'InvoiceRequested'] },
        prose: [[/Change the route, and/, changeRoute]],
        intended: ({ type, n, consumers }) =>
          type.startsWith('Invoice') && !sent.has(n) ? replacing(consumers, 'billing', 'invoices') : consumers,
      }
    },
  },
  {
    title: "a service has misspelled a destination's name",
    section: 'operate/runbook.md#A destination is not configured',
    async cause(shop) {
      await shop.writeBacklog({ type: 'OrderPlaced', destination: 'ordres' })
      return {
        values: { '<name>': 'ordres', '<destination>': 'orders' },
        intended: ({ destination, consumers }) => (destination === 'ordres' ? ['orders'] : consumers),
        reorderedAt: ['orders'],
      }
    },
  },
  {
    title: 'the correct destination is paused before a misspelling is fixed',
    section: 'operate/runbook.md#A destination is not configured',
    async cause(shop) {
      await shop.write({ type: 'OrderPlaced', key: 'misspelled', destination: 'ordres' })
      const fixService = () => shop.write({ type: 'OrderPaid', key: 'misspelled', destination: 'orders' })

      return {
        values: { '<name>': 'ordres', '<destination>': 'orders' },
        prose: [
          [/pause the correct destination/, () => shop.run('outbox pause --destination orders --reason misspelled')],
          [/fix the services/, fixService],
        ],
        afterwards: () => shop.run('outbox resume --destination orders --reason rerouted'),
        intended: ({ destination, consumers }) => (destination === 'ordres' ? ['orders'] : consumers),
      }
    },
  },
  {
    title: 'a consumer is removed',
    section: 'operate/change-destinations.md#Remove a consumer',
    cause: (shop) => ({
      prose: [
        DECLARATION_STEP,
        [/Remove the consumer from the routes/, () => shop.replaceInRoutes('orders', [])],
        [/Wait until/, ({ text }) => text.includes('scheduled') && shop.passADay()],
        [/Remove the destination/, () => shop.deploy({ orders: undefined })],
        [/delete its function/, () => (shop.consumer('orders').isRunning = false)],
      ],
    }),
  },
  {
    title: 'the consumers move to another bus',
    section: 'guide/custom-event-bus.md#Move from a classic bus',
    cause(shop) {
      const addBus = async () => {
        await shop.deploy({ next: await shop.targets.bus('next') })
        await shop.replaceInRoutes('bus', ['bus', 'next'])
      }
      const removeBus = async () => {
        await shop.replaceInRoutes('bus', [])
        await shop.passADay()
        await shop.deploy({ bus: undefined })
      }
      return {
        values: { '<old>': 'bus', '<new>': 'next' },
        prose: [
          [/Add the new bus/, addBus],
          [/a rule and a subscriber/, () => shop.targets.addRule('stock', 'next')],
          [/its rule is gone/, () => shop.targets.disableRule('stock', 'bus')],
          [/remove the old destination/i, removeBus],
        ],
      }
    },
  },
  {
    title: 'an archive destination is added',
    section: 'guide/personal-data.md#Keep an archive before cleanup',
    cause(shop) {
      let isOwed = (_n: number, _destination?: string) => false
      return {
        prose: [
          [
            /Add a destination/,
            async ({ text }) => {
              const first = shop.committed.length
              isOwed = (n, destination) =>
                n >= first && (destination === undefined || !text.includes('specifies its `destination`'))
              await shop.deploy({ s3: await shop.targets.fifoQueue('s3') })
              await shop.replaceInRoutes('archive', ['archive', 's3'])
            },
          ],
        ],
        intended: ({ n, destination, consumers }) => (isOwed(n, destination) ? [...consumers, 's3'] : consumers),
      }
    },
  },
  {
    title: 'the outbox is removed while a consumer still has a backlog',
    section: ['1. Stop writing and wait for the backlog', '2. Stop the relay', '3. Drop the schema and its roles'].map(
      (heading) => `operate/remove.md#${heading}`,
    ),
    // test/db/queue/removal.test.ts runs the SQL of each engine.
    only: /^outbox/,
    cause(shop) {
      shop.consumer('stock').isRunning = false
      const waitForBacklog = async () => {
        await shop.endColleaguesPause()
        await shop.passADay()
      }
      return {
        prose: [
          [/Deploy every service without/, () => (shop.isWriting = false)],
          [/wait until `outbox status`/, waitForBacklog],
          // test/infra/removal.test.ts checks these changes to the stack.
          [/Move your alarms/, nothing],
          // This shop has no consumer from addConsumer.
          [/Wait until the queues/, nothing],
          [/Delete the `OutboxRelay` construct/, nothing],
          [/Run `cdk diff`/, () => (shop.isRelayRunning = false)],
          [/wait until its consumers/, () => (shop.consumer('stock').isRunning = true)],
          [/DROP SCHEMA/, () => shop.database.empty()],
        ],
      }
    },
  },
]
