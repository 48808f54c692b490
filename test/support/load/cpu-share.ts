import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { stackSettings } from '../../../src/config/stack-settings.js'

/** Lambda gives a function one vCPU at 1,769 MB, which is what a helper has. */
const RELAY_CPU_SHARE = stackSettings.relayMemory.default / 1769
const RUN_MS = 10
/** Linux reports CPU time in units of 10 ms. */
const TICK_MS = 10

/**
 * Stops a process whenever it has used more than the relay's CPU share, like a cgroup quota. It counts the CPU time of
 * all threads instead of elapsed time, so other work on the machine has little effect.
 */
export function limitCpuTime(tools: RunTools, child: ChildProcess): void {
  const readCpuMs = (): number => {
    const fields = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? []
    const [user, system] = fields.slice(11)
    return TICK_MS * (Number(user) + Number(system))
  }

  let last = { atMs: performance.now(), usedMs: readCpuMs() }
  let creditMs = 0
  const timer = setInterval(() => {
    const now = { atMs: performance.now(), usedMs: readCpuMs() }
    creditMs = Math.min(2 * TICK_MS, creditMs + (now.atMs - last.atMs) * RELAY_CPU_SHARE - (now.usedMs - last.usedMs))
    last = now
    child.kill(creditMs < 0 ? 'SIGSTOP' : 'SIGCONT')
  }, RUN_MS)

  child.once('exit', () => clearInterval(timer))
  tools.atEnd(() => {
    clearInterval(timer)
    return Promise.resolve(child.kill('SIGCONT'))
  })
}
