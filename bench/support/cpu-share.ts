import { setTimeout as pause } from 'node:timers/promises'
import { stackSettings } from '../../src/config/stack-settings.js'
import type { BenchTools } from './run.js'

/** Lambda gives a function one vCPU at 1,769 MB, which is what a helper has. */
const RELAY_CPU_SHARE = stackSettings.relayMemory.default / 1769
const RUN_MS = 10

/** Each stop is in proportion to the time that the processes really ran, because timers are late on a busy machine. */
export function holdToCpuShare(tools: BenchTools, signalAll: (signal: 'SIGSTOP' | 'SIGCONT') => void): void {
  const ended = new AbortController()
  const hold = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      const startMs = performance.now()
      await pause(RUN_MS)
      signalAll('SIGSTOP')
      await pause((performance.now() - startMs) * (1 / RELAY_CPU_SHARE - 1))
      signalAll('SIGCONT')
    }
  }
  const holding = hold()
  tools.atEnd(() => {
    ended.abort()
    return holding
  })
}
