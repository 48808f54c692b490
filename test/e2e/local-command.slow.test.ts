import { describe, expect, it } from 'vitest'
import { runOutbox, startOutbox, type Ended } from '../support/commands/outbox-command.js'

const buildArgs = (script: string) => [
  'local',
  '--relays',
  '0',
  '--',
  process.execPath,
  '--input-type=module',
  '-e',
  script,
]

/** Removes the three lines that the stack prints before the command's output. */
const stripBanner = (result: Ended): Ended => ({ ...result, err: result.err.split('\n').slice(3).join('\n') })

describe('outbox local -- command', () => {
  it("runs the command with the stack's variables and prints only the stack's URLs", async () => {
    const script = `
      import { ListQueuesCommand, SQSClient } from '@aws-sdk/client-sqs'
      import pg from 'pg'
      const { DATABASE_URL, OUTBOX_CLUSTER_ARN, OUTBOX_SECRET_ARN, OUTBOX_DATABASE, QUEUE_URL_BUS_TARGET, AWS_PROFILE } = process.env
      const database = new pg.Client(DATABASE_URL)
      await database.connect()
      const { rows } = await database.query('SELECT count(*)::int AS events FROM outbox.events')
      await database.end()
      const { QueueUrls } = await new SQSClient().send(new ListQueuesCommand({}))
      const hasQueue = QueueUrls.includes(QUEUE_URL_BUS_TARGET)
      console.log(JSON.stringify({ ...rows[0], hasQueue, OUTBOX_CLUSTER_ARN, OUTBOX_SECRET_ARN, OUTBOX_DATABASE, AWS_PROFILE }))
      console.error(process.env.AWS_ENDPOINT_URL, DATABASE_URL)`

    const { code, out, err } = await runOutbox(buildArgs(script), { AWS_PROFILE: 'production' })

    expect(err).toMatch(
      /^outbox: the local stack is ready at (\S+)\n {2}console {3}\1\S+\n {2}database {2}(\S+)\n\1 \2\n$/,
    )
    expect(JSON.parse(out)).toEqual({
      events: 0,
      hasQueue: true,
      OUTBOX_CLUSTER_ARN: 'arn:aws:rds:us-east-1:000000000000:cluster:local',
      OUTBOX_SECRET_ARN: expect.stringContaining(':secret:outbox/owner') as string,
      OUTBOX_DATABASE: expect.any(String) as string,
    })
    expect(code).toBe(0)
  })

  it("exits with the command's exit code", async () => {
    expect(stripBanner(await runOutbox(buildArgs('process.exit(3)')))).toEqual({ code: 3, out: '', err: '' })
  })

  it.each([
    ['a SIGINT for the CLI process', 'SIGINT', 'itself'],
    ['a SIGINT for the process group', 'SIGINT', 'group'],
    ['a SIGTERM for the CLI process', 'SIGTERM', 'itself'],
  ] as const)('delivers %s to the command once and waits for it to exit', async (_, signal, target) => {
    const script = `
      process.once('${signal}', () => setTimeout(() => { console.log('tidied up'); process.exit(7) }, 200))
      setInterval(() => {}, 1000)
      console.log('running')`
    const command = startOutbox(buildArgs(script))
    await command.seen('running')

    command.signal(signal, target)

    expect(stripBanner(await command.ended)).toEqual({ code: 7, out: 'running\ntidied up\n', err: '' })
  })

  it('exits with 2 if the command does not exist', async () => {
    expect(stripBanner(await runOutbox(['local', '--relays', '0', '--', 'no-such-program', '--flag']))).toEqual({
      code: 2,
      out: '',
      err: 'outbox: could not start the command: spawn no-such-program ENOENT. Received: no-such-program\n',
    })
  })
})
