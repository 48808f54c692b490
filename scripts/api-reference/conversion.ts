// Adjusts what TypeDoc reads from the source, so that the reference only names things that a reader can look up.
import { readFileSync } from 'node:fs'
import path from 'node:path/posix'
import {
  CommentTag,
  Converter,
  ReflectionKind,
  TypeScript as ts,
  type CommentDisplayPart,
  type Context,
  type DeclarationReflection,
  type ParameterReflection,
  type Reflection,
  type SignatureReflection,
} from 'typedoc'

const isHidden = ({ comment }: Reflection): boolean => comment?.hasModifier('@hidden') === true

const isLookup = (node: ts.TypeNode): boolean => !ts.isUnionTypeNode(node) && node.getText().includes('typeof ')

export function adjustConversion(converter: Converter): void {
  converter.on(Converter.EVENT_CREATE_DECLARATION, chooseType)
  converter.on(Converter.EVENT_CREATE_SIGNATURE, (context, signature, node) => {
    keepAlias(context, signature, node?.type)
    signature.parameters?.forEach(nameParameter)
  })

  // The higher priority runs this before TypeDoc removes what's hidden.
  converter.on(
    Converter.EVENT_RESOLVE_BEGIN,
    ({ project }) => {
      for (const reflection of project.getReflectionsByKind(ReflectionKind.SomeExport) as DeclarationReflection[]) {
        omitDetails(reflection)
        reflection.children?.forEach(listGetterAsProperty)
      }
    },
    1,
  )
  converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => {
    Object.values(project.reflections).forEach(formatComment)
  })

  converter.addUnknownSymbolResolver((_reference, _reflection, _part, symbol) => {
    if (symbol?.packageName !== 'aws-cdk-lib') {
      return undefined
    }
    const [folder = ''] = symbol.packagePath.split('/')
    const submodule = folder === 'core' ? '' : `.${folder.replaceAll('-', '_')}`
    return `https://docs.aws.amazon.com/cdk/api/v2/docs/aws-cdk-lib${submodule}.${symbol.qualifiedName}.html`
  })
}

function chooseType(context: Context, reflection: DeclarationReflection): void {
  const node = context.getSymbolFromReflection(reflection)?.declarations?.[0]
  if (node === undefined) {
    return
  }

  if (ts.isPropertySignature(node) || ts.isPropertyDeclaration(node)) {
    keepAlias(context, reflection, node.type)
    delete reflection.defaultValue
  } else if (ts.isTypeAliasDeclaration(node) && isLookup(node.type) && !isHidden(reflection)) {
    // List the values of a type such as `(typeof columns)[number]` because readers can't see the constant.
    reflection.comment?.modifierTags.add('@useDeclaredType')
  }
}

/** The compiler forgets the name of a type that's inferred from a schema, so TypeDoc would list all of its fields. */
function keepAlias(
  context: Context,
  reflection: DeclarationReflection | SignatureReflection,
  annotation: ts.Node | undefined,
): void {
  const isName = annotation !== undefined && ts.isTypeReferenceNode(annotation) && !annotation.typeArguments
  if (isName && !(context.checker.getTypeAtLocation(annotation).flags & ts.TypeFlags.TypeParameter)) {
    context.project.removeTypeReflections(reflection.type)
    reflection.type = context.converter.convertType(context.withScope(reflection), annotation)
  }
}

/** Names a destructured parameter after the last word of its type, such as `options` for `DoorbellOptions`. */
function nameParameter(parameter: ParameterReflection): void {
  // The source uses these prefixes for input that isn't validated yet.
  parameter.name = parameter.name.replace(/^(?:given|raw)([A-Z])/, (_match, letter: string) => letter.toLowerCase())

  if (parameter.name === '__namedParameters') {
    const typeName = parameter.type?.type === 'reference' ? parameter.type.name : ''
    parameter.name = /[A-Z][a-z]+$/.exec(typeName)?.[0].toLowerCase() ?? 'options'
  }
}

function listGetterAsProperty(member: DeclarationReflection): void {
  const { getSignature: getter } = member
  if (getter?.type !== undefined) {
    Object.assign(member, { kind: ReflectionKind.Property, type: getter.type, comment: getter.comment })
    delete member.getSignature
  }
}

function omitDetails(reflection: DeclarationReflection): void {
  const { project, comment, name } = reflection

  // Readers see the name of a hidden type in signatures, so it keeps its description.
  if (isHidden(reflection) && reflection.parent?.kindOf(ReflectionKind.Module)) {
    comment?.removeModifier('@hidden')
    project.removeTypeReflections(reflection.type)
    reflection.traverse((child) => project.removeReflection(child))
    reflection.kind = ReflectionKind.Interface
    delete reflection.type
    delete reflection.extendedTypes
  }

  // Users only catch errors, and an error's name is that of its class.
  for (const member of name.endsWith('Error') ? [...(reflection.children ?? [])] : []) {
    if (member.name === 'constructor' || member.name === 'name') {
      project.removeReflection(member)
    }
  }
}

/** Turns paths such as docs/guide/vpc.md into links, and moves `@default` to the tag that has a table column. */
function formatComment({ comment }: Reflection): void {
  if (comment === undefined) {
    return
  }

  for (const part of [...comment.summary, ...comment.blockTags.flatMap(({ content }) => content)]) {
    if (part.kind === 'text') {
      part.text = part.text.replace(/docs\/[\w/-]+\.md/g, linkToPage)
    }
  }

  comment.blockTags = comment.blockTags.map((tag) =>
    tag.tag === '@default' ? new CommentTag('@defaultValue', [formatDefault(tag.content)]) : tag,
  )
}

function linkToPage(file: string): string {
  const title = /^# (.+)/.exec(readFileSync(file, 'utf8'))?.[1] ?? file
  return `[${title}](${path.relative('docs/reference', file)})`
}

/** As in the AWS CDK, a leading dash marks a description instead of a value. */
function formatDefault(parts: readonly CommentDisplayPart[]): CommentDisplayPart {
  const text = parts
    .map((part) => part.text)
    .join('')
    .replace(/\s+/g, ' ')
  const description = text.replace(/^- (.)/, (_match, letter: string) => letter.toUpperCase())
  return { kind: 'text', text: text.startsWith('- ') ? description : `\`${text}\`` }
}
