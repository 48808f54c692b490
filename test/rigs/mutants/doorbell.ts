import type { Mutant } from './mutant.js'

/** Mutants for invoking the relay after a commit. */
export const mutantsOfTheDoorbell: readonly Mutant[] = [
  {
    name: 'share-the-ring-under-way',
    breaks: 'a ring joins an invocation that started before its commit, so the event can wait until the next tick',
    file: 'src/core/model/concurrency.ts',
    find: '      next = undefined\n      last = call()\n      await last\n',
    replace: '      last = call()\n      await last\n      next = undefined\n',
    killers: [
      {
        file: 'test/e2e/doorbell-client.test.ts',
        test: 'coalesces 100 calls into two Lambda',
      },
    ],
  },
  {
    name: 'leave-drizzle-without-a-ring',
    breaks: 'with the on-demand profile, an event committed through Drizzle waits for the daily tick',
    file: 'src/client/drivers/drizzle.ts',
    find: '      ringOnCommit(client)\n',
    replace: '',
    killers: [{ file: 'test/e2e/drizzle-on-demand.test.ts', test: 'commits and warns if invoking the relay fails' }],
  },
  {
    name: 'let-a-woken-relay-stay',
    breaks: 'each ring starts a relay that runs for a minute',
    file: 'lambdas/relay/index.ts',
    find: 'drain: isDoorbellInvocation(event)',
    replace: 'drain: isDoorbellInvocation(event) && false',
    killers: [{ file: 'test/e2e/local-stack.test.ts', test: 'the invoked relay exits' }],
  },
]
