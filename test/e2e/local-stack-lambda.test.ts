import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { LocalFunction } from '../../src/local/lambda/local-function.js'
import { resolveBuiltFile } from '../../src/local/lambda/package-root.js'
import { isAlive } from '../../src/local/server/processes.js'

/** A handler whose behavior is controlled by its event. It runs in the same host as the real handlers. */
const HANDLER = `
let invocations = 0
export const handler = async (event, context) => {
  invocations += 1
  console.log(JSON.stringify({ said: event.say, invocations }))
  if (event.warn) console.error(event.warn)
  if (event.fail) throw Object.assign(new Error(event.fail), { name: 'ConfigurationError' })
  if (event.exit !== undefined) process.exit(event.exit)
  if (event.hang) await new Promise(() => setInterval(() => {}, 1000))
  if (event.spin) for (;;) {}
  if (event.waitMs) await new Promise((resolve) => setTimeout(resolve, event.waitMs))
  const remaining = context.getRemainingTimeInMillis()
  const later = await new Promise((resolve) => setTimeout(() => resolve(context.getRemainingTimeInMillis()), event.measureMs ?? 0))
  return { pid: process.pid, invocations, remaining, later, id: context.awsRequestId, name: context.functionName, memory: context.memoryLimitInMB, home: process.env.SECRET_OF_THIS_COMPUTER ?? null }
}`

interface HandlerResult {
  readonly pid: number
  readonly invocations: number
  readonly remaining: number
  readonly later: number
  readonly id: string
  readonly name: string
  readonly memory: string
  readonly home: string | null
}

let directory: string
const functions: LocalFunction[] = []

function createFunction(
  lines: { push(line: string): unknown } = [],
  timeoutSeconds = 100,
  bundle = 'handler.mjs',
): LocalFunction {
  const localFunction = new LocalFunction(
    {
      name: 'probe',
      hostPath: resolveBuiltFile('local', 'lambda-host.mjs'),
      modulePath: join(directory, bundle),
      environment: {
        PATH: process.env['PATH']!,
        AWS_LAMBDA_FUNCTION_NAME: 'probe',
        AWS_LAMBDA_FUNCTION_MEMORY_SIZE: '256',
      },
      timeoutSeconds,
    },
    (line) => lines.push(line),
  )
  functions.push(localFunction)
  return localFunction
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'outbox-lambda-test-'))
  await writeFile(join(directory, 'handler.mjs'), HANDLER)
  await writeFile(join(directory, 'broken.mjs'), 'throw new Error("no such setting")')
  process.env['SECRET_OF_THIS_COMPUTER'] = 'x'
})
afterAll(async () => {
  delete process.env['SECRET_OF_THIS_COMPUTER']
  await Promise.all(functions.map((localFunction) => localFunction.stop()))
  await rm(directory, { recursive: true })
})

describe('an emulated Lambda function', () => {
  it("returns each invocation's own result and log lines when it reuses a process", async () => {
    const lines: string[] = []
    const probe = createFunction(lines)

    const first = await probe.invoke({ say: 'one' })
    const second = await probe.invoke({ say: 'two' })

    expect(first.error).toBeNull()
    expect(first.logs).toEqual(['{"said":"one","invocations":1}'])
    expect(second.logs).toEqual(['{"said":"two","invocations":2}'])
    expect(lines).toEqual(['probe {"said":"one","invocations":1}', 'probe {"said":"two","invocations":2}'])

    const result = first.result as HandlerResult
    expect(result).toMatchObject({ id: first.requestId, name: 'probe', memory: '256', home: null })
    // The second invocation reuses the idle process.
    expect((second.result as HandlerResult).pid).toBe(result.pid)
  })

  it('counts down from its timeout in getRemainingTimeInMillis()', async () => {
    const probe = createFunction([], 100)
    await probe.invoke()

    const startedAtMs = Date.now()
    const { remaining, later } = (await probe.invoke({ measureMs: 200 })).result as HandlerResult

    expect(later).toBeGreaterThanOrEqual(100_000 - (Date.now() - startedAtMs))
    expect(remaining).toBeLessThanOrEqual(100_000)
    expect(remaining - later).toBeGreaterThanOrEqual(190)
  })

  it.each(['hang', 'spin'])(
    'kills a handler that would %s forever at its timeout, then starts a new process',
    async (mode) => {
      // Use a fake clock so that only the stuck invocation can time out.
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
      onTestFinished(() => void vi.useRealTimers())
      const log = { push: (): void => undefined }
      const probe = createFunction(log, 1)
      const { pid } = (await probe.invoke()).result as HandlerResult

      const invocation = probe.invoke({ [mode]: true, say: mode })
      await new Promise<void>((resolve) => (log.push = resolve))
      await vi.advanceTimersByTimeAsync(1000)
      const killed = await invocation

      expect(killed.error).toEqual({ name: 'Sandbox.Timedout', message: 'Task timed out after 1.00 seconds' })
      expect(killed.result).toBeNull()
      expect(killed.logs).toEqual([`{"said":"${mode}","invocations":2}`])
      expect(killed.durationMs).toBe(1000)

      expect((await probe.invoke()).result).toMatchObject({ invocations: 1 })
      vi.useRealTimers()
      await expect.poll(() => isAlive(pid)).toBe(false)
    },
  )

  it('fails the invocation but keeps the process if the handler throws', async () => {
    const lines: string[] = []
    const probe = createFunction(lines)

    const failed = await probe.invoke({ fail: 'OUTBOX_SOURCE is wrong' })

    expect(failed.error).toEqual({ name: 'ConfigurationError', message: 'OUTBOX_SOURCE is wrong' })
    expect(lines.at(-1)).toBe(`probe invocation ${failed.requestId} failed: ConfigurationError: OUTBOX_SOURCE is wrong`)
    expect((await probe.invoke()).result).toMatchObject({ invocations: 2 })
  })

  it('fails the invocation and starts a new process if the process exits or is killed', async () => {
    const lines: string[] = []
    const probe = createFunction(lines)

    expect((await probe.invoke({ exit: 3 })).error).toEqual({
      name: 'Runtime.ExitError',
      message: 'Runtime exited with error: exit status 3',
    })

    const hanging = probe.invoke({ hang: true, say: 'at work' })
    await expect.poll(() => lines.at(-1)).toContain('at work')
    probe.processes[0]!.signal('SIGKILL')
    expect((await hanging).error).toEqual({
      name: 'Runtime.ExitError',
      message: 'Runtime exited with error: signal SIGKILL',
    })

    expect((await probe.invoke()).result).toMatchObject({ invocations: 1 })
  })

  it('runs overlapping invocations in separate processes', async () => {
    const probe = createFunction()
    const invocations = await Promise.all([probe.invoke({ waitMs: 300 }), probe.invoke({ waitMs: 300 })])

    const pids = invocations.map(({ result }) => (result as HandlerResult).pid)
    expect(new Set(pids).size).toBe(2)
    expect(probe.processes.map(({ pid }) => pid).sort()).toEqual(pids.sort())

    await probe.stop()
    expect(await Promise.all(pids.map(isAlive))).toEqual([false, false])
  })

  it('fails the invocation with the load error if its bundle is missing or throws on import', async () => {
    expect((await createFunction([], 5, 'broken.mjs').invoke()).error).toEqual({
      name: 'Error',
      message: 'no such setting',
    })
    expect((await createFunction([], 5, 'absent.mjs').invoke()).error).toMatchObject({
      message: expect.stringContaining('absent.mjs') as string,
    })
  })
})
