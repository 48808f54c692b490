// Reads the package's exports, their types and their TSDoc using the TypeScript compiler.
import path from 'node:path'
import ts from 'typescript'
import { entryPoints, root } from '../build.mjs'
import { compilerOptions } from '../declarations.mjs'

const resolveEntryFile = (entry: string): string => path.join(root, entryPoints[entry] ?? entry)

// Types are printed as they're written, except for the props derived from settings. Only those need other packages.
// Skipping the rest, including the CDK's generated resources, avoids most of the parsing.
const SKIPPED_FILES =
  /\/node_modules\/(?!zod\/|aws-cdk-lib\/(package\.json|core|aws-(kms|lambda|logs|sns)\/))|\.generated\.d\.ts$/
const host = ts.createCompilerHost(compilerOptions)
host.fileExists = (file) => !SKIPPED_FILES.test(file) && ts.sys.fileExists(file)

const program = ts.createProgram(
  Object.keys(entryPoints).map(resolveEntryFile),
  { ...compilerOptions, types: [] },
  host,
)
const checker = program.getTypeChecker()
const printer = ts.createPrinter(
  { removeComments: true },
  { substituteNode: (_hint, node) => omitCompatibilityTypes(expandLookup(node)) },
)

/** These types only keep older programs compiling, so the reference doesn't mention them. */
const COMPATIBILITY_TYPES = /\b(NoAttemptDetails|RemovedMetricName|TotalBacklog)\b/

/** Removes the parts of a union or intersection that refer to a compatibility type. */
function omitCompatibilityTypes(node: ts.Node): ts.Node {
  // A node that the compiler synthesized has a negative position and no source text.
  if (node.pos < 0 || !(ts.isUnionTypeNode(node) || ts.isIntersectionTypeNode(node))) {
    return node
  }

  const types = node.types.filter((type) => !COMPATIBILITY_TYPES.test(type.getText()))
  if (types.length === node.types.length) {
    return node
  }

  const [first] = types
  if (first !== undefined && types.length === 1) {
    return ts.isParenthesizedTypeNode(first) ? first.type : first
  }
  return ts.isUnionTypeNode(node) ? ts.factory.createUnionTypeNode(types) : ts.factory.createIntersectionTypeNode(types)
}

/** Replaces a type such as `(typeof columns)[number]` with its values because readers can't see the constant. */
function expandLookup(node: ts.Node): ts.Node {
  if (!ts.isIndexedAccessTypeNode(node)) {
    return node
  }
  return checker.typeToTypeNode(checker.getTypeAtLocation(node), undefined, ts.NodeBuilderFlags.NoTruncation) ?? node
}

export const getDescription = (item: ts.Symbol | ts.Signature): string =>
  ts.displayPartsToString(item.getDocumentationComment(checker))

export const getTagTexts = (item: ts.Symbol | ts.Signature, tag: string): string[] =>
  item.getJsDocTags(checker).flatMap(({ name, text }) => (name === tag ? ts.displayPartsToString(text) : []))

const resolve = (symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

/** Returns whether a declaration belongs in the reference. To omit a public declaration, tag it with `@hidden`. */
function isShown(node: ts.Declaration): boolean {
  // A private constructor's parameter properties are internal state.
  if (ts.isParameter(node)) {
    return isShown(node.parent)
  }

  return (
    !node.getSourceFile().isDeclarationFile &&
    !(ts.getCombinedModifierFlags(node) & (ts.ModifierFlags.Private | ts.ModifierFlags.Abstract)) &&
    !ts.getJSDocTags(node).some(({ tagName }) => ['internal', 'hidden'].includes(tagName.text))
  )
}

export const isListed = (symbol: ts.Symbol): boolean =>
  !symbol.name.startsWith('#') && symbol.declarations?.some(isShown) === true

/** Returns the functions and classes that an entry point exports. */
export function listExportedValues(entry: string): ts.Symbol[] {
  const file = program.getSourceFile(resolveEntryFile(entry))
  const module = file && checker.getSymbolAtLocation(file)
  if (module === undefined) {
    throw new Error(`package.json doesn't export /${entry}`)
  }

  const exported = checker.getExportsOfModule(module).map(resolve)
  return exported.filter((symbol) => symbol.flags & ts.SymbolFlags.Value && isListed(symbol))
}

export const isClass = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Class) !== 0
export const isMethod = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Method) !== 0
export const isOptional = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Optional) !== 0

/**
 * Returns the static methods and instance members of a class, or the members of an interface, including inherited ones.
 */
export function listMembers(symbol: ts.Symbol): ts.Symbol[] {
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) {
    return []
  }

  const statics = checker.getTypeOfSymbol(symbol).getProperties().filter(isMethod)
  return [...statics, ...checker.getDeclaredTypeOfSymbol(symbol).getProperties()].filter(isListed)
}

/** Returns the property names of a type alias. */
export function listPropertyNames(symbol: ts.Symbol): string[] {
  const properties = checker.getDeclaredTypeOfSymbol(symbol).getProperties()
  return properties.map(({ name }) => name).sort()
}

/** Returns the fields of a property or parameter whose type is an inline object. */
export function listInlineFields(symbol: ts.Symbol): ts.Symbol[] {
  const node = findTypeAnnotation(symbol)
  const literal = node && (ts.isUnionTypeNode(node) ? node.types : [node]).find(ts.isTypeLiteralNode)
  return literal === undefined ? [] : checker.getTypeAtLocation(literal).getProperties().filter(isListed)
}

