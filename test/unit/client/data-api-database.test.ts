import { expect, test } from 'vitest'
import { createDataApiDatabase } from '../../../src/client/drivers/data-api.js'

test.for([
  { options: { secretArn: 'arn:secret' }, missing: 'resourceArn' },
  { options: { database: 'shop' }, missing: 'resourceArn' },
  { options: { resourceArn: 'arn:cluster', database: 'shop' }, missing: 'secretArn' },
])('createDataApiDatabase($options) says that $missing is missing', ({ options, missing }) => {
  expect(() => createDataApiDatabase(options as never)).toThrow(
    `${missing} is missing: pass resourceArn, secretArn and database together`,
  )
})
