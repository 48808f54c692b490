// Each warning is emitted once per process, so every test uses a different mistake.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'

function spyOnWarnings() {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  return warn
}

async function write(outboxOptions: unknown, writeOptions?: unknown) {
  const outbox = createOutbox(outboxOptions as never)
  const { events } = await recordTransaction({ query: vi.fn() }, (tx) =>
    outbox.write(tx, [{ eventType: 'A', payload: {} }], writeOptions as never),
  )
  return events
}

function throwUnsupported(): never {
  throw new Error('not supported')
}

describe('createOutbox', () => {
  it.each([
    ['schemaName', 'schema'],
    ['outbox_schema', 'schema'],
    ['shema', 'schema'],
    ['schmea', 'schema'],
    ['schemma', 'schema'],
    ['scheka', 'schema'],
    ['defaultHeader', 'defaultHeaders'],
    ['default_headers', 'defaultHeaders'],
  ])('warns once that %s might mean %s', async (name, intendedName) => {
    const warn = spyOnWarnings()

    await write({ [name]: 'first' })
    await write({ [name]: 'second' })

    expect(warn.mock.calls).toEqual([
      [`createOutbox ignores the unknown option "${name}". Did you mean ${intendedName}?`, 'OutboxWarning'],
    ])
  })

  it.each([
    ['a string argument', 'secret'],
    [
      'defaultHeaders because it is async',
      { defaultHeaders: async () => ({ authorization: await Promise.resolve('secret') }) },
    ],
    ['defaultHeaders because it is not a function', { defaultHeaders: { authorization: 'secret' } }],
  ])('warns once that it ignores %s, and never reveals the value', async (problem, options) => {
    const warn = spyOnWarnings()

    const events = [await write(options), await write(options)]

    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`ignores ${problem}`), 'OutboxWarning')
    expect(JSON.stringify([events, warn.mock.calls])).not.toContain('secret')
  })

  it.each<[string, () => unknown]>([
    ['an HTTP configuration', () => ({ scheme: 'https', headers: {}, defaultHeaders: null })],
    ['a configuration file', () => ({ $schema: 'config.schema.json', _schema: {} })],
    ['a database configuration', () => ({ schemas: [], schemaVersion: 2, schemaFilter: 'public', dbSchema: 'shop' })],
    ['a similar name next to the correct one', () => ({ schema: 'outbox', schema_name: 'shop' })],
    [
      'a strict proxy',
      () =>
        new Proxy(
          {},
          { get: (_, key) => (key === 'schema' ? 'outbox' : throwUnsupported()), ownKeys: throwUnsupported },
        ),
    ],
  ])('accepts %s without a warning', async (_, createOptions) => {
    const warn = spyOnWarnings()

    expect(await write(createOptions())).toHaveLength(1)
    expect(warn).not.toHaveBeenCalled()
  })
})

describe('outbox.write', () => {
  it.each(['onDuplicates', 'on_duplicate', 'onDupliacte', 'throwOnDuplicate'])('warns once about %s', async (name) => {
    const warn = spyOnWarnings()

    await write({}, { [name]: 'throw' })
    await write({}, { [name]: 'throw' })

    expect(warn.mock.calls).toEqual([
      [`outbox.write ignores the unknown option "${name}". Did you mean onDuplicate?`, 'OutboxWarning'],
    ])
  })

  it.each([1, null, 'correlation-7', { userId: 'ana', isDuplicate: false, schema: 'shop' }, { onDuplicate: 'throw' }])(
    'accepts %j as its third argument without a warning',
    async (options) => {
      const warn = spyOnWarnings()

      expect(await write({}, options)).toHaveLength(1)
      expect(warn).not.toHaveBeenCalled()
    },
  )

  it('succeeds if process.emitWarning throws', async () => {
    const warn = spyOnWarnings().mockImplementation(throwUnsupported)

    expect(await write({}, { ifDuplicate: 'throw' })).toHaveLength(1)
    expect(warn).toHaveBeenCalledOnce()
  })
})
