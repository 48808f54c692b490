import { describe } from 'vitest'
import { testDirectHandlers } from '../support/direct-handlers.js'

describe('the handlers, connected directly to MySQL,', () => {
  testDirectHandlers('mysql')
})
