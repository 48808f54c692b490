import { responseLimitMsOf, type LambdaContext } from './time-limit.js'

/** The promises that `onFailure` has returned for one batch. Lambda freezes a process that has responded, so they are awaited. */
export class FailureReports {
  /** Each report is mapped to the function that logs its failure instead. */
  readonly #unfinished = new Map<Promise<void>, () => void>()

  /** Ignores a result that is no promise. */
  add(result: unknown, logInstead: () => void): void {
    if (typeof (result as Partial<PromiseLike<unknown>> | null | undefined)?.then !== 'function') return
    const report: Promise<void> = Promise.resolve(result).then(
      () => void this.#unfinished.delete(report),
      () => {
        if (this.#unfinished.delete(report)) logInstead()
      },
    )
    this.#unfinished.set(report, logInstead)
  }

  /** Waits for the reports until the function must respond, and logs the failures of those that are still unfinished. */
  async finish(context: LambdaContext | undefined): Promise<void> {
    if (this.#unfinished.size === 0) return
    const limitMs = responseLimitMsOf(context)
    let timer: ReturnType<typeof setTimeout> | undefined
    await new Promise((resolve) => {
      if (limitMs !== undefined) timer = setTimeout(resolve, limitMs)
      void Promise.allSettled(this.#unfinished.keys()).then(resolve)
    })
    clearTimeout(timer)
    for (const logInstead of this.#unfinished.values()) logInstead()
    this.#unfinished.clear()
  }
}
