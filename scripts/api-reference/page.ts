// Lays out one page of the API reference. Each function or class is followed by the types that it introduces.
import ts from 'typescript'
import {
  annotationOf,
  descriptionOf,
  inlineFieldsOf,
  isMethod,
  isOptional,
  keysOf,
  membersOf,
  referencesOf,
  signaturesOf,
  signatureText,
  tagsOf,
  typeText,
  valuesOf,
} from './declarations.js'
import { code, codeBlock, defaultText, linkTo, prose, table } from './markdown.js'

export interface Page {
  readonly title: string
  readonly introduction: string
  readonly entries: readonly string[]
  /** The exports to show first. The rest follow in alphabetical order, with errors last. */
  readonly first: readonly string[]
}

interface PageState {
  /** The types that the page has referred to so far, by name. */
  readonly types: Map<string, ts.Symbol>
  /** The type whose section describes each member, so that types with a common base don't repeat it. */
  readonly listedUnder: Map<ts.Declaration | undefined, string>
}

/** Queues a section for each type that the annotations refer to, and returns the types' names. */
function mention(state: PageState, ...annotations: (ts.Node | undefined)[]): string[] {
  const symbols = annotations.flatMap(referencesOf)
  for (const symbol of symbols) if (!state.types.has(symbol.name)) state.types.set(symbol.name, symbol)
  return [...new Set(symbols.map(({ name }) => name))]
}

function typeCell(state: PageState, property: ts.Symbol): string {
  const names = mention(state, annotationOf(property))
  const text = typeText(property)
  if (names.length === 1) return `[${code(text)}](#${names.join().toLowerCase()})`
  return names.length === 0 ? code(text) : `${code(text)} (see ${names.map(linkTo).join(', ')})`
}

function propertyTable(state: PageState, properties: readonly ts.Symbol[]): string[] {
  const hasDefaults = properties.some((property) => tagsOf(property, 'default').length > 0)
  const rowsOf = (property: ts.Symbol, prefix = ''): string[][] => {
    const fields = inlineFieldsOf(property)
    const isExpanded = fields.length > 1 && isOptional(property)
    // A required property can inherit a `@default` from the optional one that it overrides.
    const [fallback = 'None'] = isOptional(property) ? tagsOf(property, 'default').map(defaultText) : ['**Required**']
    const examples = tagsOf(property, 'example').map((example) => `Example: ${code(example)}`)
    const row = [
      code(`${prefix}${property.name}${isOptional(property) && !hasDefaults ? '?' : ''}`),
      isExpanded ? code('object') : typeCell(state, property),
      ...(hasDefaults ? [fallback] : []),
      [prose(descriptionOf(property)), ...examples].join(' '),
    ]
    return [row, ...(isExpanded ? fields.flatMap((field) => rowsOf(field, `${prefix}${property.name}.`)) : [])]
  }
  const rows = properties.toSorted((a, b) => Number(isOptional(a)) - Number(isOptional(b))).flatMap((one) => rowsOf(one))
  return rows.length === 0 ? [] : [table(['Name', 'Type', ...(hasDefaults ? ['Default'] : []), 'Description'], rows)]
}

function describeMembers(state: PageState, owner: ts.Symbol, level: string): string[] {
  const own: ts.Symbol[] = []
  const shared = new Map<string, string[]>()
  for (const member of membersOf(owner)) {
    const earlier = state.listedUnder.get(member.declarations?.[0])
    // Repeat required properties so that readers don't miss them.
    if (earlier === undefined || !(isOptional(member) || isMethod(member))) own.push(member)
    else shared.set(earlier, [...(shared.get(earlier) ?? []), code(member.name)])
  }
  for (const { declarations } of own) state.listedUnder.set(declarations?.[0], owner.name)
  return [
    ...propertyTable(
      state,
      own.filter((member) => !isMethod(member)),
    ),
    ...[...shared].map(([name, names]) => `Also includes these members from ${linkTo(name)}: ${names.join(', ')}.`),
    ...own
      .filter(isMethod)
      .flatMap((method) => [`${level}# ${code(`${owner.name}.${method.name}`)}`, ...describe(state, method, level)]),
  ]
}

