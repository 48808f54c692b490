// Reads the package's exports, their types and their TSDoc using the TypeScript compiler.
import path from 'node:path'
import ts from 'typescript'
import { entryPoints, root } from '../build.mjs'
import { compilerOptions } from '../declarations.mjs'

const fileOf = (entry: string): string => path.join(root, entryPoints[entry] ?? entry)

// Types are printed as they're written, except for the props derived from settings. Only those need other packages.
// Skipping the rest, including the CDK's generated resources, avoids most of the parsing.
const SKIPPED = /\/node_modules\/(?!zod\/|aws-cdk-lib\/(package\.json|core|aws-(kms|lambda|logs|sns)\/))|\.generated\.d\.ts$/
const host = ts.createCompilerHost(compilerOptions)
host.fileExists = (file) => !SKIPPED.test(file) && ts.sys.fileExists(file)

const program = ts.createProgram(Object.keys(entryPoints).map(fileOf), { ...compilerOptions, types: [] }, host)
const checker = program.getTypeChecker()
const printer = ts.createPrinter({ removeComments: true })

export const descriptionOf = (item: ts.Symbol | ts.Signature): string =>
  ts.displayPartsToString(item.getDocumentationComment(checker))

export const tagsOf = (item: ts.Symbol | ts.Signature, tag: string): string[] =>
  item.getJsDocTags(checker).flatMap(({ name, text }) => (name === tag ? ts.displayPartsToString(text) : []))

const resolve = (symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

/** Returns whether a declaration belongs in the reference. To omit a public declaration, tag it with `@hidden`. */
function isShown(node: ts.Declaration): boolean {
  return (
    !node.getSourceFile().isDeclarationFile &&
    !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private) &&
    !ts.getJSDocTags(node).some(({ tagName }) => ['deprecated', 'internal', 'hidden'].includes(tagName.text))
  )
}

const isListed = (symbol: ts.Symbol): boolean => !symbol.name.startsWith('#') && symbol.declarations?.some(isShown) === true

/** Returns the functions and classes that an entry point exports. */
export function valuesOf(entry: string): ts.Symbol[] {
  const file = program.getSourceFile(fileOf(entry))
  const module = file && checker.getSymbolAtLocation(file)
  if (module === undefined) throw new Error(`package.json doesn't export /${entry}`)
  const exported = checker.getExportsOfModule(module).map(resolve)
  return exported.filter((symbol) => symbol.flags & ts.SymbolFlags.Value && isListed(symbol))
}

export const isMethod = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Method) !== 0
export const isOptional = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Optional) !== 0

/** Returns the static methods and instance members of a class, or the members of an interface, including inherited ones. */
export function membersOf(symbol: ts.Symbol): ts.Symbol[] {
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) return []
  const statics = checker.getTypeOfSymbol(symbol).getProperties().filter(isMethod)
  return [...statics, ...checker.getDeclaredTypeOfSymbol(symbol).getProperties()].filter(isListed)
}

/** Returns the current property names of a type alias. */
export function keysOf(symbol: ts.Symbol): string[] {
  const properties = checker.getDeclaredTypeOfSymbol(symbol).getProperties()
  return properties
    .filter((one) => tagsOf(one, 'deprecated').length === 0)
    .map(({ name }) => name)
    .sort()
}

/** Returns the fields of a property or parameter whose type is an inline object. */
export function inlineFieldsOf(symbol: ts.Symbol): ts.Symbol[] {
  const node = annotationOf(symbol)
  const literal = node && (ts.isUnionTypeNode(node) ? node.types : [node]).find(ts.isTypeLiteralNode)
  return literal === undefined ? [] : checker.getTypeAtLocation(literal).getProperties().filter(isListed)
}

/** Returns the overloads of a function, method, constructor or callable interface. */
export function signaturesOf(symbol: ts.Symbol): ts.Signature[] {
  const type = symbol.flags & ts.SymbolFlags.Interface ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol)
  return [...type.getConstructSignatures(), ...type.getCallSignatures()].filter((one) => isShown(one.getDeclaration()))
}

export const annotationOf = (symbol: ts.Symbol): ts.TypeNode | undefined =>
  (symbol.declarations?.[0] as ts.HasType | undefined)?.type

/** Prints a node on one line, without comments. */
const print = (node: ts.Node): string =>
  printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ')
    .replace(/readonly (?=\w+\??:)|;(?= \})/g, '')

/** Returns the type of a property, parameter or type alias. */
export function typeText(symbol: ts.Symbol): string {
  const node = annotationOf(symbol)
  const type = symbol.flags & ts.SymbolFlags.TypeAlias ? checker.getDeclaredTypeOfSymbol(symbol) : checker.getTypeOfSymbol(symbol)
  const text =
    node === undefined || ts.isIndexedAccessTypeNode(node)
      ? checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.InTypeAlias)
      : print(node)
  if (text === 'any') throw new Error(`The type of ${symbol.name} can't be resolved. Add a type annotation.`)
  return (isOptional(symbol) ? text.replace(/ \| undefined$/, '').replace(/^\((\(.*)\)$/, '$1') : text).replaceAll('"', "'")
}

export function signatureText(name: string, signature: ts.Signature): string {
  const node = signature.getDeclaration()
  const parameters = node.parameters.map((parameter) => {
    const label = ts.isIdentifier(parameter.name) ? parameter.name.text : /Options\b/.test(print(parameter)) ? 'options' : 'input'
    const type = parameter.type ? print(parameter.type) : checker.typeToString(checker.getTypeAtLocation(parameter))
    return `${label.replace('givenProps', 'props')}${checker.isOptionalParameter(parameter) ? '?' : ''}: ${type}`
  })
  const modifier = ts.isConstructorDeclaration(node) ? 'new ' : (/^(static|protected) /.exec(node.getText())?.[0] ?? '')
  const generics = node.typeParameters ? `<${node.typeParameters.map(print).join(', ')}>` : ''
  const format = (list: string): string => `${modifier}${name}${generics}(${list})${node.type ? `: ${print(node.type)}` : ''}`
  const line = format(parameters.join(', '))
  return line.length <= 110 ? line : format(`\n${parameters.map((parameter) => `  ${parameter},\n`).join('')}`)
}

/** Returns the package's documented types that a type annotation refers to. */
export function referencesOf(node: ts.Node | undefined): ts.Symbol[] {
  // A section for the whole type would show the members that `Pick` or `Omit` removes.
  if (node === undefined || (ts.isTypeReferenceNode(node) && /^(Pick|Omit)</.test(node.getText()))) return []
  const symbol = ts.isTypeReferenceNode(node) ? checker.getSymbolAtLocation(node.typeName) : undefined
  const own = (symbol === undefined ? [] : [resolve(symbol)]).filter(
    // The drivers' own types only describe the transactions and clients of other libraries.
    (one) =>
      isListed(one) &&
      descriptionOf(one) !== '' &&
      !one.declarations?.[0]?.getSourceFile().fileName.includes('/src/client/drivers/'),
  )
  return [...own, ...node.getChildren().flatMap(referencesOf)]
}
