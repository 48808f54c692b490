import { describe, expect, it } from 'vitest'
import { exitCode } from '../../../src/cli/output/exit-code.js'
import { describeFailure } from '../../../src/cli/output/failure.js'
import { ConfigurationError, SchemaError, SqlError } from '../../../src/core/model/errors.js'

const sqlError = (sqlState: string | undefined, message: string): SqlError =>
  new SqlError('permanent', message, { errorName: 'DatabaseErrorException', sqlState })

describe("the CLI's error reporting", () => {
  it('returns the usage exit code for a ConfigurationError', () => {
    expect(describeFailure(new ConfigurationError('OUTBOX_DATABASE', 'OUTBOX_DATABASE is not set.'))).toEqual({
      line: 'OUTBOX_DATABASE is not set',
      code: exitCode.usage,
    })
  })

  it('returns the schema exit code for a SchemaError', () => {
    expect(describeFailure(new SchemaError('version 2 is too new')).code).toBe(exitCode.schema)
  })

  it.each(['42P01', '42883', '3F000'])('suggests outbox migrate if the outbox is missing (SQLSTATE %s)', (state) => {
    const failure = describeFailure(sqlError(state, 'relation "outbox.meta" does not exist'))

    expect(failure.code).toBe(exitCode.schema)
    expect(failure.line).toMatch(/^no outbox was found. Run "outbox migrate": relation/)
  })

  it.each([
    [{ sqlState: '42P01' }, 'relation "ddl_log" does not exist'],
    [{ sqlState: '42P01' }, 'relation "public.meta_changes" does not exist'],
    [{ sqlState: '42883' }, 'function log_change() does not exist'],
    [{ errorNumber: 1146 }, "Table 'shop.changes' doesn't exist"],
    [{ errorNumber: 1305 }, 'PROCEDURE shop.log_change does not exist'],
  ])('does not report a missing outbox if an unrelated object is missing (%j, %s)', (codes, message) => {
    const error = new SqlError('permanent', message, { errorName: 'DatabaseError', ...codes })

    expect(describeFailure(error)).toEqual({ line: message, code: exitCode.schema })
  })

  it('returns the general failure exit code for errors unrelated to usage or the schema', () => {
    expect(describeFailure(sqlError('42501', 'permission denied'))).toEqual({
      line: 'permission denied',
      code: exitCode.failed,
    })
    expect(describeFailure(sqlError(undefined, 'no such secret')).code).toBe(exitCode.failed)
    expect(describeFailure('thrown text')).toEqual({ line: 'thrown text', code: exitCode.failed })
  })

  it('returns a single line even if the message contains control characters', () => {
    const { line } = describeFailure(new Error('first\n  second\tthird\u001b[2J.'))

    expect(line).toBe('first second third\\u001b[2J')
  })

  it('suggests AWS_PROFILE if credentials are missing', () => {
    const error = new Error('Could not load credentials from any providers')
    error.name = 'CredentialsProviderError'

    expect(describeFailure(error).line).toMatch(/set AWS_PROFILE/)
  })
})
