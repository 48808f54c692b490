import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { LocalStackDescription } from '../../src/local/stack.js'
import { DEVELOPERS_SHELL } from '../support/commands/developers-shell.js'
import { startOutbox, type RunningCommand } from '../support/commands/outbox-command.js'
import { listDescendants, createTmpdir, stillAlive, type Tmpdir, type Process } from '../support/commands/leftovers.js'

/** The demo takes 35 seconds on two idle cores. */
const timeoutMs = 240_000
/** `fetch` honors these variables. */
const unreachableProxy = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: 'http://127.0.0.1:1' }

let tempDir: Tmpdir
const runningCommands: RunningCommand[] = []

beforeEach(async () => {
  tempDir = await createTmpdir()
})

afterEach(async () => {
  await tempDir.remove()
})

afterAll(async () => {
  // Commands are still running only if a test failed.
  for (const command of runningCommands) {
    command.signal('SIGTERM')
  }
  await Promise.all(runningCommands.map(({ ended }) => ended))
})

const start = (...args: string[]): RunningCommand => {
  const command = startOutbox(args, { ...DEVELOPERS_SHELL, ...unreachableProxy, TMPDIR: tempDir.directory })
  runningCommands.push(command)
  return command
}

const expectNothingLeft = async (processes: readonly Process[]) => {
  // Some children exit shortly after their parent, when its pipe closes.
  await vi.waitFor(() => expect(stillAlive(processes)).toEqual([]), { timeout: 30_000, interval: 50 })
  expect(await tempDir.left()).toEqual([])
}

describe('the demo', () => {
  it(
    'delivers every order despite an SQS outage and a killed relay, leaving no processes or files',
    async () => {
      const command = start('demo', '--json')
      await command.seen('COMMIT')
      const processes = listDescendants(command.pid)
      expect(processes.length).toBeGreaterThan(3)
      const { code, out, err } = await command.ended

      // The output includes the executed SQL and the received message.
      const [, id = ''] =
        /VALUES \('OrderPlaced', 'customer-1', '\{"orderId": (\d+), "customer": 1\}'\);\n {2}COMMIT;/.exec(err) ?? []
      expect(err).toMatch(
        new RegExp(
          `\\d+ ms after the COMMIT.*\\n\\n {2}\\{"specversion":"1.0",.*"data":\\{"orderId": ${id}, "customer": 1\\}\\}\\n`,
        ),
      )

      // The outage is timer-based, so it starts between the 3-second and 4-second counts even on a slow machine.
      expect(err).toMatch(/backlog\n(.*\n)? +([3-9]|\d\d+) s {2}SQS is down/)
      expect(err).toMatch(/All orders have arrived\. The longest delay was [\d.]+ s/)
      expect(err).toMatch(/The relay was killed with [1-9]\d* events? in flight[^]*Those events arrived/)
      expect(err).toContain('Nothing was lost')
      expect(err).not.toContain('"level"')

      const { written } = JSON.parse(out) as { readonly written: number }
      expect(written).toBeGreaterThan(50)
      const expectedTotals = { written, delivered: written, received: written, lost: 0, outOfOrder: 0, rolledBack: 0 }
      expect(JSON.parse(out)).toMatchObject(expectedTotals)
      expect(code).toBe(0)
      await expectNothingLeft(processes)
    },
    timeoutMs,
  )

  it(
    'reports the missing orders and exits with 1 with --lose-messages',
    async () => {
      const { code, out, err } = await start('demo', '--lose-messages', '--json').ended

      expect(JSON.parse(out)).toMatchObject({ lost: 3 })
      expect(err).toContain('Something went wrong: 3 orders were never received.')
      expect(code).toBe(1)
    },
    timeoutMs,
  )

  it(
    'stops and cleans up on Ctrl-C during the outage',
    async () => {
      const command = start('demo')
      await command.seen('SQS is down')
      const processes = listDescendants(command.pid)
      expect(processes.map((child) => child.command)).toContain('postgres')

      command.signal('SIGINT', 'group')
      const { code, err } = await command.ended

      expect(err).toBe('outbox: interrupted; everything was stopped and removed\n')
      expect(code).toBe(130)
      await expectNothingLeft(processes)
    },
    timeoutMs,
  )

  it(
    'stops on Ctrl-C during startup',
    async () => {
      const command = start('demo')
      await command.seen('Starting')
      await vi.waitFor(() => expect(listDescendants(command.pid)).not.toEqual([]), { timeout: 30_000, interval: 20 })
      const processes = listDescendants(command.pid)

      command.signal('SIGINT', 'group')

      expect((await command.ended).code).toBe(130)
      await expectNothingLeft(processes)
    },
    timeoutMs,
  )
})

describe('the local stack', () => {
  it(
    'stops on Ctrl-C with exit code 0, together with its child processes',
    async () => {
      const command = start('local', '--port', '0', '--relays', '1', '--json')
      const description = JSON.parse(await command.firstLine) as LocalStackDescription
      const { relays } = (await (await fetch(`${description.endpoint}/_local/state`)).json()) as {
        relays: { pid: number }[]
      }
      const processes = listDescendants(command.pid)
      expect(processes.map(({ pid }) => pid)).toEqual(expect.arrayContaining(relays.map(({ pid }) => pid)))

      command.signal('SIGINT', 'group')
      const { code, out } = await command.ended

      expect(out.trimEnd().split('\n')).toHaveLength(1)
      expect(code).toBe(0)
      await expectNothingLeft(processes)
    },
    timeoutMs,
  )

  it(
    'prints shell environment variables and stops with its child processes on SIGTERM',
    async () => {
      const command = start('local', '--port', '0', '--relays', '1')
      await command.seen('OUTBOX_CLUSTER_ARN')
      const processes = listDescendants(command.pid)

      command.signal('SIGTERM', 'itself')
      const { code, out } = await command.ended

      expect(code).toBe(0)
      await expectNothingLeft(processes)

      const endpoint = /ready at (http:\S+)\. Press Ctrl-C to stop it/.exec(out)?.[1] ?? 'none'
      expect(out).toContain(`\nexport AWS_ENDPOINT_URL=${endpoint}\n`)
      expect(out).toMatch(/^export DATABASE_URL=postgres:.+$/m)
      expect(out).toMatch(/^ {2}queue fifo +http.*\.fifo$/m)
    },
    timeoutMs,
  )
})
