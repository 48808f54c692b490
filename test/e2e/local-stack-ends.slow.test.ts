import { spawn, type ChildProcess } from 'node:child_process'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { LocalStackDescription } from '../../src/local/stack.js'
import { listDescendants, createTmpdir, stillAlive, type Tmpdir } from '../support/commands/leftovers.js'

const command = fileURLToPath(new URL('../../dist/esm/bin/outbox.js', import.meta.url))
let tempDir: Tmpdir
let processGroupId: number

beforeEach(async () => {
  tempDir = await createTmpdir()
  const programs = path.join(tempDir.directory, 'service/node_modules/.bin')
  await mkdir(programs, { recursive: true })
  await symlink(command, path.join(programs, 'aurora-outbox-relay'))
  await writeFile(path.join(tempDir.directory, 'service/package.json'), '{ "private": true }')
})
afterEach(async () => {
  // Kill anything left by a failed test. PostgreSQL then exits automatically.
  try {
    process.kill(-processGroupId, 'SIGKILL')
  } catch {
    // The group has already exited.
  }
  await tempDir.remove()
})

const localCommand = 'npx --no-install aurora-outbox-relay local --port 0 --json'

async function start(script: string): Promise<ChildProcess> {
  const directory = path.join(tempDir.directory, 'service')
  await writeFile(path.join(directory, 'start.sh'), script)

  const starter = spawn('sh', ['start.sh'], {
    cwd: directory,
    env: {
      ...process.env,
      TMPDIR: tempDir.directory,
      // Otherwise, npm would leave its own cache in the temporary directory.
      NODE_DISABLE_COMPILE_CACHE: '1',
      npm_config_offline: 'true',
      npm_config_update_notifier: 'false',
    },
    stdio: ['pipe', 'pipe', 'pipe'],
    detached: true, // Start a new session, as a terminal does.
  })
  processGroupId = starter.pid!
  return starter
}

/** Waits for the stack's ready message and returns its process ID. */
async function waitForPid(starter: ChildProcess): Promise<number> {
  const line = await new Promise<string>((resolve) => {
    createInterface({ input: starter.stdout! }).once('line', resolve)
    starter.once('close', () => resolve('{}'))
  })
  return (JSON.parse(line) as LocalStackDescription).pid
}

// npx runs between the shell and the stack, so the stack isn't signaled when either of them exits.
it.each<[string, string, (starter: ChildProcess) => void]>([
  ['npx gets SIGTERM', `exec ${localCommand}`, (npx) => npx.kill('SIGTERM')],
  ['npx gets SIGKILL', `exec ${localCommand}`, (npx) => npx.kill('SIGKILL')],
  ['the script that ran npx in the background exits', `${localCommand} & read line`, (script) => script.stdin?.end()],
])('a local stack stops, with its child processes, when %s', async (_, script, end) => {
  const starter = await start(script)
  const pid = await waitForPid(starter)
  const processes = listDescendants(starter.pid!)
  expect(processes.map((child) => child.pid)).toContain(pid)
  expect(processes.map((child) => child.command)).toContain('postgres')

  end(starter)
  await expect.poll(() => stillAlive(processes)).toEqual([])
  expect(await tempDir.left()).toEqual(['service'])
})

it('a local stack stops if its parent script exits during startup', async () => {
  const starter = await start(`${localCommand} &`)
  let stderr = ''
  starter.stderr!.setEncoding('utf8').on('data', (text: string) => (stderr += text))

  // `close` fires once every process that holds the pipes has exited.
  await new Promise((resolve) => starter.once('close', resolve))

  expect(stderr).toBe('outbox: stopping because its parent process exited. Use --detach to keep it running\n')
  expect(await tempDir.left()).toEqual(['service'])
})

it('a local stack with --detach outlives its parent script and stops on SIGTERM', async () => {
  const starter = await start(`${localCommand} --detach &`)
  const closed = new Promise((resolve) => starter.once('close', resolve))
  const pid = await waitForPid(starter)
  const processes = listDescendants(pid)

  // Wait twice as long as an attached stack would take to notice that its parent exited.
  await new Promise((resolve) => setTimeout(resolve, 1000))
  expect(stillAlive(processes).map((child) => child.command)).toContain('postgres')

  process.kill(pid, 'SIGTERM')
  await closed
  await expect.poll(() => stillAlive(processes)).toEqual([])
})

it('the demo runs to completion despite its shell exiting and SIGHUP', { timeout: 240_000 }, async () => {
  const starter = await start(`node ${command} demo --json &`)
  let totals = ''
  starter.stdout!.setEncoding('utf8').on('data', (text: string) => (totals += text))
  let stderr = ''
  starter.stderr!.setEncoding('utf8').on('data', (text: string) => (stderr += text))

  const closed = new Promise((resolve) => starter.once('close', resolve))
  await expect.poll(() => stderr, { timeout: 120_000 }).toMatch(/COMMIT|interrupted/)

  process.kill(-processGroupId, 'SIGHUP')
  await closed

  expect(stderr).toContain('Nothing was lost')
  expect(JSON.parse(totals)).toMatchObject({ lost: 0 })
  expect(await tempDir.left()).toEqual(['service'])
})
