import { expect, it } from 'vitest'
import { toPrintableUrl } from '../../../src/local/console/console.js'

it.each([
  ['mysql://root:any@127.0.0.1:3306/app', 'mysql://root:any@127.0.0.1:3306/app'],
  ['mysql://ann:secret@127.0.0.1:3306/app', 'mysql://ann@127.0.0.1:3306/app'],
])("the local console's commands specify %s as %s", (databaseUrl, printed) => {
  expect(toPrintableUrl(databaseUrl)).toBe(printed)
})
