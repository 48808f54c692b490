import { describe, expect, it, vi } from 'vitest'
import { createInbox } from '../../../src/client/drivers/prisma.js'

const tx = { $queryRaw: () => Promise.resolve([{ version: 'PostgreSQL', recorded: 1, markable: 1 }]) }
const TOO_LONG = new Error('{"code":"P6005","message":"transactions are limited to a max timeout of 15000ms"}')

function setUp(maxTimeoutMs: number) {
  const timeouts: (number | undefined)[] = []
  const $transaction = <Value>(work: (transaction: typeof tx) => Promise<Value>, options?: { timeout: number }) => {
    timeouts.push(options?.timeout)
    return (options?.timeout ?? 0) > maxTimeoutMs ? Promise.reject(TOO_LONG) : work(tx)
  }
  return { timeouts, inbox: createInbox<typeof tx>({ consumer: 'stock', database: { $transaction } }) }
}

describe("Prisma's transaction timeout", () => {
  const LONGEST_TIMER_MS = 2_147_483_647

  it('is turned off', async () => {
    const { timeouts, inbox } = setUp(Infinity)

    await inbox.handle('e1', () => Promise.resolve())

    expect(timeouts).toEqual([LONGEST_TIMER_MS])
  })

  it("stays at the client's setting if Prisma Accelerate rejects a longer one", async () => {
    const { timeouts, inbox } = setUp(15_000)
    const effect = vi.fn(() => Promise.resolve())

    await inbox.handle('e1', effect)
    await inbox.handle('e2', effect)

    expect(effect).toHaveBeenCalledTimes(2)
    expect(timeouts).toEqual([LONGEST_TIMER_MS, undefined, undefined])
  })
})
