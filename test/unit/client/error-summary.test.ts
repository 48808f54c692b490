// test/db/failure-recording.test.ts covers the errors that real databases send through each library.
import { describe, expect, it } from 'vitest'
import { summarizeError } from '../../../src/client/inbox/error-summary.js'
import { checkHandlerResult } from '../../../src/client/inbox/returned-failure.js'
import { fromSqs } from '../../../src/client/inbox/sqs-record.js'
import { OutboxError, SqlError } from '../../../src/core/model/errors.js'

const SECRET = 'ann@example.com'
const OMITTED = "the database's message is omitted because it can quote a value"

class StockError extends Error {}
const createError = (message: string, members: object): Error => Object.assign(new Error(message), members)
const withFrames = (...frames: string[]) =>
  createError('x', { stack: ['Error: x', ...frames.map((frame) => `    at ${frame}`)].join('\n') })

function catchError(work: () => unknown): unknown {
  try {
    return work()
  } catch (error) {
    return error
  }
}

describe("an error's code", () => {
  it.each<[string, unknown]>([
    ['TypeError', new TypeError('x')],
    ['StockError', new Error('outer', { cause: new StockError('inner') })],
    ['Error:ECONNRESET', createError('x', { code: 'ECONNRESET' })],
    ['Error:EPIPE', createError('x', { code: 'EPIPE', errno: -32 })],
    ['Error', createError('x', { name: `Unknown ${SECRET}`, code: SECRET })],
    ['Error', createError('x', { code: '10115' })],
    ['Error', SECRET],
    ['PartlyHandled', new OutboxError('PartlyHandled', 'x')],
    ['RecordLocked', new OutboxError('RecordLocked', 'x', { cause: new Error('lock timeout') })],
    ['SqlError:ThrottlingException', new SqlError('not-executed', 'x', { errorName: 'ThrottlingException' })],
    ['Error', createError('x', { errno: 2 })],
    ['HandlerTimedOut', createError('from another copy', { name: 'OutboxError', code: 'HandlerTimedOut' })],
    ['SqlError:1213', createError('Deadlock found', { sqlState: '40001', errno: 1213 })],
    ['SqlError:40P01', createError('deadlock detected', { severity: 'ERROR', code: '40P01' })],
  ])('is %s for %o', (code, error) => {
    expect(summarizeError(error).code).toBe(code)
  })

  it("is Error if the error's members can't be read", () => {
    const error = Object.defineProperty(new Error('x'), 'code', { get: () => JSON.parse('') as unknown })

    expect(summarizeError(error)).toEqual({ code: 'Error' })
  })
})

describe("an error's location", () => {
  it.each<[string, Error]>([
    ['stock.mjs:4:92', withFrames('reserve (file:///var/task/stock.mjs:4:92)', 'file:///var/task/index.mjs:1:1')],
    ['stock.ts:4:9', withFrames('Array.map (<anonymous>)', 'async C:\\my shop\\stock.ts:4:9')],
    ['stock.js:4:9', withFrames('get (/app/node_modules/got/index.js:1:1)', 'file:///app/stock.js?reload=2:4:9')],
    ['stock.js:4:9', Object.assign(withFrames('/app/stock.js:4:9'), { cause: withFrames('node:net:1:1') })],
    ['inner.js:1:2', Object.assign(withFrames('/app/stock.js:4:9'), { cause: withFrames('/app/inner.js:1:2') })],
  ])('is %s, the first frame of the innermost error that has one in the application', (location, error) => {
    expect(summarizeError(error).location).toBe(location)
  })

  it('is missing if every frame belongs to a dependency or the runtime', () => {
    const error = withFrames('/app/node_modules/pg/lib/client.js:1:1', 'async file:///var/runtime/index.mjs:1:1')

    expect(summarizeError(error).location).toBeUndefined()
  })

  it('is outside this library, even if the library is outside node_modules', () => {
    expect(summarizeError(catchError(() => fromSqs({}))).location).toMatch(/^error-summary\.test\.ts:/)
  })

  it("isn't taken from a message that looks like a frame", () => {
    expect(summarizeError(new Error('\n    at ann.js:1:1')).location).toMatch(/^error-summary\.test\.ts:/)
  })
})

