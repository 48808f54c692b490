import { randomUUID } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { resolveSelector } from '../../../src/operations/actions/erase.js'
import { continueErasure } from '../../../src/store/erasure/erasure.js'
import { isMysql, mysqlUrl } from '../../support/database/engine.js'
import { freshDatabase } from '../../support/database/postgres.js'
import { mysqlQueueRig, type QueueRig, queueRig } from '../../support/database/queue-rig.js'

/** The shared server has the C locale, where case applies only to the letters A to Z. */
async function createPostgresRig(locale: string): Promise<QueueRig> {
  const database = await freshDatabase('letter_case', undefined, `TEMPLATE template0 ${locale}`)
  return queueRig(database.url())
}

async function createRigs(): Promise<Record<string, QueueRig>> {
  if (isMysql) {
    return { 'simple case mapping': mysqlQueueRig(mysqlUrl) }
  }

  // Older servers have only the operating system's locales.
  const [server] = await (await freshDatabase('version')).query('SHOW server_version_num')
  if (Number(server?.['server_version_num']) < 170_000) {
    return { 'simple case mapping': await createPostgresRig(`LOCALE 'C.UTF-8'`) }
  }
  return {
    'simple case mapping': await createPostgresRig(`LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8'`),
    'an ICU collation': await createPostgresRig(`LOCALE_PROVIDER icu ICU_LOCALE 'en-US'`),
  }
}

const rigs = await createRigs()

const escapeNonAscii = (json: string): string =>
  json.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

async function erase(rig: QueueRig, containing: string, partialMatches?: 'erase'): Promise<void> {
  const erasure = {
    selector: { containing, partialMatches },
    actor: 'test',
    reason: 'request 88',
    request: randomUUID(),
  }
  for (let steps = 0; steps < 40; steps++) {
    if ((await continueErasure(rig.executor, 'outbox', erasure)).done) {
      return
    }
  }
  throw new Error('the erasure does not end')
}

describe.each(Object.entries(rigs))('an erasure by text with %s', (_, rig) => {
  const insert = (payload: string) =>
    rig.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('Made', $1)`, [payload])
  const readPayloads = async () =>
    (await rig.query<{ payload: string }>('SELECT payload FROM outbox.events')).map(({ payload }) => payload).sort()
  const clear = () => rig.clear(['a'], [{ eventType: 'Made', to: 'a' }])

  test.each([
    ['a dotted capital I', 'mehmet ali', 'MEHMET ALİ', 'MEHMET ALÌ'],
    ['a capital sigma that ends a word', 'Νικος Παπας', 'ΝΙΚΟΣ ΠΑΠΑΣ', 'ΝΙΚΟΣ ΠΑΠΑΖ'],
    ['a final sigma', 'ΝΙΚΟΣ ΠΑΠΑΣ', 'Νικος Παπας', 'Νικος Παπαζ'],
    ['a sigma that ends only the search text', 'ΑΝΑΣΤΑΣ', 'Αναστασία', 'Αναστατία'],
    ['a capital sharp s', 'strauß', 'STRAUẞ', 'STRAUSS'],
    ['a titlecase digraph', 'ǆemal bijedić', 'ǅemal Bijedić', 'ǈemal Bijedić'],
    ['a capital with an iota subscript', 'ᾠδεῖον', 'ᾨδεῖον', 'Ὠδεῖον'],
    ['a kelvin sign', 'kelvin', '\u212Aelvin', '\u212Belvin'],
    ['an angstrom sign', 'ångström', '\u212Bngström', 'Angström'],
  ])('erases a name with %s, whether or not it is escaped', async (letter, containing, name, otherName) => {
    const spell = (text: string) => [`{"name": "${text}"}`, escapeNonAscii(`{"name": "${text}"}`)]
    await clear()
    for (const payload of [...spell(name), ...spell(otherName)]) {
      await insert(payload)
    }

    await erase(rig, containing, letter.includes('only the search text') ? 'erase' : undefined)

    expect(await readPayloads()).toEqual(spell(otherName).sort())
  })

  test('erases a name whose escape was copied from the payload', async () => {
    await clear()
    await insert(String.raw`{"name": "\u0130brahim"}`)

    await erase(rig, String.raw`\u0130brahim`)

    expect(await readPayloads()).toEqual([])
  })

  test.each(['Ⱥ', 'Ⱦ'])("doesn't erase a name that matches only up to the letter %s", async (letter) => {
    await clear()
    await insert(`{"name": "Mary ${letter}nn"}`)

    const outcome = await erase(rig, `Mary ${letter}lice`).catch((error: unknown) => String(error))

    expect(await readPayloads()).toHaveLength(1)
    expect(outcome).toEqual(rig.engine === 'mysql' ? expect.stringContaining('must not include') : undefined)
  })

  test.runIf(rig.engine === 'mysql').each(['Ⱥ', 'Ⱦ'])('rejects the letter %s in a call from SQL', async (letter) => {
    await clear()
    await insert(`{"name": "Mary ${letter}nn"}`)
    const selector = JSON.stringify({ containing: `Mary ${letter}lice` })

    const erasing = rig.query(`CALL outbox.erase($1, 'test', 'request 88', $2)`, [selector, randomUUID()])

    await expect(erasing).rejects.toThrow('containing must not include U+023A or U+023E')
    expect(await readPayloads()).toHaveLength(1)
  })

  test.runIf(rig.engine === 'mysql')('names the flag when it rejects search text with Ⱥ', async () => {
    await clear()
    const flags = {
      ids: '--id',
      aggregateId: '--aggregate',
      aggregateType: '--aggregate-type',
      orderingKey: '--key',
      containing: '--containing',
    }

    const resolving = resolveSelector(rig.executor, 'outbox', { containing: 'Mary Ⱥlice' }, flags)

    await expect(resolving).rejects.toThrow('--containing must not include Ⱥ or Ⱦ on MySQL')
  })

  test.runIf(rig.engine === 'mysql')("deletes the writer's lock on a key with the other sigma", async () => {
    await clear()
    await rig.write('Made', 'ΝΙΚΟΣ ΠΑΠΑΣ')
    const readLocks = () => rig.query(`SELECT lock_key FROM outbox.writer_locks WHERE is_lock AND kind = 'ordering'`)
    expect(await readLocks()).toHaveLength(1)

    await erase(rig, 'Νικος Παπας')

    expect(await readLocks()).toEqual([])
  })
})
