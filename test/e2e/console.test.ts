import { randomUUID } from 'node:crypto'
import { afterEach, describe, expect, test } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import type { Intent } from '../../src/console/contract.js'
import { consolePage, send, type ConsolePage } from '../support/console/console-page.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { ann, operatorRig } from '../support/commands/operator-rig.js'
import { delivered, failed } from '../support/database/queue-rig.js'

const rig = await operatorRig()
const { write, claim, settle, query, api } = rig

const runningConsoles: { readonly stop: AbortController; readonly ended: Promise<number> }[] = []
afterEach(async () => {
  for (const { stop, ended } of runningConsoles.splice(0)) {
    stop.abort('SIGINT')
    expect(await ended).toBe(0)
  }
})

/** Runs `outbox console` until the test ends and returns the URL that it prints. */
async function startConsole(...args: readonly string[]): Promise<string> {
  const stop = new AbortController()
  const terminal = fakeTerminal({ environment: rig.environment, stop: stop.signal })
  const ended = runCli(['console', ...args], terminal)
  runningConsoles.push({ stop, ended })

  await expect.poll(() => terminal.outText() + terminal.errText()).toContain('\n')
  expect(terminal.outText()).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/\?token=[\w-]{43}(#.*)?\n$/)
  return terminal.outText().trim()
}

/** Opens the login link and returns the session cookie. */
async function signIn(address: string): Promise<string> {
  const { headers } = await send('GET', address)
  return String(headers['set-cookie']).split(';', 1)[0]!
}

async function openConsole(...args: readonly string[]): Promise<ConsolePage> {
  const address = await startConsole(...args)
  return consolePage(address, await signIn(address))
}

const writeFailed = async (type: string, count = 1) => {
  const eventIds = await write(type, null, count)
  await settle('queue', await claim('queue'), failed)
  return eventIds
}

describe("the console's login link", () => {
  test('signs in a browser with a cookie that scripts and other sites cannot use', async () => {
    const address = await startConsole('--open', '#/events?status=failed')
    expect(address).toMatch(/#\/events\?status=failed$/)

    const first = await send('GET', address)
    // The redirect removes the token. Browsers preserve the URL fragment.
    expect([first.status, first.headers['location']]).toEqual([303, './'])
    expect(String(first.headers['set-cookie'])).toMatch(
      /^outbox-console-\d+=[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict$/,
    )

    const cookie = String(first.headers['set-cookie']).split(';', 1)[0]!
    expect((await consolePage(address, cookie).call('now', {})).answer.actor).toBe(ann)
    // The same browser can reuse the link.
    expect((await send('GET', address, { cookie })).status).toBe(303)
  })

  test('rejects a second use and explains how to get a new link', async () => {
    const address = await startConsole()
    await signIn(address)

    const second = await send('GET', address)

    expect([second.status, second.headers['set-cookie']]).toEqual([403, undefined])
    expect(second.text).toContain('stop <code>outbox console</code> with Ctrl-C')
  })

  test('stays valid after a request with the wrong token', async () => {
    const address = await startConsole()
    expect((await send('GET', address.replace(/token=.*/, 'token=guessed'))).status).toBe(403)
    expect((await send('GET', address)).status).toBe(303)
  })
})

describe('outbox console', () => {
  test('exits with 2 if --port is already in use', async () => {
    const { port } = new URL(await startConsole())
    expect(await rig.run('console', '--port', port)).toEqual({
      code: 2,
      out: '',
      err: `outbox: --port ${port} is in use. Specify another port, or 0 for any free port\n`,
    })
  })

  test('rejects an --open value that is not a console page', async () => {
    const { code, err } = await rig.run('console', '--open', 'http://example.com/#/events')
    expect([code, err]).toEqual([
      2,
      expect.stringContaining("It must be a console page, e.g. '#/events?status=failed'"),
    ])
  })
})

describe("the console's server", () => {
  test('rejects a request larger than 1 MiB and keeps serving', async () => {
    const address = await startConsole()
    expect((await send('POST', new URL('api/now', address).href, {}, ' '.repeat(3 * 2 ** 20))).status).toBe(413)
    expect((await send('GET', address)).status).toBe(303)
  })

  test('rejects requests without the session cookie', async () => {
    const address = await startConsole()
    const error =
      'not signed in: open the URL that "outbox console" printed. If that URL was already used, restart the command'

    expect(await consolePage(address).refused('now', {})).toEqual([401, error])
    expect(await consolePage(address, (await signIn(address)).slice(0, -1)).refused('now', {})).toEqual([401, error])
  })

  test('rejects other host names to prevent DNS rebinding', async () => {
    const address = await startConsole()
    const { port } = new URL(address)
    const host = `example.com:${port}`
    const cookie = await signIn(address)

    expect((await send('GET', `http://127.0.0.1:${port}/`, { host })).status).toBe(403)
    expect((await consolePage(address, cookie).refused('now', {}, { host, origin: `http://${host}` }))[0]).toBe(403)

    const localhost = { host: `localhost:${port}`, origin: `http://localhost:${port}` }
    expect((await consolePage(address, cookie).request('now', {}, localhost)).status).toBe(200)
  })

  test('rejects foreign origins, even with the cookie', async () => {
    const page = await openConsole()
    const foreignHeaders: readonly Readonly<Record<string, string>>[] = [
      { origin: 'http://example.com' },
      { origin: 'http://127.0.0.1:1' },
      { origin: 'null' },
      { 'sec-fetch-site': 'same-site' },
      { 'sec-fetch-site': 'cross-site' },
    ]

    for (const headers of foreignHeaders) {
      expect(await page.refused('now', {}, headers)).toEqual([403, 'cross-origin requests are not allowed'])
    }
  })

  test('forbids inline scripts and styles, framing, caching and referrers', async () => {
    const { headers } = await send('GET', new URL('/', await startConsole()).href)

    expect(headers).toMatchObject({
      'cache-control': 'no-store',
      'referrer-policy': 'no-referrer',
      'x-content-type-options': 'nosniff',
    })
    const policy = String(headers['content-security-policy'])
    expect(policy).toMatch(/default-src 'none'; script-src 'self'; style-src 'self'.*frame-ancestors 'none'/)
    expect(policy).not.toContain('unsafe')
  })

  test("serves only the page's own files", async () => {
    const address = await startConsole()
    const get = (path: string) => send('GET', new URL(path, address).href)

    const types = await Promise.all(
      ['/', '/app.js', '/app.css'].map(async (path) => (await get(path)).headers['content-type']),
    )
    expect(types).toEqual(['text/html; charset=utf-8', 'text/javascript; charset=utf-8', 'text/css; charset=utf-8'])
    expect((await get('/..%2f..%2fpackage.json')).status).toBe(404)
    expect((await get('/toString')).status).toBe(404)
  })

  test('explains an invalid request with the field, its value and the allowed values', async () => {
    const page = await openConsole()

    expect(await page.refused('event', { id: '4711' })).toEqual([400, 'id must be a UUID. Received: "4711"'])
    expect(await page.refused('events', { filter: { statsu: 'failed' }, order: 'newest', limit: 1 })).toEqual([
      400,
      'filter.statsu is not a valid property. Did you mean status?',
    ])
    expect(await page.refused('events', { filter: {}, order: 'newest', limit: 501 })).toEqual([
      400,
      'limit must be at most 500. Received: 501',
    ])
    expect((await page.refused('constructor', {}))[0]).toBe(404)
  })

  test('rejects a request with thousands of nesting levels as invalid', async () => {
    const page = await openConsole()
    const nested = '['.repeat(30_000) + ']'.repeat(30_000)

    const { status, text } = await page.requestWithBody('event', `{"id":${nested}}`)

    expect(status).toBe(400)
    expect(JSON.parse(text)).toEqual({ error: 'id must be a string. Received: an array' })
  })

  test('reports a database error without the statement, its values or a stack trace', async () => {
    const page = await openConsole()
    await query(`REVOKE outbox_operator FROM on_call_${api.database}`)

    const [status, error] = await page.refused('events', {
      filter: { aggregateId: 'secret-4711' },
      order: 'newest',
      limit: 1,
    })

    expect(status).toBe(500)
    expect(error).toContain('permission denied')
    expect(error).not.toMatch(/secret-4711|SELECT|\n| at /)
  })
})

describe('a console without --write', () => {
  test('allows reads and previews but rejects changes', async () => {
    const [id = ''] = await writeFailed('OrderPaid')
    const page = await openConsole()
    const { answer } = await page.call('now', {})
    expect(answer).toMatchObject({ actor: ann, mayWrite: false, schema: 'outbox', database: api.database })

    const intent: Intent = { action: 'discard', filter: { ids: [id] } }
    expect((await page.call('preview', intent)).answer).toMatchObject({ events: 1, sample: [id] })
    const step = { ...intent, maxRows: 1, reason: 'r', request: randomUUID() }
    expect(await page.refused('act', step)).toEqual([403, 'this console is read-only: start it with --write'])

    const selector = { ids: [id] }
    expect((await page.call('previewErasure', { selector })).answer).toMatchObject({ events: 1, undelivered: 1 })
    expect((await page.refused('erase', { selector, reason: 'r', request: randomUUID() }))[0]).toBe(403)
    expect(await query('SELECT count(*)::int AS events FROM outbox.queue')).toEqual([{ events: 1 }])
  })

  test('reports the number of database requests for each call', async () => {
    const page = await openConsole()
    await page.call('now', {})

    for (const sendRequest of [() => page.call('now', {}), () => page.call('groups', { filter: {} })]) {
      api.requests.length = 0
      const { requests } = await sendRequest()
      expect(requests).toBe(api.requests.length)
      expect(requests).toBeGreaterThan(0)
    }
  })

  test('lists events in pages and in groups', async () => {
    const [first, second] = await writeFailed('OrderPaid', 2)
    const page = await openConsole()
    const listOptions = { filter: { status: 'failed' }, limit: 1 } as const

    const oldest = (await page.call('events', { ...listOptions, order: 'oldest' })).answer
    const newest = (await page.call('events', { ...listOptions, order: 'newest' })).answer
    expect(oldest.events).toMatchObject([{ id: first }])
    expect(newest.events).toMatchObject([{ id: second }])

    const nextPage = await page.call('events', { ...listOptions, order: 'oldest', cursor: oldest.next ?? undefined })
    expect(nextPage.answer).toMatchObject({ events: [{ id: second }], next: null })

    const { answer } = await page.call('groups', { filter: {} })
    expect(answer.groups).toMatchObject([{ destination: 'queue', status: 'failed', errorCode: 'X', events: 2 }])
  })

  test('shows an event and records each payload view in the audit log', async () => {
    const [id = ''] = await writeFailed('OrderPaid')
    const page = await openConsole()

    expect((await page.call('event', { id })).answer?.event).toMatchObject({ id, eventType: 'OrderPaid' })
    expect((await page.call('event', { id: randomUUID() })).answer).toBeNull()
    expect((await page.call('acts', { limit: 10 })).answer).toEqual([])

    expect((await page.call('payload', { id })).answer).toEqual({ payload: '{}', errorMessages: [] })
    expect((await page.call('acts', { limit: 10 })).answer).toMatchObject([{ actor: ann, events: 1 }])
  })
})

describe('a console action that runs in batches', () => {
  const reason = 'the queue takes them now'
  const startAction = async (intent: Intent) => {
    const page = await openConsole('--write')
    const { filter, ...preview } = (await page.call('preview', intent)).answer
    const requests: string[] = []
    return {
      page,
      preview,
      step: async (maxRows: number) => {
        const request = randomUUID()
        requests.push(request)
        return (await page.call('act', { ...intent, filter, maxRows, reason, request })).answer.events
      },
      outcome: async () => (await page.call('outcome', { requests })).answer,
    }
  }

  test('retries each event once, even if it fails again before the next batch', async () => {
    await writeFailed('OrderPaid', 3)
    const { preview, step, outcome, page } = await startAction({ action: 'redrive', filter: { errorCode: 'X' } })
    expect(preview).toMatchObject({ events: 3, destinations: [{ destination: 'queue', events: 3 }] })

    expect(await step(1)).toBe(1)
    await settle('queue', await claim('queue'), failed)
    expect(await step(1)).toBe(1)
    await settle('queue', await claim('queue'), delivered)

    expect(await step(10)).toBe(1)
    expect(await step(10)).toBe(0)

    expect(await outcome()).toEqual({ delivered: 1, failed: 1, waiting: 1, refused: 0, gone: 0 })
    expect((await page.call('acts', { search: reason, limit: 10 })).answer).toHaveLength(3)
  })

  test('replays each event once, even if it is delivered again before the next batch', async () => {
    await write('OrderPaid', null, 3)
    await settle('queue', await claim('queue'), delivered)
    const { preview, step } = await startAction({ action: 'replay', filter: { eventType: 'OrderPaid' } })
    expect(preview.events).toBe(3)

    for (const _ of [1, 2, 3]) {
      expect(await step(1)).toBe(1)
      await settle('queue', await claim('queue'), delivered)
    }
    expect(await step(1)).toBe(0)
  })

  test('is rejected if filter.untilMs from its preview is missing', async () => {
    const page = await openConsole('--write')
    const step = { action: 'redrive', filter: {}, maxRows: 1, reason, request: randomUUID() }

    expect(await page.refused('act', step)).toEqual([
      400,
      'filter.untilMs is missing. Use the value that the preview returned',
    ])
  })
})
