import { createRequire } from 'node:module'
import { builtFile } from '../lambda/package-root.js'
import type { ServiceRequest, ServiceResponse } from '../shared/service.js'
import type * as fauxqsPackage from './fauxqs-package.js'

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
  const app = fauxqs.buildApp({ logger: false, defaultRegion: 'us-east-1' })
  await app.ready()
  return {
    async handle({ headers, body }) {
      // without `authorization` every caller is in the default region; `host` makes the queue URLs of sqs.ts
      const { 'content-type': contentType = '', 'x-amz-target': target = '' } = headers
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

/**
 * fauxqs 1.9.2 takes the halves of a surrogate pair for invalid characters, and so refuses every emoji, which SQS takes.
 * Its expression is not configurable but shared, so its `test` is replaced; sqs.ts refuses what SQS refuses.
 */
function allowAllCharactersOfSqs({ INVALID_MESSAGE_BODY_CHAR }: FauxqsPackage): void {
  INVALID_MESSAGE_BODY_CHAR.test = () => false
}