function signatureDetails(state: PageState, signature: ts.Signature): string[] {
  return [
    ...tagsOf(signature, 'param').map((text) => prose(text).replace(/^(\w+) (- )?/, '**Parameter** `$1`: ')),
    ...signature.parameters.flatMap((parameter) => propertyTable(state, inlineFieldsOf(parameter))),
    ...tagsOf(signature, 'default').map((text) => `**Default:** ${defaultText(text)}`),
  ]
}

/** Returns the definition of a type alias. Schema-derived types are skipped, and merged objects only list their keys. */
function definitionOf(state: PageState, symbol: ts.Symbol): string[] {
  const node = symbol.declarations?.find(ts.isTypeAliasDeclaration)
  if (node === undefined || typeText(symbol).startsWith('z.')) return []
  const keys = ts.isIntersectionTypeNode(node.type) ? keysOf(symbol) : []
  if (keys.length > 0) return [`**Properties:** ${keys.map(code).join(', ')}`]
  mention(state, node.type)
  const generics = node.typeParameters ? `<${node.typeParameters.map(({ name }) => name.text).join(', ')}>` : ''
  return [codeBlock(`type ${symbol.name}${generics} = ${typeText(symbol)}`)]
}

function describe(state: PageState, symbol: ts.Symbol, level: string): string[] {
  const signatures = signaturesOf(symbol)
  const documented = signatures.filter((signature) => descriptionOf(signature) !== '')
  // The comment of an overloaded function would otherwise merge those of all its overloads.
  const sources = symbol.flags & ts.SymbolFlags.Type || documented.length === 0 ? [symbol, ...signatures] : documented
  const all = (read: (source: ts.Symbol | ts.Signature) => string | string[]): string[] => [...new Set(sources.flatMap(read))]
  const types = mention(state, ...signatures.flatMap((one) => [...one.parameters.map(annotationOf), one.getDeclaration().type]))
  const name = symbol.flags & ts.SymbolFlags.Interface ? '' : symbol.name
  return [
    ...all(descriptionOf).map(prose),
    ...definitionOf(state, symbol),
    signatures.length === 0 ? '' : codeBlock(signatures.map((signature) => signatureText(name, signature)).join('\n')),
    types.length === 0 ? '' : `**Types:** ${types.map(linkTo).join(', ')}`,
    ...signatures.flatMap((signature) => signatureDetails(state, signature)),
    ...all((source) => tagsOf(source, 'throws')).map((text) => `**Throws** ${prose(text).replace(/^\w+Error/, code)}`),
    ...all((source) => tagsOf(source, 'example')).flatMap((example) => ['**Example**', codeBlock(example)]),
    ...describeMembers(state, symbol, level),
  ]
}

export function renderPage({ title, introduction, entries, first }: Page): string {
  const exported = entries.flatMap((entry) => valuesOf(entry).map((symbol) => ({ entry: code(`/${entry}`), symbol })))
  const rest = exported.map(({ symbol }) => symbol.name).sort()
  const names = [...new Set([...first, ...rest.filter((name) => !name.endsWith('Error')), ...rest])]
  const variantsOf = (name: string): typeof exported => exported.filter(({ symbol }) => symbol.name === name)
  const state: PageState = { types: new Map(), listedUnder: new Map() }
  const described = new Set(names)

  const index = names.map((name) => [
    linkTo(name),
    variantsOf(name)
      .map(({ entry }) => entry)
      .join(', '),
  ])
  const blocks = [`# ${title}`, introduction, table(['Export', 'Entry points'], index)]
  for (const name of names) {
    const variants = variantsOf(name)
    const common = variants[0]?.symbol
    if (common === undefined) throw new Error(`"${title}" lists ${name} first, but none of its entry points exports it`)
    blocks.push(`## ${code(name)}`)
    if (variants.every(({ symbol }) => symbol === common)) blocks.push(...describe(state, common, '##'))
    else for (const { entry, symbol } of variants) blocks.push(`### ${code(name)} in ${entry}`, ...describe(state, symbol, '###'))
    // Describing a type can add more types, which this loop also visits.
    for (const [typeName, symbol] of state.types) {
      if (!described.has(typeName)) blocks.push(`### ${code(typeName)}`, ...describe(state, symbol, '###'))
      described.add(typeName)
    }
  }
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}
