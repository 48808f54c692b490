import { expect, test } from 'vitest'
import { suggestFix } from '../../../src/db/data-api/advice.js'

const target = { resourceArn: 'arn:cluster', secretArn: 'arn:secret', database: 'orders' }
const noCodes = { sqlState: undefined, errorNumber: undefined }

test('the Data API\'s "Multistatements" error gets the advice for a statement that MySQL cannot prepare', () => {
  const advice = suggestFix('ValidationException', "Multistatements aren't supported.", noCodes, target)

  expect(advice).toContain(suggestFix('DatabaseErrorException', '', { sqlState: 'HY000', errorNumber: 1295 }, target))
  expect(suggestFix('ValidationException', "The schema parameter isn't supported.", noCodes, target)).toBeUndefined()
})
