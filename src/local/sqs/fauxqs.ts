import { createRequire } from 'node:module'
import { builtFile } from '../lambda/package-root.js'
import type { ServiceRequest, ServiceResponse } from '../shared/service.js'
import { answerMoveTask, answerSourceQueues, recordDeadLetters } from './dead-letters.js'
import type * as fauxqsPackage from './fauxqs-package.js'
import { batchWholeGroups, countReturnedMessages } from './receiving.js'

type FauxqsPackage = typeof fauxqsPackage

/** The emulator of SQS and SNS, called in process: a port of its own would be open to the whole network. */
export interface Fauxqs {
  handle(request: Pick<ServiceRequest, 'headers' | 'body'>): Promise<ServiceResponse>
  stop(): Promise<void>
}

export async function createFauxqs(): Promise<Fauxqs> {
  // It is CommonJS, because `import()` fails under Jest.
  const file = builtFile('local', 'fauxqs.cjs')
  const fauxqs = createRequire(file)(file) as FauxqsPackage
  allowAllCharactersOfSqs(fauxqs)
  const sqsStore = correctedStore(fauxqs)
  // fauxqs creates the stores that are missing, although its type asks for all.
  const app = fauxqs.buildApp({ logger: false, defaultRegion: 'us-east-1', stores: { sqsStore } as never })
  await app.ready()
  return {
    async handle({ headers, body }) {
      // without `authorization` every caller is in the default region; `host` makes the queue URLs of sqs.ts
      const { 'content-type': contentType = '', 'x-amz-target': target = '' } = headers
      const operation = target.replace('AmazonSQS.', '')
      if (operation === 'StartMessageMoveTask' || operation === 'ListMessageMoveTasks')
        return answerMoveTask(sqsStore, operation, JSON.parse(body.toString()) as Record<string, unknown>)
      if (operation === 'ListDeadLetterSourceQueues')
        return answerSourceQueues(sqsStore, (JSON.parse(body.toString()) as Record<string, unknown>)['QueueUrl'])
      const answer = await app.inject({
        method: 'POST',
        url: '/',
        headers: { host: 'localhost', 'content-type': contentType, 'x-amz-target': target },
        payload: body,
      })
      const sent = Object.entries(answer.headers).filter(([name]) => /^(content-type|x-amz)/.test(name))
      return {
        status: answer.statusCode,
        headers: Object.fromEntries(sent.map(([name, value]) => [name, String(value)])),
        body: answer.rawPayload,
      }
    },
    stop: () => app.close(),
  }
}

/** fauxqs has no hook for its queues, so each one gets other methods when it is created. */
function correctedStore({ SqsStore }: FauxqsPackage): fauxqsPackage.SqsStore {
  return new (class extends SqsStore {
    override createQueue(...settings: Parameters<fauxqsPackage.SqsStore['createQueue']>): fauxqsPackage.SqsQueue {
      const queue = super.createQueue(...settings)
      recordDeadLetters(queue)
      countReturnedMessages(queue)
      if (queue.isFifo()) batchWholeGroups(queue)
      return queue
    }
  })()
}

/**
 * fauxqs 1.9.2 takes the halves of a surrogate pair for invalid characters, and so refuses every emoji, which SQS takes.
 * Its expression is not configurable but shared, so its `test` is replaced; sqs.ts refuses what SQS refuses.
 */
function allowAllCharactersOfSqs({ INVALID_MESSAGE_BODY_CHAR }: FauxqsPackage): void {
  INVALID_MESSAGE_BODY_CHAR.test = () => false
}
