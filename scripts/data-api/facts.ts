import { readFileSync } from 'node:fs'

export interface ExpectedDataApiResponse {
  readonly status?: number
  readonly error?: string
  readonly errorHeaderPattern?: string
  readonly message?: string
  readonly messagePattern?: string
  /** The whole body. An integer beyond 2^53 is written as a string. */
  readonly body?: object
  /** A part of the body. */
  readonly has?: object
}

/**
 * Any other members are passed in the request. `{t}` is replaced with a new table's name, and `{tx}` with the latest
 * transaction ID.
 */
export interface Step {
  /** The default is `Execute`. */
  readonly call?: 'Execute' | 'BatchExecute' | 'BeginTransaction' | 'CommitTransaction' | 'RollbackTransaction'
  readonly sql?: string
  readonly transactionId?: string
  readonly expect?: ExpectedDataApiResponse
}

export interface Fact {
  readonly id: string
  /** The engine that the fact was observed on. */
  readonly engine: 'postgres' | 'mysql' | 'any'
  /** The response should be the same on both engines. */
  readonly triedOnBoth?: boolean
  readonly situation: string
  /** The file explains each strength of evidence. */
  readonly evidence: string
  readonly source: string
  /**
   * The source file that stops working if the fact is wrong. A difference then fails the check, so put wording that the
   * code doesn't read in a separate fact.
   */
  readonly reliedOnBy?: string
  /** How the local Data API intentionally differs. Also listed in docs/reference/local-stack.md. */
  readonly localDifference?: string
  readonly steps?: readonly Step[]
  /** A fact has this instead of steps if it needs minutes, or a cluster in a special state. */
  readonly answer?: ExpectedDataApiResponse
}

export const { facts } = JSON.parse(readFileSync(new URL('facts.json', import.meta.url), 'utf8')) as {
  facts: readonly Fact[]
}

export const getReplayableFacts = (engine: Fact['engine']): Fact[] =>
  facts.filter(
    (fact) => fact.steps !== undefined && (fact.triedOnBoth === true || [engine, 'any'].includes(fact.engine)),
  )
