import { errorAnswer, jsonAnswer, jsonOf, nameOf } from '../protocol/service-call.js'
import type { LocalService } from '../shared/service.js'

/** Begins an invocation of a function, if there is one of this name. Nobody waits for it, and it never throws. */
export type InvokeFunction = (name: string, event: unknown) => 'begun' | 'missing'

/** Lambda as far as a service needs it: to begin an invocation. */
export function createLambda(invoke: InvokeFunction): LocalService {
  const refuse = (name: string, status: number, message: string) => errorAnswer('lambda', { name, status, message })
  return {
    handle: async (request) => {
      await Promise.resolve()
      if (request.headers['x-amz-invocation-type'] !== 'Event')
        return refuse('InvalidParameterValueException', 400, 'the local stack supports only the invocation type Event')
      const event = request.body.length === 0 ? {} : jsonOf(request)
      if (event === undefined) return refuse('InvalidRequestContentException', 400, 'the payload is no JSON object')
      // a name, or an ARN
      const name = nameOf(decodeURIComponent(request.path.split('/')[3] ?? ''))
      if (invoke(name, event) === 'missing') return refuse('ResourceNotFoundException', 404, `Function not found: ${name}`)
      return { ...jsonAnswer('lambda', {}), status: 202, body: '' }
    },
    stop: () => Promise.resolve(),
  }
}
