import { describe } from 'vitest'
import { testDirectHandlers } from '../support/local-stack/direct-handlers.js'

describe('the handlers, connected directly to MySQL,', () => {
  testDirectHandlers('mysql')
})
