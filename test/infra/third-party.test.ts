import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { thirdParty } from '../../scripts/third-party.mjs'

it('THIRD-PARTY.md lists the packages in the bundles (to update it: node scripts/third-party.mjs)', async () => {
  expect(readFileSync('THIRD-PARTY.md', 'utf8')).toBe(await thirdParty())
})
