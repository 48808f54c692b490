import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startLocalStack, type LocalStack } from '../../src/local/stack.js'
import { consolePage, send, type ConsolePage } from '../support/console-page.js'

let stack: LocalStack
let address: string
let page: ConsolePage
beforeAll(async () => {
  stack = await startLocalStack({ port: 0, relays: 0 })
  address = `${stack.description.endpoint}/_local/console/`
  page = consolePage(address)
})
afterAll(() => stack.stop())

describe('the console of the local stack', () => {
  test('allows actions from this machine without a login', async () => {
    const { status, headers, text } = await send('GET', address)
    expect([status, headers['content-type']]).toEqual([200, 'text/html; charset=utf-8'])
    // relative, or the page would ask the services of the stack
    expect(text).not.toMatch(/(src|href)="\//)
    expect((await page.call('now', {})).answer).toMatchObject({
      installation: 'local',
      actor: 'arn:aws:iam::000000000000:user/local',
      mayWrite: true,
    })
  })

  test('is served without the trailing slash too', async () => {
    const { status, headers } = await send('GET', address.slice(0, -1))
    expect([status, headers['location']]).toEqual([308, '/_local/console/'])
  })

  test('rejects foreign origins and host names', async () => {
    expect((await page.refused('now', {}, { origin: 'http://example.com' }))[0]).toBe(403)
    const host = `example.com:${new URL(address).port}`
    expect((await page.refused('now', {}, { host, origin: `http://${host}` }))[0]).toBe(403)
  })

  test('keeps its page from calling the rest of the endpoint', async () => {
    const origin = new URL(address).origin
    const state = await send('GET', `${origin}/_local/state`, { origin })
    expect([state.status, state.text]).toEqual([403, '{"message":"requests of web pages (with an Origin header) are refused"}'])
  })
})
