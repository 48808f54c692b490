import { beforeAll, describe, expect, it } from 'vitest'
import { entryPoints } from '../../scripts/build.mjs'
import { findEntryDeclarations, findBrokenExports, type Declarations } from '../rigs/releases/baseline/declarations.js'
import { findBrokenEntries, readLedger, sections } from '../rigs/releases/baseline/ledger.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { releasesToTest } from './support/releases.js'

it.each([
  ['JSON fields, exit codes, columns and function signatures', 'behavior'],
  ['CloudFormation resources that hold data', 'resources'],
] as const)('the build has no breaking changes to the released %s', async (_, section) => {
  expect(findBrokenEntries(readLedger(), section, await sections[section](process.cwd()))).toEqual([])
})

// The latest release has the exports of all earlier ones.
it.each(releasesToTest())('the current types are compatible with the exports of release %s', async (release) => {
  expect(findBrokenExports(findEntryDeclarations(await buildRelease(release)), { entryPoints, files: {} })).toEqual([])
})

describe('the type compatibility check', () => {
  const released = `
    interface Options { schema?: string; mode: 'a' | 'b' }
    interface Result { id: string; status: 'sent' | 'failed' }
    export declare class Writer { #private; write(key: string | number, options?: Options): Promise<Result[]> }
    export declare function handle<Tx extends object>(tx: Tx, effect: (id: string) => void): Tx
    export declare function read<Row>(): unknown extends Row ? boolean : Row
    export {}`
  const changes: readonly (readonly [name: string, from: string, to: string, problem?: string])[] = [
    ['a renamed internal type', 'Options', 'Settings'],
    ['a new optional property', 'schema?', 'table?: string; schema?'],
    ['a wider input', "'a' | 'b'", 'string'],
    ['a new field of a result', 'id: string;', 'id: string; at: Date;'],
    ['a new status', "'failed'", "'failed' | 'paused'"],
    ['a new method', '#private;', '#private; close(): void;'],
    ['a new argument of a callback', '(id: string)', '(id: string, attempt: number)'],
    ['a changed branch of a conditional type', '? boolean', '? number', 'read(): changed'],
    ['a removed export', 'function handle', 'function run', 'handle: removed'],
    ['a removed optional property', 'schema?: string;', '', '.schema: removed'],
    ['a new required property', 'schema?', 'table: string; schema?', '.table: is now required'],
    ['a removed union member', "'a' | 'b'", "'a'", '.mode: changed'],
    ['a narrower parameter of a method', 'string | number', 'string', '(argument 1): changed'],
    ['a new required parameter', '=> void)', '=> void, name: string)', '(argument 3): is now required'],
    ['a result that can now be missing', 'id: string;', 'id?: string;', '.id: changed'],
    ['a result that became read-only', 'Result[]', 'readonly Result[]', 'write(): changed'],
    ['a narrower constraint', 'extends object', 'extends Date', 'changed from object to Date'],
    ['a wider argument of a callback', '(id: string)', '(id: string | null)', '(argument 2)(argument 1): changed'],
  ]
  let problems: readonly string[]

  // Each change is an entry point of one program because loading the standard library is what takes time.
  beforeAll(() => {
    const declare = (edit: (from: string, to: string) => string): Declarations => ({
      entryPoints: Object.fromEntries(changes.map(([name]) => [`${name}/`, `${name}.d.ts`])),
      files: Object.fromEntries(changes.map(([name, from, to]) => [`${name}.d.ts`, edit(from, to)])),
    })
    problems = findBrokenExports(
      declare(() => released),
      declare((from, to) => released.replaceAll(from, to)),
    )
  })

  for (const [name, from, , problem] of changes) {
    it(`${problem === undefined ? 'accepts' : 'reports'} ${name}`, () => {
      expect(released).toContain(from)
      const found = problems.filter((text) => text.startsWith(`/${name}/`))

      if (problem === undefined) {
        expect(found).toEqual([])
      } else {
        expect(found.join('\n')).toContain(problem)
      }
    })
  }
})
