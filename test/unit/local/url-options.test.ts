import { describe, expect, it } from 'vitest'
import { useExistingMysql } from '../../../src/local/mysql/server.js'
import { createRemoteSecrets } from '../../../src/local/secrets/remote.js'

describe.each([
  ['--mysql-url', useExistingMysql],
  ['secretsEndpoint', createRemoteSecrets],
])('an invalid %s', (option, open) => {
  it.each([
    ['postgres://app:hunter2@127.0.0.1', '"postgres://***"'],
    ['mysql://app:hunter2#@127.0.0.1', '"mysql://***"'],
    ['mysql://app:hunter2', '"mysql://***"'],
    ['mysql://127.0.0.1?pwd=hunter2', '"mysql://***"'],
    ['app:hunter2@127.0.0.1', '"***"'],
    ['Server=127.0.0.1;Pwd=hunter2', '"***"'],
    ['mysql://127.0.0.1:3306', '"mysql://127.0.0.1:3306"'],
    ['localhost:4600', '"localhost:4600"'],
    [new URL('postgres://app:hunter2@127.0.0.1'), '"postgres://***"'],
    [3306, '"3306"'],
  ])('with the value %s is shown as %s in the error', (value, maskedValue) => {
    expect(() => open(value as string)).toThrow(`${option} is ${maskedValue}, but must `)
  })
})