describe("an error's message", () => {
  it.each<[string, unknown, string | undefined]>([
    ['is that of the innermost cause', new Error('outer', { cause: new Error('inner') }), 'inner'],
    ['can be a thrown string', 'no stock', 'no stock'],
    ['is missing if nothing describes the error', undefined, undefined],
    ['masks passwords', new Error('amqp://a:p/@ss@mq and redis://:pw@db'), 'amqp://a:***@mq and redis://:***@db'],
    ['keeps a URL without a password', new Error('GET https://shop:8443/a'), 'GET https://shop:8443/a'],
    ['keeps 1,000 characters', new Error('x'.repeat(100_000)), 'x'.repeat(1_000)],
    ["doesn't end in half of a character", new Error(`${'x'.repeat(999)}📦`), `${'x'.repeat(999)}\ufffd`],
    [
      'masks a password that crosses that limit',
      new Error(`${'x'.repeat(985)} pg://a:${'secret'.repeat(9)}@db`),
      `${'x'.repeat(985)} pg://a:***@db`,
    ],
    ["drops Drizzle's parameters from a copied message", new Error(`Failed query\nparams: ${SECRET}`), 'Failed query'],
    ['can start with a verb', new Error('update failed - try later'), 'update failed - try later'],
    [
      "includes a returned failure's own message",
      catchError(() => checkHandlerResult({ data: null, error: { message: 'too many requests' } })),
      'the handler returned a failed result: too many requests',
    ],
  ])('%s', (_, error, message) => {
    expect(summarizeError(error).message).toBe(message)
  })

  const supabaseError = { code: '22P02', details: null, hint: null, message: `invalid input: "${SECRET}"` }
  it.each<[string, unknown]>([
    ["Prisma's validation", createError(`where: { email: "${SECRET}" }`, { clientVersion: '7.0.0' })],
    ["TypeORM's findOneOrFail", createError(`no entity matching ${SECRET}`, { criteria: {} })],
    ["MikroORM's findOneOrFail", createError(`User not found (${SECRET})`, { getEntity: () => undefined })],
    ['Knex after a lost connection', new Error(`insert into \`a\` values ('${SECRET}') - Connection lost`)],
    ["Knex's long query", new Error(`select '${SECRET}', ${'`column`, '.repeat(200)} 1 from a - Connection lost`)],
    ['the Data API', createError(`Cannot parse ${SECRET}`, { name: 'ValidationException', $metadata: {} })],
    ["Supabase's result", catchError(() => checkHandlerResult({ data: null, error: supabaseError }))],
    [
      'a value with a long run of spaces, which a pattern must not backtrack through',
      createError(`invalid input: "${' '.repeat(1_000_000)}${SECRET}"`, { severity: 'ERROR', code: '22P02' }),
    ],
    [
      'a value that imitates a constraint',
      createError('invalid input: "x violates check constraint "ann""', { severity: 'ERROR', code: '22P02' }),
    ],
  ])('is omitted if it comes from %s', (_, error) => {
    const { message } = summarizeError(error)

    expect(message).toContain(OMITTED)
    expect(message).not.toContain('ann')
  })

  it.each([
    ["Check constraint 'positive' is violated.", 3819],
    ['Cannot add or update a child row: a foreign key constraint fails (`a`.`b`, CONSTRAINT `positive` FOREIGN', 1452],
  ])("names the constraint in MySQL's %j", (sqlMessage, errno) => {
    const error = createError(sqlMessage, { sqlMessage, sqlState: '23000', errno })

    expect(summarizeError(error).message).toBe(`SQLSTATE 23000, error ${errno}, constraint "positive" (${OMITTED})`)
  })
})
