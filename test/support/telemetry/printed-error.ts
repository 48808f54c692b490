import { Console } from 'node:console'
import { Writable } from 'node:stream'
import { Logger } from '@aws-lambda-powertools/logger'

/** Returns what `console.error` and Powertools' logger print for an error, followed by any Base64 in it, decoded. */
export function printError(error: unknown): string {
  let text = ''
  const stdout = new Writable({
    write: (chunk: Buffer, _, done) => {
      text += chunk.toString()
      done()
    },
  })
  const output = new Console({ stdout, inspectOptions: { depth: null, maxStringLength: null } })

  output.error(error)
  // The logger has no option for its output.
  const logger = Object.assign(new Logger({ logLevel: 'ERROR' }), { console: output } as object)
  logger.error('failed', error as Error)

  const decodedParts = (text.match(/[A-Za-z\d+/]{16,}/g) ?? []).map((part) => Buffer.from(part, 'base64').toString())
  return [text, ...decodedParts].join('\n')
}
