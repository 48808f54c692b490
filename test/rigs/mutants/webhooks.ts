import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const WEBHOOK = 'test/unit/destinations/webhook.test.ts'

/** These mutants break the delivery rules of webhooks, and the pauses that a destination can ask for or rule out. */
export const mutantsOfWebhooks: readonly Mutant[] = [
  {
    name: 'deliver-on-a-redirect',
    breaks: 'a redirect counts as a delivery, and the event is lost',
    file: 'src/destinations/webhook/faults.ts',
    find: 'status < 300',
    replace: 'status < 400',
    killers: [{ file: WEBHOOK, test: 'classifies the status' }],
  },
  {
    name: 'take-odd-headers-for-an-outage',
    breaks: 'an event that the endpoint accepts with malformed headers is sent again without end',
    file: 'src/destinations/webhook/http-client.ts',
    find: 'reply ??= readRawReply(head)',
    replace: '',
    killers: [{ file: WEBHOOK, test: 'with a 2xx status and' }],
  },
  {
    name: 'reuse-connections-that-the-endpoint-drops',
    breaks: 'every second request fails at an endpoint that serves one request on each connection',
    file: 'src/destinations/webhook/http-client.ts',
    find: 'agent.maxFreeSockets = 0',
    replace: '',
    killers: [{ file: WEBHOOK, test: 'ends the reuse of connections' }],
  },
  {
    name: 'keep-probing-after-410',
    breaks: 'an endpoint that is gone gets a request every minute',
    file: 'src/destinations/webhook/connect.ts',
    find: 'isGone ? goneFault() : answer',
    replace: 'answer',
    killers: [{ file: WEBHOOK, test: 'with the status 410' }],
  },
  {
    name: 'pause-a-working-endpoint-for-410',
    breaks: 'a 410 for one event stops all others for an hour',
    file: 'src/destinations/webhook/connect.ts',
    find: 'systemClock.nowMs() - acceptedAtMs > RECENT_MS',
    replace: 'true',
    killers: [{ file: WEBHOOK, test: 'with the status 410' }],
  },
  {
    name: 'take-a-refused-tunnel-for-open',
    breaks: "the proxy's refusal is ignored",
    file: 'src/destinations/webhook/proxy.ts',
    find: 'statusCode >= 200 && statusCode < 300',
    replace: 'statusCode >= 200',
    killers: [{ file: 'test/unit/destinations/webhook-connection.test.ts', test: "for the tunnel is the proxy's" }],
  },
  {
    name: 'drop-unroutable-messages-by-default',
    breaks: 'an event for which RabbitMQ has no queue counts as delivered, although the destination did not opt in',
    file: 'src/destinations/rabbitmq/entry.ts',
    find: 'mandatory = true',
    replace: 'mandatory = false',
    killers: [{ file: 'test/unit/destinations/rabbitmq.test.ts', test: 'is mandatory unless' }],
  },
  {
    name: 'ignore-the-timeout-of-a-destination',
    breaks: 'a slow endpoint gets the same event for ever',
    file: 'src/destinations/publishers.ts',
    find: 'const { requestTimeoutMs = options.requestTimeoutMs, requestsInFlight, maxPerSecond } = destination',
    replace: 'const { requestsInFlight, maxPerSecond } = destination, { requestTimeoutMs } = options',
    killers: [{ file: 'test/unit/destinations/pace.test.ts', test: 'reports its pace to the relay' }],
  },
  {
    name: 'reuse-the-webhook-id-for-again',
    breaks: 'the receiver drops a replay that should take effect again',
    file: 'src/destinations/webhook/connect.ts',
    find: 'event.again ?',
    replace: 'false ?',
    killers: [{ file: WEBHOOK, test: 'keeps the webhook-id' }],
  },
  {
    name: 'end-retry-after-by-a-late-delivery',
    breaks: 'a request that was in flight ends the pause that the destination asked for',
    file: postgresFunction('update_circuit'),
    find: "= 'retry_after'",
    replace: "= 'never'",
    killers: [
      {
        file: 'test/db/queue/destinations.test.ts',
        test: 'no other settlement shortens the backoff that a destination requested',
      },
    ],
    mysql: { file: mysqlFunction('update_circuit'), find: "= 'retry_after'", replace: "= 'never'" },
  },
  {
    name: 'ignore-retry-after',
    breaks: 'the relay sends again before the time that the destination asked for',
    file: 'src/core/model/retry-policy.ts',
    find: '? answer.retryAfterMs :',
    replace: '? undefined :',
    killers: [{ file: WEBHOOK, test: 'backs off at the first Retry-After' }],
  },
]
