import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { listenLocally } from '../../../scripts/support/ports.js'
import { runCli } from '../../../src/cli/main.js'
import { fakeTerminal } from './fake-terminal.js'

/** A migrated outbox with one webhook destination, `hook`, and its configuration file. It does not depend on Vitest. */
export interface ProcessRig {
  readonly config: { readonly installation: string; readonly destinations: { readonly hook: { readonly url: string } } }
  readonly file: string
  /** The received payloads in arrival order. */
  readonly received: string[]
  /** Returns the HTTP status for a payload. */
  respond: (payload: string) => number | Promise<number>
  stop(): Promise<void>
}

/** With this tuning, no request or lease times out on a busy machine. */
export const longTimeouts = { leaseSeconds: 300, requestTimeoutMs: 30_000 }

export async function startProcessRig(databaseUrl: string, relay: object = longTimeouts): Promise<ProcessRig> {
  const server = createServer((request, response) => {
    let payload = ''
    request.setEncoding('utf8').on('data', (text: string) => (payload += text))
    request.on('end', async () => {
      rig.received.push(payload)
      response.writeHead(await rig.respond(payload)).end()
    })
  })
  server.keepAliveTimeout = 0
  const port = await listenLocally(server)

  const hook = { type: 'webhook', url: `http://127.0.0.1:${port}`, format: 'raw' }
  const config = { installation: 'shop', destinations: { hook }, relay, retentionDays: 0.001 }
  const folder = await mkdtemp(path.join(tmpdir(), 'outbox-process-'))
  const rig: ProcessRig = {
    config,
    file: path.join(folder, 'outbox.json'),
    received: [],
    respond: () => 200,
    stop() {
      server.close().closeAllConnections()
      return rm(folder, { recursive: true })
    },
  }

  await writeFile(rig.file, JSON.stringify(config))
  const terminal = fakeTerminal()
  if ((await runCli(['migrate', '--config', rig.file, '--database-url', databaseUrl], terminal)) !== 0) {
    await rig.stop()
    throw new Error(terminal.errText())
  }

  return rig
}

/** Returns the SQL that writes an event with the payload `{"n":<n>}` for each number. */
export function insertEvents(numbers: readonly number[], orderingKey?: string): string {
  const rows = numbers.map(
    (n) => `('Counted', '{"n":${n}}', ${orderingKey === undefined ? 'NULL' : `'${orderingKey}'`})`,
  )
  return `INSERT INTO outbox.events (event_type, payload, ordering_key) VALUES ${rows.join(', ')}`
}
