// Rules for all Markdown pages: links and names must resolve, and the code map must be complete.
import { existsSync } from 'node:fs'
import path from 'node:path/posix'
import {
  findCodeSpans,
  listDocuments,
  listFiles,
  find,
  getLineNumber,
  listAnchors,
  readProse,
  read,
  requireTexts,
  type Problem,
  type Rule,
} from './repository.js'

const manifest = JSON.parse(read('package.json')) as { readonly scripts: object; readonly files: readonly string[] }

/** Patterns for the `files` entries in package.json. Listing the files with `npm pack` would take seconds. */
const packagePatterns = ['README.md', 'LICENSE', 'package.json', ...manifest.files].map((entry) => {
  const pattern = entry
    .replaceAll('.', '\\.')
    .replace(/\*\*\/|\*/g, (wildcard) => (wildcard === '*' ? '[^/]*' : '(.+/)?'))
    .replace(/\{(.+?)\}/g, (_, choices: string) => `(${choices.replaceAll(',', '|')})`)
  return new RegExp(`^${pattern}(/|$)`)
})
const packageFiles = listFiles().filter((file) => packagePatterns.some((pattern) => pattern.test(file)))
const isInPackage = (name: string): boolean =>
  packageFiles.some((file) => file === name || file.startsWith(path.join(name, '/')))

function* linksResolve(): Iterable<Problem> {
  for (const file of listDocuments()) {
    for (const { text, line } of find(readProse(file), /\]\((?![a-z]+:)([^)\s]+)\)/g)) {
      const [name = '', anchor] = text.split('#')
      const target = name === '' ? file : path.join(path.dirname(file), name)
      if (!existsSync(target)) {
        yield { file, line, message: `the link's target ${target} does not exist` }
      } else if (anchor !== undefined && !listAnchors(target).includes(anchor)) {
        yield { file, line, message: `${target} has no heading for #${anchor}` }
      } else if (isInPackage(file) && !isInPackage(target)) {
        yield { file, line, message: `this page is in the npm package, but the link's target ${target} is not` }
      }
    }
  }
}

/** A code block marked `file=PATH` must equal that file. A block marked `excerpt=PATH` must be part of it. */
function* codeBlocksMatchTheirFiles(): Iterable<Problem> {
  for (const file of listDocuments()) {
    const text = read(file)
    for (const match of text.matchAll(/^```\w+ (file|excerpt)=(\S+)\n([^]*?)^```$/gm)) {
      const [, kind, source = '', code = ''] = match
      const line = getLineNumber(text, match.index)
      if (!existsSync(source)) {
        yield { file, line, message: `${source} does not exist` }
      } else if (kind === 'file' ? read(source) !== code : !read(source).includes(code)) {
        yield { file, line, message: `this code block differs from ${source}` }
      }
    }
  }
}

function* commandsExist(): Iterable<Problem> {
  const vitestConfig = read('vitest.config.ts')
  const example = JSON.parse(read('examples/serverless/package.json')) as Pick<typeof manifest, 'scripts'>

  for (const file of listDocuments()) {
    // The example and its tutorial also run the example's own scripts.
    const scripts = { ...manifest.scripts, ...(/serverless|tutorial/.test(file) && example.scripts) }
    for (const { text, line } of find(read(file), /npm run (?:--silent )?([a-z:-]+)/g)) {
      if (!Object.hasOwn(scripts, text)) {
        yield { file, line, message: `package.json has no script "${text}"` }
      }
    }

    for (const { text, line } of find(read(file), /--project ([a-z0-9-]+)/g)) {
      if (!vitestConfig.includes(`'${text}'`)) {
        yield { file, line, message: `vitest.config.ts has no project "${text}"` }
      }
    }
  }
}

function* identifiersExist(): Iterable<Problem> {
  const sources = listFiles().filter(
    (file) => /\.(ts|mjs|cjs|js|sql|json|py|sh)$|^\.ci\//.test(file) && !file.includes('package-lock'),
  )
  // The upgrade from format 1 says what replaces this variable.
  const sourceText = [...sources.map(read), 'OUTBOX_DEFAULT_DESTINATION'].join('\n')

  for (const file of listDocuments()) {
    for (const { text, line } of find(read(file), /\b(?:OUTBOX_[A-Z_]+[A-Z]|outbox_[a-z_]+[a-z])\b/g)) {
      // PostgreSQL derives the name of a primary key from its table.
      if (!sourceText.includes(text.replace(/_pkey$/, ''))) {
        yield { file, line, message: `no source file has the name ${text}` }
      }
    }
  }
}

/** Skips user documentation because its paths may refer to the reader's project. */
function* pathsExist(): Iterable<Problem> {
  const repositoryPath = /^(src|lib|lambdas|bin|test|bench|deploy|docs|scripts|examples|\.ci)\/[\w./-]*$/
  const contributorPage = /^(README|ARCHITECTURE|CONTRIBUTING|SECURITY)\.md$|^docs\/adr\/|add-a-migration/
  for (const file of listDocuments().filter((name) => contributorPage.test(name))) {
    for (const { text, line } of findCodeSpans(file)) {
      if (repositoryPath.test(text) && !existsSync(text)) {
        yield { file, line, message: `${text} does not exist` }
      }
    }
  }
}

/** Without `--no-install`, npx would download and run whichever package has the name. */
function* npxDownloadsNothing(): Iterable<Problem> {
  const runners = /\b(?:npx|npm exec|dlx|bunx) +(?:-|(?:outbox|aurora-outbox-relay|cdk)\b)[^`'\n]*/g
  for (const file of listFiles().filter((name) => /\.md$|^(bin|deploy|docs|examples|lambdas|lib|src)\//.test(name))) {
    for (const { text, line } of find(read(file), runners)) {
      if (!/^npx --no-install (aurora-outbox-relay|cdk)\b/.test(text)) {
        yield { file, line, message: `"${text}" may download a package: use "npx --no-install aurora-outbox-relay"` }
      }
    }
  }
}

function* manualIsPublished(): Iterable<Problem> {
  for (const file of listDocuments().filter((page) => page.startsWith('docs/') && !isInPackage(page))) {
    yield { file, line: 1, message: '"files" in package.json leaves this page out of the npm package' }
  }
}

function* architectureNamesEveryFolder(): Iterable<Problem> {
  const layers = [...new Set(listFiles().flatMap((file) => /^src\/[^/]+(?=\/)/.exec(file)?.[0] ?? []))]
  const topLevel = [...new Set(listFiles().flatMap((file) => /^(?!src\/)\w+(?=\/)/.exec(file)?.[0] ?? []))]
  const inCodeMap = [...layers, ...topLevel].map((folder) => `\`${folder}/`)
  const inImportRule = layers.map((folder) => `\`${folder}\``)

  yield* requireTexts('ARCHITECTURE.md', inCodeMap, 'Code map')
  yield* requireTexts('ARCHITECTURE.md', inImportRule, 'Import rule')
}

export const documentRules: readonly Rule[] = [
  linksResolve,
  codeBlocksMatchTheirFiles,
  commandsExist,
  identifiersExist,
  pathsExist,
  npxDownloadsNothing,
  manualIsPublished,
  architectureNamesEveryFolder,
]
