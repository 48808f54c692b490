import { describe, expect, it } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'
import { recordTransaction } from '../../../src/local/testing.js'

async function write(outboxOptions: unknown, writeOptions?: unknown) {
  const outbox = createOutbox(outboxOptions as never)
  const { events } = await recordTransaction({}, (tx) =>
    outbox.write(tx as never, [{ eventType: 'A', payload: {} }], writeOptions as never),
  )
  return events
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
  ])('rejects %s and suggests %s', (name, intendedName) => {
    expect(() => createOutbox({ [name]: 'shop' })).toThrow(`unknown option "${name}". Did you mean ${intendedName}?`)
  })

  it.each<[string, unknown, string]>([
    ['a string argument', 'secret', 'options'],
    ['an async defaultHeaders', { defaultHeaders: async () => await Promise.resolve({}) }, 'defaultHeaders'],
    ['an object as defaultHeaders', { defaultHeaders: { authorization: 'secret' } }, 'defaultHeaders'],
  ])('rejects %s without revealing a value', async (_, options, setting) => {
    const written = write(options)

    await expect(written).rejects.toMatchObject({ code: 'Configuration', setting })
    await expect(written).rejects.not.toThrow('secret')
  })

  it.each([
    ['an HTTP configuration', { scheme: 'https', headers: {}, defaultHeaders: null }],
    ['a configuration file', { $schema: 'config.schema.json', _schema: {} }],
    ['a database configuration', { schemas: [], schemaVersion: 2, schemaFilter: 'public', dbSchema: 'shop' }],
    ['a similar name next to the correct one', { schema: 'outbox', schema_name: 'shop' }],
  ])('accepts %s', async (_, options) => {
    expect(await write(options)).toHaveLength(1)
  })
})

describe('outbox.write', () => {
  it.each(['onDuplicates', 'on_duplicate', 'onDupliacte', 'throwOnDuplicate', 'skipDuplicates'])(
    'rejects the option %s',
    async (name) => {
      await expect(write({}, { [name]: 'skip' })).rejects.toThrow(`unknown option "${name}". Did you mean onDuplicate?`)
    },
  )

  it.each(['skip', 'throw'])('rejects "%s" instead of an options object', async (value) => {
    await expect(write({}, value)).rejects.toThrow('options must be an object: { onDuplicate }')
  })

  it.each([1, null, 'correlation-7', { userId: 'ana', isDuplicate: false, schema: 'shop' }, { onDuplicate: 'throw' }])(
    'accepts %j as its third argument',
    async (options) => {
      expect(await write({}, options)).toHaveLength(1)
    },
  )
})
