import { ACCOUNT, REGION } from '../protocol/service-call.js'
import { ExecutionEnvironment, type FunctionDefinition, type InvocationResult } from './execution-environment.js'
import type { FunctionError } from './host-protocol.js'

/** A function as Lambda runs it: an invocation gets an idle process if there is one, else a new one. */
export class LocalFunction {
  readonly name: string
  readonly #definition: FunctionDefinition
  readonly #log: (line: string) => void
  readonly #environments = new Set<ExecutionEnvironment>()
  readonly #killed = new WeakSet<ExecutionEnvironment>()
  #isStopped = false

  /** `log` gets every line that a process of it writes, after the function's name. */
  constructor(definition: FunctionDefinition, log: (line: string) => void) {
    this.name = definition.name
    this.#definition = definition
    this.#log = log
  }

  /** Its living processes, oldest first. */
  get processes(): readonly ExecutionEnvironment[] {
    return [...this.#environments].filter((environment) => environment.isAlive)
  }

  /** Runs one invocation. Never throws. */
  invoke(event: unknown = {}): Promise<InvocationResult> {
    return this.#run(event)
  }

  /** Runs an asynchronous invocation, and sends the record of a failure to `onFailure`. A stopped function ignores it. */
  async invokeAsync(event: unknown, onFailure?: LocalFunction): Promise<void> {
    if (!this.#isStopped) await this.#run(event, onFailure)
  }

  /** Signals one of its processes, if it has this one. A kill sends no failure record, so the caller decides what follows. */
  signal(pid: number, signal: NodeJS.Signals): boolean {
    const environment = this.processes.find((one) => one.pid === pid)
    if (environment === undefined) return false
    if (signal === 'SIGKILL') this.#killed.add(environment)
    environment.signal(signal)
    return true
  }

  /** Kills its processes; what they were doing ends as failed. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all([...this.#environments].map((environment) => environment.stop()))
    this.#environments.clear()
  }

  async #run(event: unknown, onFailure?: LocalFunction): Promise<InvocationResult> {
    const environment = this.processes.find(({ isIdle }) => isIdle) ?? this.#start()
    const result = await environment.invoke(event)
    const { requestId, error } = result
    if (!environment.isAlive) this.#environments.delete(environment)
    if (error !== null && !this.#isStopped) {
      this.#log(`${this.name} invocation ${requestId} failed: ${error.name}: ${error.message}`)
      if (!this.#killed.has(environment)) void onFailure?.invokeAsync(failureRecord(this.name, requestId, event, error))
    }
    return result
  }

  #start(): ExecutionEnvironment {
    const environment = new ExecutionEnvironment(this.#definition, (line) => this.#log(`${this.name} ${line}`))
    this.#environments.add(environment)
    return environment
  }
}

/** Builds the record that Lambda sends to the on-failure destination of an asynchronous invocation. */
function failureRecord(functionName: string, requestId: string, event: unknown, error: FunctionError): object {
  return {
    version: '1.0',
    timestamp: new Date().toISOString(),
    requestContext: {
      requestId,
      functionArn: `arn:aws:lambda:${REGION}:${ACCOUNT}:function:${functionName}:$LATEST`,
      condition: 'RetriesExhausted',
      approximateInvokeCount: 1,
    },
    requestPayload: event,
    responseContext: { statusCode: 200, executedVersion: '$LATEST', functionError: 'Unhandled' },
    responsePayload: { errorType: error.name, errorMessage: error.message },
  }
}
