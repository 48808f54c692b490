import { describe, expect, it } from 'vitest'
import { runOutbox, startOutbox } from '../support/commands/outbox-command.js'

const local = (script: string) => ['local', '--relays', '0', '--', process.execPath, '--input-type=module', '-e', script]

describe('outbox local -- command', () => {
  it('runs the command with the stack in its environment, and writes nothing of its own', async () => {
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
      console.error('to stderr')`
    const { code, out, err } = await runOutbox(local(script), { AWS_PROFILE: 'production' })
    expect(err).toBe('to stderr\n')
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
    expect(await runOutbox(local('process.exit(3)'))).toEqual({ code: 3, out: '', err: '' })
  })

  it.each([
    ['SIGINT', 'itself'],
    ['SIGINT', 'group'],
    ['SIGTERM', 'itself'],
  ] as const)('lets the command have %s once if it is sent to %s, and waits for it to exit', async (signal, to) => {
    const script = `
      process.once('${signal}', () => setTimeout(() => { console.log('tidied up'); process.exit(7) }, 200))
      setInterval(() => {}, 1000)
      console.log('running')`
    const command = startOutbox(local(script))
    await command.seen('running')
    command.signal(signal, to)
    expect(await command.ended).toEqual({ code: 7, out: 'running\ntidied up\n', err: '' })
  })

  it('reports a command that does not exist', async () => {
    expect(await runOutbox(['local', '--relays', '0', '--', 'no-such-program', '--flag'])).toEqual({
      code: 2,
      out: '',
      err: 'outbox: the command cannot be started: spawn no-such-program ENOENT. Seen: no-such-program\n',
    })
  })
})
