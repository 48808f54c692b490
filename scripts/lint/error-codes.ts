// Checks that the manual lists every error code that the source defines.
import { listFiles, find, findCodeSpans, read, type Problem, type Rule } from './repository.js'

const ERRORS_PAGE = 'docs/reference/errors.md'

/** The errors page refers to these guides for the codes that are specific to one destination type. */
const GUIDES_BY_FOLDER: Readonly<Record<string, string>> = {
  'src/destinations/kafka/': 'docs/guide/kafka.md',
  'src/destinations/rabbitmq/': 'docs/guide/rabbitmq.md',
  'src/destinations/webhook/': 'docs/guide/webhooks.md',
}

const DELIVERY_PATHS = /^src\/(core|destinations)\//

/** One way that the source defines a code, and the files in which that syntax means an error code. */
interface Definition {
  readonly paths: RegExp
  readonly pattern: RegExp
}

const DEFINITIONS: readonly Definition[] = [
  // An exception: new OutboxError('RecordLocked', ...) or, in a subclass, super('Sql', ...)
  { paths: /^(bin|lambdas|lib|src)\//, pattern: /\b(?:new OutboxError|super)\(\s*'([A-Z]\w+)',/g },
  // A delivery error: { code: 'TooLarge' } or { code: isTls ? 'WebhookTlsFailed' : 'WebhookUnavailable' }
  { paths: DELIVERY_PATHS, pattern: /'(?<=\bcode: (?:[^,\n]+ [?:] )?')([A-Z]\w+)'/g },
  // A key in a table of advice: KafkaNoLeader: { kind: 'other', ... }
  { paths: /^src\/destinations\//, pattern: /^ +([A-Z]\w+): \{\s+kind:/gm },
  // A code that SQL records: error_code = CASE WHEN p_paused THEN 'PausedByOperator' END
  { paths: /^src\/store\/.*\.sql$/, pattern: /error_code = [^'\n]*'([A-Z]\w+)'/g },
]

function listDocumentedCodes(sourceFile: string): readonly string[] {
  const guides = Object.entries(GUIDES_BY_FOLDER)
    .filter(([folder]) => sourceFile.startsWith(folder))
    .map(([, guide]) => guide)

  return [ERRORS_PAGE, ...guides].flatMap(findCodeSpans).map(({ text }) => text)
}

/** Finds the codes that are used through a constant, as in `{ code: RETRY_AFTER }`. */
function buildConstantDefinition(sources: readonly string[]): Definition {
  const names = sources
    .filter((file) => DELIVERY_PATHS.test(file))
    .flatMap((file) => find(read(file), /\bcode: ([A-Z_]+)\b/g))
    .map(({ text }) => text)

  // Skip codes that end in a digit because the webhook guide describes Webhook<status> once for all statuses.
  return { paths: DELIVERY_PATHS, pattern: new RegExp(`const (?:${names.join('|')}) = '(\\w+[a-z])'`, 'g') }
}

function* errorCodesAreDocumented(): Iterable<Problem> {
  const sources = listFiles().filter((file) => /\.(ts|sql)$/.test(file))

  for (const { paths, pattern } of [...DEFINITIONS, buildConstantDefinition(sources)]) {
    for (const file of sources.filter((source) => paths.test(source))) {
      for (const { text: code, line } of find(read(file), pattern)) {
        if (!listDocumentedCodes(file).includes(code)) {
          yield { file, line, message: `the ${code} error code isn't documented: add it to ${ERRORS_PAGE}` }
        }
      }
    }
  }
}

export const errorCodeRules: readonly Rule[] = [errorCodesAreDocumented]
