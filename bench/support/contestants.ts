import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { resolveTuning } from '../../src/config/relay-tuning.js'
import { deadlineAfter, type Deadline } from '../../src/platform/deadline.js'
import type { Publisher } from '../../src/core/ports/index.js'
import { relayPass } from '../../src/core/relay/relay-pass.js'
import { openDatabase } from '../../src/db/open-database.js'
import type { DatabaseHandle } from '../../src/db/shared/handle.js'
import { systemClock, systemRandom } from '../../src/platform/system-clock.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import { DESTINATION } from '../../test/support/load/workload.js'
import { importReleased, type Outboxes, type Schema } from './outboxes.js'

const MAX_RUN_MS = 600_000

/** An empty queue, implemented by the relay or a peer library, with a consumer in this process. */
export interface Contestant {
  write(count: number): Promise<unknown>
  /** Delivers to a sink that reports the number of events. Returns a function that stops it. */
  start(onEvents: (count: number) => void): Promise<() => Promise<unknown>>
}

export type OpenContestant = (
  options: Outboxes & { readonly payload: object; readonly keys: number },
) => Promise<Contestant>

type Peers = Readonly<Record<'pgBoss' | 'graphileWorker' | 'pgTransactionalOutbox', OpenContestant>>

/** Installs the peers into their own package, and loads them. */
export async function loadPeers(): Promise<Peers> {
  const folder = new URL('../peers/', import.meta.url)
  const flags = [
    '--no-package-lock',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    '--engine-strict',
    '--prefer-offline',
  ]
  execFileSync('npm', ['install', ...flags], { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
  return (await import(new URL('peers.mjs', folder).href)) as Peers
}

interface RelayOptions {
  /** The default is a direct connection. */
  readonly open?: () => DatabaseHandle
  /** The default is a sink that accepts ten events per request and responds after `requestMs`. */
  readonly publisher?: Publisher
  readonly requestMs?: number
}

/**
 * Returns the events per second from the contestant's start until it has delivered `count`, or until `sampleMs` have
 * passed.
 */
export async function measureDrainRate(contestant: Contestant, count: number, sampleMs = Infinity): Promise<number> {
  let delivered = 0
  let finish: (rate: number) => void
  const finished = new Promise<number>((resolve) => (finish = resolve))

  const startMs = performance.now()
  const stop = await contestant.start((events) => {
    delivered += events
    const elapsedMs = performance.now() - startMs
    if (delivered >= count || elapsedMs > sampleMs) {
      finish((1000 * delivered) / elapsedMs)
    }
  })
  return finished.finally(stop)
}

/** Our relay with its default settings. */
export function createRelayContestant(
  schema: Schema,
  { open, publisher, requestMs = 0 }: RelayOptions = {},
): OpenContestant {
  return async ({ url, write, empty, keys }) => {
    const current = { relayPass, createOutboxStore }
    const code =
      schema === 'outbox'
        ? current
        : {
            ...(await importReleased<Pick<typeof current, 'relayPass'>>('src/core/relay/relay-pass.ts')),
            ...(await importReleased<Pick<typeof current, 'createOutboxStore'>>('src/store/relay/outbox-store.ts')),
          }

    await empty(schema)
    return {
      write: (count) => write(schema, count, keys),
      start(onEvents) {
        const database = open?.() ?? openDatabase({ kind: 'direct', url })
        const tuning = resolveTuning({})
        const policy = { maxAttempts: tuning.maxAttempts, baseMs: tuning.retryBaseMs, capMs: tuning.retryCapMs }

        let remainingMs = MAX_RUN_MS
        const deadline: Deadline = { remainingMs: () => remainingMs }
        const pass = code.relayPass({
          store: code.createOutboxStore(database, { schema }),
          settings: { ...tuning, profile: 'continuous', policy },
          publishers: new Map([[DESTINATION, publisher ?? createSink(requestMs, onEvents)]]),
          telemetry: { metric: () => undefined, log: () => undefined },
          clock: systemClock,
          random: systemRandom,
          relay: randomUUID(),
          deadline,
          hardDeadline: deadlineAfter(systemClock, MAX_RUN_MS),
        })

        return Promise.resolve(() => {
          remainingMs = 0
          return pass.finally(() => database.close())
        })
      },
    }
  }
}

function createSink(requestMs: number, onEvents: (count: number) => void): Publisher {
  return {
    limits: { maxEntries: 10, maxBytes: 1_048_576 },
    prepare: ({ id, payload, payloadBytes }) => ({
      ok: true,
      droppedHeaders: 0,
      message: { eventId: id, bytes: payloadBytes, entry: payload },
    }),
    publish: async (messages) => {
      if (requestMs > 0) {
        await pause(requestMs)
      }
      onEvents(messages.length)
      return { kind: 'answered', entries: messages.map(({ eventId }) => ({ kind: 'accepted', messageId: eventId })) }
    },
  }
}
