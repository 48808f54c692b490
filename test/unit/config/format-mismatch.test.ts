import { expect, test } from 'vitest'
import { getTargetsByName } from '../../../src/config/destinations.js'
import { findFormatMismatches } from '../../../src/config/format-mismatch.js'
import { routing } from '../../../src/config/routing.js'
import type { Destination } from '../../../src/destinations/kinds.js'

const queue = { type: 'sqs', queueUrl: 'https://sqs.example.com/1/shipping' } as const
const raw = { ...queue, format: 'raw' } as const
const hook = { type: 'webhook', url: 'https://example.com/a' } as const

test.each<[string, number, Destination, Destination, string[]]>([
  ['the same queue and a different format', 1, raw, queue, ['first']],
  ['the same queue and format', 0, raw, raw, ['first']],
  ['the default format specified explicitly', 0, queue, { ...queue, format: 'cloudevents' }, ['first']],
  ['the same queue, a different format and an explicit route', 0, raw, queue, ['first', 'second']],
  ['a different queue and format', 0, raw, { ...queue, queueUrl: `${queue.queueUrl}-2` }, ['first']],
  ['the same webhook and a different format', 1, hook, { ...hook, format: 'binary' }, ['first']],
  ["another path on a webhook's host", 0, hook, { ...hook, url: `${hook.url}/b`, format: 'raw' }, ['first']],
])('a second destination with %s causes %i format mismatch warning(s)', (_, warnings, first, second, to) => {
  const stored = {
    ...routing(['first', 'second'], [{ eventType: '*', to }]),
    targets: getTargetsByName({ first, second }),
  }

  expect(findFormatMismatches({ first, second }, stored)).toHaveLength(warnings)
})

test('queues that have not been created yet cause no format mismatch warning', () => {
  expect(findFormatMismatches({ raw, queue }, routing(['raw', 'queue'], []))).toEqual([])
})
