import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { createProject, packPackage } from '../support/commands/packed-package.js'
import { createTmpdir } from '../support/commands/leftovers.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'

const guide = await readFile('docs/guide/run-as-a-process.md', 'utf8')
const extractFromGuide = (pattern: RegExp): string => pattern.exec(guide)![1]!
const tempDir = await createTmpdir()
afterAll(() => tempDir.remove())
const { tarball } = await packPackage(tempDir.directory)
const pollOptions = { timeout: 120_000 }

it.each([
  ['pg', startPostgres],
  ['mysql2', startMysql],
] as const)(
  'following run-as-a-process.md delivers an event in a fresh project with %s and no AWS credentials',
  async (driver, startServer) => {
    const server = await startServer()
    onTestFinished(() => server.stop())
    const sql = await server.open('shop')
    onTestFinished(() => sql.close())

    const { folder } = await createProject(path.join(tempDir.directory, driver), tarball, [
      ...Object.keys(manifest.dependencies),
      driver,
    ])
    const env = { OUTBOX_DATABASE_URL: server.url('shop'), AWS_EC2_METADATA_DISABLED: 'true' }

    const node = (...args: readonly string[]) => {
      const child = spawn(process.execPath, args, { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] })
      onTestFinished(() => void child.kill('SIGKILL'))
      const childProcess = { child, out: '', ended: once(child, 'close') }
      child.stdout.on('data', (data: Buffer) => (childProcess.out += data.toString()))
      return childProcess
    }

    const printPort = ".on('listening', function () { console.log(this.address().port) })"
    const receiver = node('-e', extractFromGuide(/^node -e "(.+)"$/m).replace('8080', '0') + printPort)
    await expect.poll(() => receiver.out, pollOptions).toContain('\n')

    await writeFile(
      path.join(folder, 'outbox.json'),
      findCodeBlocks(guide, 'json')[0]!.replace('8080', receiver.out.trim()),
    )
    const bin = 'node_modules/.bin/aurora-outbox-relay'
    expect(await node(bin, ...extractFromGuide(/^npx --no-install \S+ (migrate .+)/m).split(' ')).ended).toEqual([
      0,
      null,
    ])

    const relay = node(bin, ...extractFromGuide(/^npx --no-install \S+ (run .+)/m).split(' '), '--port', '0')
    await sql.query(findCodeBlocks(guide, 'sql')[0]!)
    await expect
      .poll(() => receiver.out, pollOptions)
      .toContain('"data":{"orderId": "4952b04b-1d02-45ce-b3c3-68ea64b29005", "sku": "book", "quantity": 2}')

    relay.child.kill('SIGINT')
    expect(await relay.ended).toEqual([0, null])
    expect(relay.out).not.toContain('"level":"ERROR"')
  },
)
