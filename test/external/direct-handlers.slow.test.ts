import { describe } from 'vitest'
import { testDirectHandlers } from '../support/local-stack/direct-handlers.js'

describe('the handlers with a direct MySQL connection', () => {
  testDirectHandlers('mysql')
})
