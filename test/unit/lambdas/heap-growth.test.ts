import v8 from 'node:v8'
import { afterEach, expect, it, vi } from 'vitest'
import { configureHeapGrowth } from '../../../lambdas/relay/heap-growth.js'

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

it.each([
  [undefined, []],
  ['192', []],
  ['256', ['--heap-growing-percent=100']],
  ['1769', ['--heap-growing-percent=100']],
])('a relay function with a memory size of %s sets the V8 flags %j', (memoryMb, flags) => {
  vi.stubEnv('AWS_LAMBDA_FUNCTION_MEMORY_SIZE', memoryMb)
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue()

  configureHeapGrowth()

  expect(setFlags.mock.calls.flat()).toEqual(flags)
})
