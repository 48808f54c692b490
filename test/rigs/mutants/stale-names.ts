// Finds the names that an edit leaves undeclared. A full type check won't do, because mutants may break type rules.
import { createRequire } from 'node:module'
import type * as TypeScript from 'typescript'

// An import would make Node.js scan the whole compiler for named exports, which takes longer than loading it.
const ts = createRequire(import.meta.url)('typescript') as typeof TypeScript

export interface SourceEdit {
  /** The absolute path of the file. */
  readonly file: string
  readonly before: string
  readonly after: string
}

const TYPESCRIPT_EXTENSION = /\.tsx?$/
/** Routines prefix the names of their parameters, variables and constants. */
const SQL_VARIABLE = /\b[pvc]_\w+/g

/** Returns the undeclared names for each edit, in the same order. */
export function findStaleNames(edits: readonly SourceEdit[]): string[][] {
  // Each edited text becomes a virtual file next to its original, so one program can resolve all of them.
  const copies = edits.map((edit, index) => ({
    ...edit,
    copyPath: edit.file.replace(TYPESCRIPT_EXTENSION, `.edit-${index}$&`),
  }))
  const sources = new Map<string, string>()
  for (const { file, before, copyPath, after } of copies.filter((copy) => TYPESCRIPT_EXTENSION.test(copy.file))) {
    sources.set(file, before)
    sources.set(copyPath, after)
  }
  const program = createProgram(sources)
  const checker = program.getTypeChecker()

  return copies.map((edit) => {
    const original = program.getSourceFile(edit.file)
    const copy = program.getSourceFile(edit.copyPath)
    if (original === undefined || copy === undefined) {
      return subtract(edit.after.match(SQL_VARIABLE) ?? [], edit.before.match(SQL_VARIABLE) ?? [])
    }

    // Search the whole file for variables because the edit may have replaced a declaration.
    const variables = subtract(findUndeclaredVariables(copy, checker), findUndeclaredVariables(original, checker))
    const members = listEditedNames(copy, edit).filter((name) => isUnknownMember(name, checker))
    return [...new Set([...variables, ...members.map(({ text }) => text)])]
  })
}

function subtract(names: readonly string[], excludedNames: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => !excludedNames.includes(name))
}

/** Creates a program without the types of packages, which would take far longer to load. */
function createProgram(sources: ReadonlyMap<string, string>): TypeScript.Program {
  const options: TypeScript.CompilerOptions = {
    module: ts.ModuleKind.Preserve,
    jsx: ts.JsxEmit.Preserve,
    lib: ['lib.es2025.d.ts'],
    types: [],
  }
  const host = ts.createCompilerHost(options)
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  host.readFile = (file) => sources.get(file) ?? ts.sys.readFile(file)
  host.resolveModuleNameLiterals = (literals, importer) =>
    literals.map(({ text }) =>
      text.startsWith('.') ? ts.resolveModuleName(text, importer, options, host) : { resolvedModule: undefined },
    )

  return ts.createProgram([...sources.keys()], options, host)
}

/** Returns the identifiers that exist at runtime. */
function listNames(source: TypeScript.SourceFile): TypeScript.MemberName[] {
  const names: TypeScript.MemberName[] = []
  const visit = (node: TypeScript.Node): void => {
    if (ts.isMemberName(node)) {
      names.push(node)
    } else if (!ts.isTypeNode(node)) {
      ts.forEachChild(node, visit)
    }
  }

  visit(source)
  return names
}

/** Returns the identifiers from the first changed character to the last. */
function listEditedNames(copy: TypeScript.SourceFile, { before, after }: SourceEdit): TypeScript.MemberName[] {
  const maxLength = Math.min(before.length, after.length)
  let prefixLength = 0
  while (prefixLength < maxLength && before[prefixLength] === after[prefixLength]) {
    prefixLength += 1
  }

  let suffixLength = 0
  while (prefixLength + suffixLength < maxLength && before.at(-1 - suffixLength) === after.at(-1 - suffixLength)) {
    suffixLength += 1
  }

  return listNames(copy).filter(({ pos, end }) => end >= prefixLength && pos <= after.length - suffixLength)
}

function findUndeclaredVariables(source: TypeScript.SourceFile, checker: TypeScript.TypeChecker): string[] {
  return listNames(source)
    .filter((name) => isVariableReference(name) && !(name.text in globalThis))
    .filter((name) => checker.resolveName(name.text, name, ts.SymbolFlags.Value, false) === undefined)
    .map(({ text }) => text)
}

function isVariableReference(name: TypeScript.MemberName): boolean {
  const isKeyOrDeclaration = ['name', 'propertyName', 'label'].some((key) => Reflect.get(name.parent, key) === name)
  return !isKeyOrDeclaration || ts.isShorthandPropertyAssignment(name.parent)
}

function isUnknownMember(name: TypeScript.MemberName, checker: TypeScript.TypeChecker): boolean {
  const ownerType = findOwnerType(name, checker)
  if (ownerType === undefined) {
    return false
  }

  // A mutant may remove the condition that narrows a union, so accept a member of any alternative.
  const alternatives = ownerType.isUnion() ? ownerType.types : [ownerType]
  const types = alternatives.map((type) => checker.getApparentType(type))
  const memberNames = types.flatMap((type) => type.getProperties()).map((member) => member.getName())
  const acceptsAnyName = memberNames.length === 0 || types.some((type) => type.getStringIndexType() !== undefined)
  return !acceptsAnyName && !memberNames.includes(name.text)
}

/** Returns the type that must have a member with this name, or undefined if the name doesn't refer to a member. */
function findOwnerType(name: TypeScript.MemberName, checker: TypeScript.TypeChecker): TypeScript.Type | undefined {
  const { parent } = name
  if (ts.isPropertyAccessExpression(parent) && parent.name === name) {
    return checker.getTypeAtLocation(parent.expression)
  }
  if (ts.isBindingElement(parent) && ts.isObjectBindingPattern(parent.parent)) {
    const isKey = parent.dotDotDotToken === undefined && (parent.propertyName ?? parent.name) === name
    return isKey ? checker.getTypeAtLocation(parent.parent) : undefined
  }
  if (ts.isObjectLiteralElement(parent) && parent.name === name && ts.isObjectLiteralExpression(parent.parent)) {
    return checker.getContextualType(parent.parent)
  }
  return undefined
}
