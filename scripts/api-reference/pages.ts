// Arranges the entry points into the reference's three pages.
import { Comment, DeclarationReflection, ReflectionGroup, ReflectionKind, type ProjectReflection } from 'typedoc'
import { entryPoints } from '../build.mjs'

const LIBRARY_ENTRIES = ['data-api', 'pg', 'mysql2', 'drizzle', 'kysely', 'prisma', 'sql']
const ALL_LIBRARIES = 'All libraries'

export const PAGES = {
  'api-cdk': {
    title: 'CDK API reference',
    entries: ['cdk'],
    introduction:
      'For the main props, see [`OutboxRelayProps`](#outboxrelayprops), [`DataApiUserProps`](#dataapiuserprops) and ' +
      '[`ConsumerQueueProps`](#consumerqueueprops). For multi-stack apps, context lookups and IAM, see ' +
      '[the CDK constructs](constructs.md).',
  },
  'api-library': {
    title: 'Library API reference',
    entries: [ALL_LIBRARIES, ...LIBRARY_ENTRIES, 'doorbell', 'run'],
    introduction:
      'Import from the entry point for your database library, which also exports everything under "All libraries". ' +
      'For transactions, timeouts and error handling, see [the writer reference](writer.md) and ' +
      '[the inbox reference](inbox.md).',
  },
  'api-testing': {
    title: 'Testing API reference',
    entries: ['testing', 'local'],
    introduction:
      'Use `aurora-outbox-relay/testing` for unit tests and `aurora-outbox-relay/local` for integration tests against ' +
      '[the local stack](local-stack.md). For complete examples, see [Test your service](../guide/test-your-service.md).',
  },
}

const ENTRY_ORDER = Object.values(PAGES).flatMap(({ entries }) => entries)

/** Returns each exported declaration with the entry points that export it, in the order of the pages. */
export function listExports(project: ProjectReflection): Map<DeclarationReflection, string[]> {
  const exports = new Map<DeclarationReflection, string[]>()

  for (const [entry, source] of Object.entries(entryPoints)) {
    if (!ENTRY_ORDER.includes(entry)) {
      throw new Error(`/${entry} isn't documented. Add it to a page in scripts/api-reference/pages.ts.`)
    }

    // TypeDoc names each module after its file.
    const module = project.children?.find(({ name }) => name === source.replace(/(\/index)?\.ts$/, ''))
    for (const child of module?.children ?? []) {
      const declaration = (child.isReference() ? child.getTargetReflectionDeep() : child) as DeclarationReflection
      const entries = [...(exports.get(declaration) ?? []), entry]
      exports.set(
        declaration,
        ENTRY_ORDER.filter((name) => entries.includes(name)),
      )
    }
  }
  return exports
}

/** Sorts functions and classes before errors, and errors before types. */
function getRank(declaration: DeclarationReflection): number {
  if (!declaration.kindOf(ReflectionKind.Function | ReflectionKind.Class | ReflectionKind.Variable)) {
    return 2
  }
  return declaration.name.endsWith('Error') ? 1 : 0
}

/** Replaces the project's modules with one module per page, which has one group per entry point. */
export function arrangePages(project: ProjectReflection): void {
  const sections = new Map<string, DeclarationReflection[]>(ENTRY_ORDER.map((entry) => [entry, []]))

  for (const [declaration, entries] of listExports(project)) {
    const isShared = LIBRARY_ENTRIES.every((entry) => entries.includes(entry))
    const [section = '', ...otherEntries] = isShared
      ? [ALL_LIBRARIES, ...entries.filter((entry) => !LIBRARY_ENTRIES.includes(entry))]
      : entries
    sections.get(section)?.push(declaration)

    if (otherEntries.length > 0) {
      const text = `\n\nAlso exported by ${otherEntries.map((entry) => `\`/${entry}\``).join(', ')}.`
      const comment = declaration.comment ?? declaration.signatures?.[0]?.comment
      comment?.summary.push({ kind: 'text', text })
    }
  }

  project.children = Object.entries(PAGES).map(([name, { entries, introduction }]) => {
    const page = new DeclarationReflection(name, ReflectionKind.Module, project)
    page.comment = new Comment([{ kind: 'text', text: introduction }])

    page.groups = entries.map((entry) => {
      const group = new ReflectionGroup(entry === ALL_LIBRARIES ? entry : `aurora-outbox-relay/${entry}`, page)
      const declarations = sections.get(entry) ?? []
      group.children = declarations.sort((a, b) => getRank(a) - getRank(b) || a.name.localeCompare(b.name, 'en'))
      for (const declaration of declarations) {
        declaration.parent = page
        page.addChild(declaration)
      }
      return group
    })
    return page
  })
  project.childrenIncludingDocuments = project.children
}