/** Returns the overloads of a function, method, constructor or callable interface. */
export function listSignatures(symbol: ts.Symbol): ts.Signature[] {
  const type =
    symbol.flags & ts.SymbolFlags.Interface ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol)
  return [...type.getConstructSignatures(), ...type.getCallSignatures()].filter(
    ({ declaration }) => declaration !== undefined && isShown(declaration),
  )
}

export const findTypeAnnotation = (symbol: ts.Symbol): ts.TypeNode | undefined =>
  (symbol.declarations?.[0] as ts.HasType | undefined)?.type

/** Prints a node on one line, without comments. */
const print = (node: ts.Node): string =>
  printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ')
    .replace(/readonly (?=\w+\??:)|;(?= \})/g, '')

/** Returns the type of a property, parameter or type alias. */
export function formatSymbolType(symbol: ts.Symbol): string {
  const node = findTypeAnnotation(symbol)
  const type =
    symbol.flags & ts.SymbolFlags.TypeAlias ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol)
  const text =
    node === undefined || ts.isIndexedAccessTypeNode(node)
      ? checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.InTypeAlias)
      : print(node)
  if (text === 'any') {
    throw new Error(`The type of ${symbol.name} can't be resolved. Add a type annotation.`)
  }

  return (isOptional(symbol) ? text.replace(/ \| undefined$/, '').replace(/^\((\(.*)\)$/, '$1') : text).replaceAll(
    '"',
    "'",
  )
}

export function formatCallSignature(name: string, signature: ts.Signature): string {
  const node = signature.getDeclaration()
  const parameters = node.parameters.map((parameter) => {
    const label = ts.isIdentifier(parameter.name)
      ? parameter.name.text
      : /Options\b/.test(print(parameter))
        ? 'options'
        : 'input'
    const type = parameter.type ? print(parameter.type) : checker.typeToString(checker.getTypeAtLocation(parameter))
    return `${label.replace('givenProps', 'props')}${checker.isOptionalParameter(parameter) ? '?' : ''}: ${type}`
  })

  const modifier = ts.isConstructorDeclaration(node) ? 'new ' : (/^(static|protected) /.exec(node.getText())?.[0] ?? '')
  const generics = node.typeParameters ? `<${node.typeParameters.map(print).join(', ')}>` : ''
  const format = (list: string): string =>
    `${modifier}${name}${generics}(${list})${node.type ? `: ${print(node.type)}` : ''}`

  const line = format(parameters.join(', '))
  return line.length <= 110 ? line : format(`\n${parameters.map((parameter) => `  ${parameter},\n`).join('')}`)
}

/** Returns the package's own types that a type annotation refers to. */
export function findReferencedTypes(node: ts.Node | undefined): ts.Symbol[] {
  if (node === undefined || ts.isIndexedAccessTypeNode(node)) {
    return []
  }

  const ownTypes = ts.isTypeReferenceNode(node) ? findOwnType(node.typeName) : []
  return [...ownTypes, ...node.getChildren().flatMap(findReferencedTypes)]
}

function findOwnType(name: ts.Node): ts.Symbol[] {
  const symbol = checker.getSymbolAtLocation(name)
  if (symbol === undefined || symbol.flags & ts.SymbolFlags.TypeParameter || COMPATIBILITY_TYPES.test(symbol.name)) {
    return []
  }

  const type = resolve(symbol)
  return type.declarations?.some((node) => !node.getSourceFile().isDeclarationFile) ? [type] : []
}

/** Returns the types in an `extends` clause, including those wrapped in `Pick` or `Omit`. */
function getBases(symbol: ts.Symbol): ts.Symbol[] {
  const declaration = symbol.declarations?.find(
    (node) => ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node),
  )
  const clause = declaration?.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)

  return (clause?.types ?? []).flatMap(({ expression, typeArguments }) =>
    /^(Pick|Omit)$/.test(expression.getText()) ? findReferencedTypes(typeArguments?.[0]) : findOwnType(expression),
  )
}

/** Finds the base type that documents an inherited member. Members of hidden or undocumented bases are shown inline. */
export function findDeclaringBase(owner: ts.Symbol, member: ts.Symbol): ts.Symbol | undefined {
  const isSameMember = (other: ts.Symbol): boolean => other.declarations?.[0] === member.declarations?.[0]
  const base = getBases(owner).find((candidate) => listMembers(candidate).some(isSameMember))
  if (base === undefined) {
    return undefined
  }

  const hasSection = isListed(base) && getDescription(base) !== ''
  return findDeclaringBase(base, member) ?? (hasSection ? base : undefined)
}

/** Returns the URL in the CDK's reference for each name that the constructs import from the CDK. */
export function buildCdkUrls(): ReadonlyMap<string, string> {
  const sources = program.getSourceFiles().filter((file) => !file.isDeclarationFile)
  const imports = sources.flatMap((file) => file.statements.filter(ts.isImportDeclaration))

  const urls = new Map<string, string>()
  for (const { moduleSpecifier, importClause } of imports) {
    const [library, submodule] = moduleSpecifier.getText().slice(1, -1).split('/')
    const bindings = importClause?.namedBindings
    if (library !== 'aws-cdk-lib' || bindings === undefined || !ts.isNamedImports(bindings)) {
      continue
    }

    const prefix = submodule === undefined ? library : `${library}.${submodule.replaceAll('-', '_')}`
    for (const { name, propertyName = name } of bindings.elements) {
      urls.set(name.text, `https://docs.aws.amazon.com/cdk/api/v2/docs/${prefix}.${propertyName.text}.html`)
    }
  }
  return urls
}
