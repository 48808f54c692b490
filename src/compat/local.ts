// Adds the options and members of the first release to the local stack.
import { parsePartialConfig, type PartialConfig } from '../config/file/parse.js'
import { useConfigFile } from '../config/file/read.js'
import type { Backlog } from '../core/model/backlog.js'
import { emitWarning } from '../core/model/node-process.js'
import { readLocalConfig } from '../local/config/local-config.js'
import type { HandlerName, LocalState } from '../local/control/control.js'
import type { InvocationResult } from '../local/lambda/execution-environment.js'
import type { LocalStack, LocalStackOptions } from '../local/setup/contract.js'
import { computeTotalBacklog, type TotalBacklog } from './backlog.js'
import { upgradeLocalConfig, type UpgradedLocalConfig } from './local-config.js'
import { isSettings } from './settings.js'

type BacklogWithTotals = readonly Backlog[] & TotalBacklog

interface DeprecatedMembers extends Pick<LocalStack, 'invoke' | 'invokeRelay'> {
  readonly postgres: LocalStack['databaseServer']
  state(): Promise<LocalState & { readonly backlog: BacklogWithTotals }>
}

export function addDeprecatedMembers(stack: LocalStack): DeprecatedMembers & LocalStack {
  const original = { ...stack }
  // The routes under /_local call this same object, so they return the deprecated fields too.
  const additions: DeprecatedMembers = {
    postgres: stack.databaseServer,
    state: async () => {
      const state = await original.state()
      return { ...state, backlog: withTotals(state.backlog) }
    },
    invoke: async (handler, event) => withLegacyResult(handler, await original.invoke(handler, event)),
    invokeRelay: (name) => original.invokeRelay(name).then((invocation) => withLegacyResult('relay', invocation)),
  }
  return Object.assign(stack, additions)
}

export function upgradeOptions({
  configFile,
  config = configFile,
  ...options
}: LocalStackOptions & { readonly configFile?: string | undefined }): LocalStackOptions {
  const { value, warnings, environment } = typeof config === 'string' ? readFile(config) : upgradeLocalConfig(config)
  for (const warning of warnings) {
    if (options.log === undefined) {
      emitWarning(warning, 'DeprecationWarning')
    } else {
      options.log(`configuration: ${warning}`)
    }
  }
  return { ...options, config: value as PartialConfig, environment: { ...environment, ...options.environment } }
}

/** Validates inside `useConfigFile` so that errors include the filename, line and column. */
function readFile(file: string): UpgradedLocalConfig {
  return useConfigFile(file, (json) => {
    const upgraded = upgradeLocalConfig(json)
    readLocalConfig(parsePartialConfig(upgraded.value))
    return upgraded
  })
}

/** Adds the totals as non-enumerable properties so that the result still compares equal to a plain array. */
function withTotals(backlog: readonly Backlog[]): BacklogWithTotals {
  const totals = Object.entries(computeTotalBacklog(backlog)).map(
    ([name, value]: [string, unknown]) => [name, { value }] as const,
  )
  return Object.defineProperties(backlog, Object.fromEntries(totals)) as BacklogWithTotals
}

/**
 * Adds the legacy result fields. `held` and `unrouted` are always 0 because relays no longer claim those events.
 * `expired` defaults to 0.
 */
function withLegacyResult(handler: HandlerName, invocation: InvocationResult): InvocationResult {
  const { result } = invocation
  if (handler === 'monitor' && Array.isArray(result)) {
    return { ...invocation, result: withTotals(result as Backlog[]) }
  }

  if (!isSettings(result)) {
    return invocation
  }
  if (handler === 'relay') {
    return { ...invocation, result: { published: result['delivered'], held: 0, unrouted: 0, ...result } }
  }
  if (handler === 'cleanup') {
    return { ...invocation, result: { expired: 0, ...result } }
  }
  return invocation
}
