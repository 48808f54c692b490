import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { formatReadyMessage } from '../../src/cli/output/local-text.js'
import { buildStackEnvironment } from '../../src/local/setup/environment.js'
import { discardLocalProcesses, startLocalProcess, type LocalProcess } from '../support/local-stack/local-process.js'

const python = process.env['OUTBOX_PYTHON']
const script = fileURLToPath(new URL('../support/local-stack/boto3-client.py', import.meta.url))

if (python === undefined && process.env['CI'] === undefined) {
  process.stderr.write(
    'boto3.slow.test.ts is skipped: OUTBOX_PYTHON is not set (the path of a Python that has boto3)\n',
  )
}

describe.skipIf(python === undefined && process.env['CI'] === undefined)('boto3 as a client of the local stack', () => {
  let local: LocalProcess

  beforeAll(async () => {
    if (python === undefined) {
      throw new Error('OUTBOX_PYTHON is not set: in CI it must be the path of a Python that has boto3')
    }
    local = await startLocalProcess('--relays', '1')
  })

  afterAll(async () => {
    await discardLocalProcesses()
  })

  it('receives the events that it writes and recognizes the injected AWS errors', async () => {
    // Use only the variables that the stack prints for users to paste into a shell.
    const lines = [
      ...formatReadyMessage(local.description, buildStackEnvironment(local.description)).matchAll(/(AWS_\w+)=(\S+)/g),
    ]
    const shellVariables: Record<string, string> = Object.fromEntries(
      lines.map(([, name = '', value = '']) => [name, value]),
    )
    const env = { PATH: process.env['PATH'], HOME: '/nonexistent', ...shellVariables }

    const { stdout } = await promisify(execFile)(python!, [script, JSON.stringify(local.description)], { env })

    const results = JSON.parse(stdout) as Record<string, { body: string; attributes: string[] }>
    expect(results).toEqual({
      inserted: 1,
      'from the bus': { body: expect.stringContaining('"data":{"orderId": 42}') as string, attributes: [] },
      'from the queue': {
        body: expect.stringContaining('"data":{"orderId": 43}') as string,
        attributes: ['eventId', 'eventType'],
      },
      throttled: ['RequestThrottled', 'Throttled', 'ThrottlingException'],
      resuming: 'DatabaseResumingException',
      reset: 'connection closed',
      'reply dropped': 'connection closed',
      batch: { successful: ['0'], failed: [['1', 'InternalError', false]] },
      'delivered of the batch': ['good', null],
      'wrong queue': 'AWS.SimpleQueueService.NonExistentQueue',
      'wrong sql': 'DatabaseErrorException',
    })
  })
})
