import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { commandOf, isAlive } from './server/processes.js'

/** How long a stack may outlive the process that started it. */
const lookEveryMs = 500

/**
 * Returns once whoever started this process has ended, however it did: an `npx` that is killed tells nobody. It may be gone
 * already.
 */
export async function parentExited(): Promise<void> {
  const { ppid } = process
  const parents = await parentsOf(process.pid)
  if (parents === undefined) return
  while (process.ppid === ppid && (await Promise.all(parents.map(isAlive))).every(Boolean)) {
    await sleep(lookEveryMs, undefined, { ref: false })
  }
}

/**
 * The parent. npm and npx, and the shell that they start a command in, only stand between it and whoever ran them: that one
 * counts, too. Undefined if one of them is gone.
 */
async function parentsOf(pid: number): Promise<readonly number[] | undefined> {
  const { parent, session } = await originOf(pid)
  // The process was started from outside this container.
  if (parent === 0) return []
  // A process is born into the session of its parent, unless it begins its own. A parent of another session has only adopted it.
  if (session !== pid && session !== (await originOf(parent)).session) return undefined
  const isBetween = /^\S*sh -c |^(npm|npx) |[/\\](npm|npx|pnpm|yarn)(-cli)?(\.c?js)? /.test(`${await commandOf(parent)} `)
  if (!isBetween) return [parent]
  const before = await parentsOf(parent)
  return before && [parent, ...before]
}

async function originOf(pid: number): Promise<{ readonly parent: number; readonly session: number }> {
  try {
    // the command, which may hold anything, is in brackets; state, parent, group and session follow it
    const [, parent, session] = /^.*\) \S (\d+) \d+ (\d+)/s.exec(await readFile(`/proc/${pid}/stat`, 'utf8')) ?? []
    return { parent: Number(parent), session: Number(session) }
  } catch {
    // macOS does not tell sessions. There only the first process adopts others, and it starts no commands.
    const listed = await promisify(execFile)('ps', ['-o', 'ppid=', '-p', String(pid)]).catch(() => undefined)
    return { parent: Number(listed?.stdout ?? 0), session: pid === 1 ? 1 : 0 }
  }
}
