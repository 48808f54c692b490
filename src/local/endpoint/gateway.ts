import { setTimeout as sleep } from 'node:timers/promises'
import type { Faults } from '../faults/faults.js'
import type { LocalService, ServiceRequest, ServiceResponse } from '../shared/service.js'
import { findCodec, parseEntries } from '../protocol/entries.js'
import { type ServiceCall, type ServiceName, buildErrorResponse, identify } from '../protocol/service-call.js'

/** A response, or `cut` to reset the connection without responding. */
export type Reply = ServiceResponse | 'cut'

/** The entry point to all services. It identifies the service of each request, counts the calls and injects faults. */
export interface Gateway {
  handle(request: ServiceRequest): Promise<Reply>
  /** Returns the number of calls per `service.Operation`, including rejected calls. */
  calls(): Readonly<Record<string, number>>
}

/**
 * A request that sent messages, together with its response:
 *
 * - `call`: The `service`, the `operation` and the HTTP `request`.
 * - `answer`: The response's `status`, `headers` and `body`, or `null` if there's no response.
 * - `answered`: Whether the response is sent. A fault can close the connection instead.
 *
 * @hidden
 */
export interface Exchange {
  /** The request, with its service and operation. */
  readonly call: ServiceCall
  /** The response of the service or of an injected fault. It is null if the request had no effect and no response. */
  readonly answer: ServiceResponse | null
  /** Whether the response was sent. A fault may have cut the connection. */
  readonly answered: boolean
}

/** @param onExchange - Called for each request that contains messages, just before the response is sent. */
export function createGateway(
  services: Readonly<Record<ServiceName, LocalService>>,
  faults: Faults,
  onExchange: (exchange: Exchange) => void = () => undefined,
): Gateway {
  const calls = new Map<string, number>()

  async function withFaults(call: ServiceCall): Promise<Reply> {
    const codec = findCodec(call)
    const takes = codec === undefined ? 'none' : codec.batch ? 'batch' : 'single'
    const plan = faults.plan({ ...call, entries: parseEntries(call), takes })

    const reply = (answer: ServiceResponse | null, answered: boolean): Reply => {
      if (codec !== undefined) {
        onExchange({ call, answer, answered })
      }
      return answered && answer !== null ? answer : 'cut'
    }

    if (plan.latencyMs > 0) {
      await sleep(plan.latencyMs)
    }
    if (plan.refusal === 'reset') {
      return reply(null, false)
    }
    if (plan.refusal !== undefined) {
      return reply(buildErrorResponse(call.service, plan.refusal), true)
    }

    const service = services[call.service]
    let response: ServiceResponse
    if (codec === undefined || plan.decisions.size === 0) {
      response = await service.handle(call.request)
    } else {
      const remaining = codec.without(call.request, new Set(plan.decisions.keys()))
      response = codec.answer(
        call.request,
        remaining === undefined ? undefined : await service.handle(remaining),
        plan.decisions,
      )
    }
    return reply(response, !plan.dropReply)
  }

  return {
    async handle(request) {
      const call = identify(request)
      if (call === undefined) {
        const message = `${request.method} ${request.path} is not supported. The local stack only supports the RDS Data API, SQS (JSON protocol), SNS, EventBridge, Secrets Manager, STS, Lambda invocations, one-time schedules and /_local/`
        return { status: 404, headers: { 'content-type': 'application/json' }, body: JSON.stringify({ message }) }
      }

      const name = `${call.service}.${call.operation}`
      calls.set(name, (calls.get(name) ?? 0) + 1)
      return withFaults(call)
    },
    calls: () => Object.fromEntries([...calls].sort(([a], [b]) => (a < b ? -1 : 1))),
  }
}
