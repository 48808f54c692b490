import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { findBrokenMutants } from '../../rigs/mutants/broken.js'
import type { Mutant } from '../../rigs/mutants/mutant.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'

const FILES = {
  'lease.ts': 'export interface Lease { seconds: number }',
  'timer.ts': `
    import { sleep } from 'a-package'
    import type { Lease } from './lease.js'
    export class Timer {
      #margin = 1
      stop(reason: string) {}
      renew(lease: Lease) {
        const duration = 100
        return duration
      }
    }`,
  'renew.sql': 'CREATE FUNCTION renew(p_seconds integer) RETURNS integer RETURN 100',
}

const root = createSuiteFolder()
for (const [file, text] of Object.entries(FILES)) {
  writeFileSync(path.join(root, file), text)
}

function createMutant(replace: string, overrides: Partial<Mutant> = {}): Mutant {
  return { name: 'example', breaks: '', killers: [], file: 'timer.ts', find: '100', replace, ...overrides }
}

const BROKEN: readonly [string, Mutant, string][] = [
  ['reads a renamed variable', createMutant('old'), ': old.'],
  ["reads another function's variable", createMutant('reason'), ': reason.'],
  ['has a stale shorthand property', createMutant('{ old }'), ': old.'],
  ['declares a variable under its old name', createMutant('old = 0', { find: 'duration = 100' }), ': duration.'],
  ['reads a renamed private field', createMutant('this.#old'), ': #old.'],
  ['reads a renamed member of an imported type', createMutant('lease.old'), ': old.'],
  ['destructures a renamed member', createMutant('0, { old } = lease'), ': old.'],
  ['passes a renamed key', createMutant('this.renew({ ...lease, old: 0 })'), ': old.'],
  [
    'has an undeclared name in its "also" replacement',
    createMutant('0', { also: { find: '{}', replace: '{ old }' } }),
    ': old.',
  ],
  ['reads a renamed SQL parameter', createMutant('p_old', { file: 'renew.sql' }), ': p_old.'],
  ['changes nothing', createMutant('100'), 'changes nothing'],
  ['searches for text that is not in the file', createMutant('0', { find: '200' }), 'has its text 0 times'],
]
const VALID: readonly [string, Mutant][] = [
  ['uses declared names', createMutant('lease.seconds + this.#margin')],
  ['uses globals and packages', createMutant('sleep.for(Math.abs(process.pid), undefined)')],
  ['declares its own names', createMutant('[{ count: 1 }].map(({ count }) => count)')],
  ['has a type error but no undeclared names', createMutant('this.stop(null)')],
  ['uses a declared SQL parameter', createMutant('p_seconds', { file: 'renew.sql' })],
]

// Check all mutants together because each call starts a compiler.
const mutants = [...BROKEN, ...VALID].map(([, mutant]) => mutant)
const problems = findBrokenMutants(mutants, root)

test.each(BROKEN)('findBrokenMutants reports a mutation testing edit that %s', (_, mutant, message) => {
  expect(problems.get(mutant)).toContain(message)
})

test.each(VALID)('findBrokenMutants accepts a mutation testing edit that %s', (_, mutant) => {
  expect(problems.get(mutant)).toBeUndefined()
})
