// The rules for exports that TypeDoc's own validation doesn't cover.
import {
  makeRecursiveVisitor,
  ReflectionKind,
  type DeclarationReflection,
  type ProjectReflection,
  type Reflection,
} from 'typedoc'
import { listExports } from './pages.js'

/** As in the CDK, each optional property of these types needs a `@default`. Editors and the reference show it. */
const INPUT_TYPES = /(Props|Options|^NewEvent|^SqlStatement)$/

/** Returns a declaration with its members, signatures and parameters. */
function listParts(reflection: Reflection): Reflection[] {
  const parts = [reflection]
  reflection.traverse((child) => {
    parts.push(...listParts(child))
  })
  return parts
}

/** Returns the exports that a declaration's types refer to. */
export function listUsedTypes(declaration: Reflection): Set<Reflection> {
  const usedTypes = new Set<Reflection>()
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => {
      if (reflection?.parent?.kindOf(ReflectionKind.Module)) {
        usedTypes.add(reflection)
      }
    },
  })

  for (const part of listParts(declaration)) {
    if (part.isDeclaration() || part.isSignature() || part.isParameter()) {
      part.type?.visit(visitor)
    }
  }
  return usedTypes
}

function* validateComments(declaration: DeclarationReflection): Iterable<string> {
  const { name } = declaration
  const parts = listParts(declaration)

  const needsExample = declaration.kindOf(ReflectionKind.Function | ReflectionKind.Class) && !name.endsWith('Error')
  const comments = [declaration, ...(declaration.signatures ?? [])].map(({ comment }) => comment)
  if (needsExample && !comments.some((comment) => comment?.getTag('@example'))) {
    yield `${name} has no @example`
  }

  for (const part of INPUT_TYPES.test(name) ? parts : []) {
    if (part.kindOf(ReflectionKind.Property) && part.flags.isOptional && !part.comment?.getTag('@defaultValue')) {
      yield `${name}.${part.name} is optional and has no @default`
    }
  }
}

export function* validateExports(project: ProjectReflection): Iterable<string> {
  const exports = listExports(project)

  for (const [declaration, entries] of exports) {
    yield* validateComments(declaration)

    // With `declaration: true`, the `cdk init` default, users can only export a value if they can name its type.
    for (const type of listUsedTypes(declaration)) {
      const typeEntries = exports.get(type as DeclarationReflection) ?? []
      for (const entry of entries.filter((name) => !typeEntries.includes(name))) {
        yield `${declaration.name} uses ${type.name}, but /${entry} doesn't export it`
      }
    }
  }
}
