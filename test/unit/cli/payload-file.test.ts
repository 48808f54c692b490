import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { readCorrection } from '../../../src/cli/options/correction.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'

const payloadFile = path.join(createSuiteFolder(), 'event.json')

function read(contents: string | Buffer): unknown {
  writeFileSync(payloadFile, contents)
  return readCorrection({ payloadFile }).values
}

describe('--payload-file', () => {
  const payload = '{ "text": "Größe 📦 \uFFFD" }\r\n'

  it.each([
    ['UTF-8', payload],
    ['UTF-8 with a byte order mark', `\uFEFF${payload}`],
    ['UTF-16LE with a byte order mark', Buffer.from(`\uFEFF${payload}`, 'utf16le')],
    ['UTF-16BE with a byte order mark', Buffer.from(`\uFEFF${payload}`, 'utf16le').swap16()],
  ])('reads %s', (_, contents) => {
    expect(read(contents)).toEqual({ payload })
  })

  it.each([
    ['Latin-1', Buffer.from('"ö"', 'latin1')],
    ['UTF-16 without a byte order mark', Buffer.from('{}', 'utf16le')],
  ])('rejects %s', (_, contents) => {
    expect(() => read(contents)).toThrow('UTF-8')
  })
})
