import { Transform } from 'node:stream'
import { describe, expect, it } from 'vitest'
import { eventHandler, NonRetryableError, type Inbox } from '../../../src/client/drivers/shared/exports.js'

const inbox = { handle: async (_, work) => ({ handled: true, value: await work({}) }) } as Inbox<object>
const handleWithResult = (result: unknown) =>
  eventHandler(inbox, { Paid: () => Promise.resolve(result) })({ id: 'e1', type: 'Paid', data: {} })

const EFFECT_3 = { [Symbol.for('effect/Effect')]: {} }
const EFFECT_4 = { '~effect/Effect': {} }
const FAILED = 'the handler returned a failed result'
const UNRUN = 'the handler returned a function or an Effect that it never ran: run it and await its result'

describe('a handler', () => {
  it.each<[string, unknown, string]>([
    ["neverthrow's Err", { error: 'declined', isErr: () => true }, FAILED],
    ["true-myth's Err", { error: 'declined', isErr: true, isOk: false }, FAILED],
    ["purify-ts's Left", { isLeft: () => true }, FAILED],
    ["fp-ts's Left", { _tag: 'Left', left: 'declined' }, FAILED],
    ["Effect's failed Exit", { ...EFFECT_3, _tag: 'Failure', cause: {} }, FAILED],
    ["Effect's failed Result", { _tag: 'Failure', failure: 'declined' }, FAILED],
    ["Resend's error", { data: null, error: { name: 'rate_limit_exceeded' } }, FAILED],
    ['a task', () => Promise.resolve(), UNRUN],
    ['an Effect of version 3', EFFECT_3, UNRUN],
    ['an Effect of version 4', EFFECT_4, UNRUN],
    ['a throttled response', new Response('', { status: 429 }), 'the handler returned a response with status 429'],
    ['a server error', new Response('', { status: 500 }), 'the handler returned a response with status 500'],
  ])('fails if it returns %s', async (_, result, message) => {
    await expect(handleWithResult(result)).rejects.toMatchObject({ code: 'FailureReturned', message })
  })

  const error = new NonRetryableError('declined')
  it.each<[string, unknown]>([
    ['directly', error],
    ['in a Result', { error, isErr: () => true }],
    ['in an Either', { _tag: 'Left', left: error }],
    ['beside null data', { data: null, error }],
  ])('fails with the error that it returns %s', async (_, result) => {
    await expect(handleWithResult(result)).rejects.toBe(error)
  })

  const throwOnRead = (): never => {
    throw new Error('this member cannot be read')
  }
  it.each<[string, unknown]>([
    ['null', null],
    ['false', false],
    ['rows', [{ error: {} }]],
    ["neverthrow's Ok", { value: 1, isErr: () => false }],
    ["true-myth's Ok", Object.defineProperty({ isErr: false, isOk: true }, 'error', { get: throwOnRead })],
    ["Effect's successful Exit", { ...EFFECT_4, _tag: 'Success' }],
    ["Effect's Right", { ...EFFECT_3, _tag: 'Right' }],
    ["Effect's None", { ...EFFECT_3, _tag: 'None' }],
    ['a running fiber', { ...EFFECT_3, [Symbol.for('effect/Fiber')]: {} }],
    ['a tagged value of its own', { _tag: 'Left', userId: 7 }],
    ['a row with a flag', { jobId: 7, isErr: true }],
    ['a row with an ID', { id: 7, data: null, error: {} }],
    ['a row with an error text', { jobId: 7, data: null, error: 'declined' }],
    ['a row with a list of errors', { jobId: 7, data: null, error: [] }],
    ["Supabase's success without data", { data: null, error: null }],
    ['a handwritten outcome', { ok: false, success: false, error: {} }],
    ['a conflict', new Response('', { status: 409 })],
    ['a row with a status', { status: 500 }],
    ['a logger', new Transform()],
    ['an observable', { pipe: throwOnRead, subscribe: throwOnRead }],
    ['a strict proxy', new Proxy({}, { get: (_, name) => (name === 'then' ? undefined : throwOnRead()) })],
  ])('succeeds if it returns %s', async (_, result) => {
    await expect(handleWithResult(result)).resolves.toBeUndefined()
  })
})
