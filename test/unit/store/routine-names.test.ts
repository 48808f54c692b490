import { describe, expect, test } from 'vitest'
import { listPublicRoutines, requirePublicRoutines } from '../../../scripts/schema/public-sql.js'
import { chooseNames, parseRoutines } from '../../../scripts/schema/routines.js'
import { withInstalledNames, withUnicodeParameters } from '../../../src/store/mysql/routine-text.js'
import { isInstalledIn } from '../../../src/store/shared/manifest.js'
import { claimFields, readClaimField } from '../../../src/store/shared/claim-fields.js'

const take = 'CREATE PROCEDURE outbox.take(p_rows INT)\n  DO p_rows + 1'
const claim =
  'CREATE FUNCTION outbox.claim() RETURNS INT BEGIN CALL take(1); RETURN 1; END\n//\nGRANT EXECUTE ON FUNCTION outbox.claim TO a'
const wait = "CREATE PROCEDURE outbox.wait() DO SLEEP('1')"
const releasedNames = { claim: 'claim_v2', take: 'take_v2', wait: 'wait' }
const released = parseRoutines([take, claim, wait].map((text) => withInstalledNames(text, releasedNames)))
const resolveNames = (...texts: string[]) => chooseNames(parseRoutines(texts), released)

describe('the installed name of a MySQL routine', () => {
  test('is unchanged if only comments and whitespace change', () => {
    expect(resolveNames(`-- It's new.\n${take.replace(' + ', '\n+ -- take(2)\n')}`, claim, wait)).toEqual(releasedNames)
  })

  test('changes only for a modified routine and its callers', () => {
    expect(resolveNames(take.replace('+ 1', '+ 2'), claim, wait)).toEqual({
      claim: expect.stringMatching(/^claim_[0-9a-f]{8}$/) as string,
      take: expect.stringMatching(/^take_[0-9a-f]{8}$/) as string,
      wait: 'wait',
    })
  })

  test('changes if whitespace inside a string literal changes', () => {
    expect(resolveNames(wait.replace("'1'", "' 1'"))['wait']).not.toBe('wait')
  })

  test('cannot change for write_events, which services call', () => {
    const first = parseRoutines(['CREATE PROCEDURE outbox.write_events() DO 0'])
    expect(chooseNames(first, [])).toEqual({ write_events: 'write_events' })

    const changed = parseRoutines(['CREATE PROCEDURE outbox.write_events() DO 1'])
    expect(() => chooseNames(changed, first)).toThrow('only its comments and white space may change')
  })

  test('is substituted in a prepared CALL statement', () => {
    expect(withInstalledNames("SELECT 'CALL take(?)'", releasedNames)).toBe("SELECT 'CALL take_v2(?)'")
  })

  test('is substituted in calls and grants but not in columns, strings or comments', () => {
    const sql =
      "SELECT take (1), outbox.take(2), take, q.take, outbox.take.id, 'take(3)' -- take(4)\n//\nGRANT ALL ON PROCEDURE outbox.take"

    expect(withInstalledNames(sql, { take: 'T' })).toBe(
      "SELECT T (1), outbox.T(2), take, q.take, outbox.take.id, 'take(3)' -- take(4)\n//\nGRANT ALL ON PROCEDURE outbox.T",
    )
  })
})

describe('a public MySQL routine', () => {
  const send = 'CREATE PROCEDURE outbox.send_row() CALL helper()'
  const helper = 'CREATE PROCEDURE outbox.helper() DO 1'
  const names = chooseNames(parseRoutines([send, helper]), [])
  const installed = [send, helper].map((text) => withInstalledNames(text, names))
  const check = (...texts: string[]) => {
    const currentNames = Object.values(chooseNames(parseRoutines(texts), parseRoutines(installed)))
    const effects = currentNames.map((name) => ({ kind: 'routine', name }) as const)
    const files = { postgres: {}, mysql: { 'all.sql': { checksum: '', effects } } }
    requirePublicRoutines([`mysql ${names['send_row']}`], listPublicRoutines({ files }))
  }

  test('fails the check of public routines if a routine that it calls changes', () => {
    expect(() => check(send, helper.replace('1', '2'))).toThrow(`would be lost: mysql ${names['send_row']}.`)
  })

  test('passes the check of public routines after a change if its released version is also kept', () => {
    expect(() => check(send, helper.replace('1', '2'), ...installed)).not.toThrow()
  })
})

test("a MySQL routine's parameters and result use utf8mb4 unless they specify a character set", () => {
  const unicode = 'CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin'

  expect(
    withUnicodeParameters('f(a CHAR(36), b TEXT CHARACTER SET latin1) RETURNS LONGTEXT BEGIN DECLARE c TEXT; END'),
  ).toBe(`f(a CHAR(36) ${unicode}, b TEXT CHARACTER SET latin1) RETURNS LONGTEXT ${unicode} BEGIN DECLARE c TEXT; END`)
})

test('an upgrade script includes a file that one release changed and the next reverted', () => {
  const releases = ['aaaaaaaa', 'bbbbbbbb', 'aaaaaaaa'].map((checksum, index) => ({
    version: `0.${index}.0`,
    schemaVersion: index + 1,
    files: { postgres: { 'take.sql': checksum }, mysql: {} },
    mysqlGrants: {},
    mysqlTriggers: [],
  }))
  const file = { name: 'take.sql', checksum: 'a'.repeat(64) }

  expect([2, 3].map((from) => isInstalledIn(releases, from, 'postgres', file))).toEqual([false, true])
})

test('reading a claimed event with a null crashes field throws an error that names the field', () => {
  const values = claimFields.map(({ column }) => (column === 'crashes' ? null : '1'))

  expect(() => readClaimField.crashes(values)).toThrow('field "crashes" of a claimed event is not of type integer')
})
