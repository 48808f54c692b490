// `doctor` can't detect a damaged adoption trigger, so adopting the table again must repair it.
import { expect, it } from 'vitest'
import { startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on } = rig
const adopt = (...args: string[]) => rig.cli(['adopt', '--table', 'box', ...args])
const write = (key: string) => admin.query(`INSERT INTO box (event_type, k, payload) VALUES ('A', '${key}', '{}')`)

/** Removes backslashes as a template literal does. Before 0.16.0, PostgreSQL scripts had no placeholder for them. */
const paste = (script: string) => script.replaceAll('<backslash>', '\\').replaceAll(/\\(.)/g, '$1')

it('repairing a pasted adoption script forwards the missed rows and new rows once', async () => {
  const where = ['--where', on(String.raw`k ~ '^(a|\d)'`, String.raw`k REGEXP '^(a|\\d)'`)]
  await rig.createTable()
  const { out: script } = await adopt(...where, '--print')
  await admin.script(paste(script))

  // The damaged condition no longer matches digits.
  await write('a')
  await write('7')
  expect(await rig.sourceIds()).toEqual(['1'])

  await admin.query(`DELETE FROM outbox.adoptions WHERE source = '${on('public', rig.databaseName)}.box'`)
  await adopt(...where)
  await adopt('--undo')
  await adopt(...where, '--pending', 'id = 2')
  await write('8')

  expect(await rig.sourceIds()).toEqual(['1', '2', '3'])
})
