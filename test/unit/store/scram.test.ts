import { describe, expect, it } from 'vitest'
import {
  alternateName,
  MAX_INSTALLATION_CHARACTERS,
  userName,
  userRoles,
} from '../../../src/core/model/database-user.js'
import { isPlainPassword, generatePassword } from '../../../src/secrets/login.js'
import { scramVerifier } from '../../../src/store/postgres/scram.js'

describe('a SCRAM verifier', () => {
  it('is what PostgreSQL stores for the password and salt of RFC 7677', () => {
    expect(scramVerifier('pencil', Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'))).toBe(
      'SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=',
    )
  })

  it('has a new salt each time', () => {
    expect(scramVerifier('pencil')).not.toBe(scramVerifier('pencil'))
  })
})

describe('a new password', () => {
  it('has 40 random characters with at least two each of uppercase, lowercase, digits and symbols', () => {
    const passwords = Array.from({ length: 100 }, generatePassword)

    for (const pattern of [/^[\w.]{40}$/, /[A-Z].*[A-Z]/, /[a-z].*[a-z]/, /\d.*\d/, /[_.].*[_.]/]) {
      for (const password of passwords) {
        expect(password).toMatch(pattern)
      }
    }
    expect(new Set(passwords).size).toBe(100)
    expect(passwords.every(isPlainPassword)).toBe(true)
  })

  it('passes isPlainPassword only if it is non-empty printable ASCII', () => {
    expect(isPlainPassword('a b~!"\\')).toBe(true)
    for (const password of ['', 'café', 'a\nb', '\u00a0']) {
      expect(isPlainPassword(password)).toBe(false)
    }
  })
})

describe("a Lambda function's database user for password rotation", () => {
  it('alternates between names with and without the _2 suffix', () => {
    expect(alternateName('orders_relay')).toBe('orders_relay_2')
    expect(alternateName('orders_relay_2')).toBe('orders_relay')
  })

  it("has an alternate name that fits MySQL's 32-character limit", () => {
    const installation = 'o'.repeat(MAX_INSTALLATION_CHARACTERS)
    const names = userRoles.map((role) => alternateName(userName(installation, role)))

    expect(Math.max(...names.map((name) => name.length))).toBe(32)
  })
})
