// Makes TypeDoc's Markdown theme more compact, and gives each section an anchor that doesn't depend on its position.
import {
  CommentTag,
  ReflectionKind,
  type DeclarationReflection,
  type Options,
  type Reflection,
  type RouterTarget,
  type SignatureReflection,
} from 'typedoc'
import { MarkdownTheme, MarkdownThemeContext, ModuleRouter, type MarkdownPageEvent } from 'typedoc-plugin-markdown'
import { listUsedTypes } from './checks.js'
import { PAGES } from './pages.js'

const SECTION_KINDS = ReflectionKind.SomeExport | ReflectionKind.Method

/** Returns a heading that's unique on its page, such as `Outbox.write`, `createOutbox (pg)` or `SqsEvent (type)`. */
function formatHeading(reflection: Reflection): string {
  const { name } = reflection
  const parent = reflection.parent as DeclarationReflection
  if (!parent.kindOf(ReflectionKind.Module)) {
    return `${formatHeading(parent)}.${name}`
  }

  const siblings = parent.children?.filter((child) => child !== reflection) ?? []
  if (siblings.some((sibling) => sibling.name === name)) {
    const group = parent.groups?.find(({ children }) => children.some((child) => child === reflection))
    return `${name} (${group?.title.split('/').at(-1)})`
  }

  const differsOnlyInCase = siblings.some((sibling) => sibling.name.toLowerCase() === name.toLowerCase())
  return differsOnlyInCase && !reflection.kindOf(ReflectionKind.Function) ? `${name} (type)` : name
}

export class ReferenceRouter extends ModuleRouter {
  protected override buildAnchors(target: RouterTarget): void {
    const reflection = target as Reflection
    const { parent } = reflection
    if (!reflection.kindOf(SECTION_KINDS) || parent === undefined || !this.hasUrl(parent)) {
      return
    }

    const anchor = formatHeading(reflection)
      .toLowerCase()
      .replaceAll(' ', '-')
      .replace(/[^\w-]/g, '')
    this.anchors.set(reflection, anchor)
    this.fullUrls.set(reflection, `${this.getFullUrl(parent).split('#')[0]}#${anchor}`)
  }
}

class ReferenceContext extends MarkdownThemeContext {
  constructor(theme: MarkdownTheme, page: MarkdownPageEvent<Reflection>, options: Options) {
    super(theme, page, options)
    const { comment, propertiesTable, body } = this.partials

    this.partials = {
      ...this.partials,
      pageTitle: () => PAGES[page.model.name as keyof typeof PAGES].title,
      memberTitle: formatHeading,
      signatures: (model) => this.#formatSignatures(model),
      constructor: (model) => this.#formatSignatures(model),
      hierarchy: () => '',
      inheritance: () => '',
      // Label examples and errors in bold instead of with headings.
      comment: (model, settings) => comment(model, { ...settings, headingLevel: undefined }),
      signature: (model) => this.#formatSignature(model),
      propertiesTable: (model, settings) => propertiesTable(markRequired(model), settings),
      body: (model, settings) => (model === page.model ? `${this.#formatIndex()}\n\n` : '') + body(model, settings),
    }
  }

  #formatLink(reflection: Reflection): string {
    return `[\`${reflection.name}\`](${this.urlTo(reflection)})`
  }

  #formatIndex(): string {
    const groups = (this.page.model as DeclarationReflection).groups ?? []
    const rows = groups.map(({ title, children }) => {
      const values = children.filter((child) => !child.kindOf(ReflectionKind.Interface | ReflectionKind.TypeAlias))
      return `| ${title} | ${values.map((value) => this.#formatLink(value)).join(', ')} |`
    })
    return ['| Entry point | Functions and classes |', '| --- | --- |', ...rows].join('\n')
  }

  #formatSignatures({ signatures = [] }: DeclarationReflection): string {
    return signatures.map((signature) => this.#formatSignature(signature)).join('\n\n')
  }

  /** Lists a signature's types on one line, instead of in a section for each parameter and the result. */
  #formatSignature(signature: SignatureReflection): string {
    const comment =
      signature.comment ?? (signature.parent.kindOf(ReflectionKind.Interface) ? undefined : signature.parent.comment)
    const typeLinks = [...listUsedTypes(signature)].map((type) => this.#formatLink(type))
    const blocks = comment === undefined ? [] : [this.partials.comment(comment, { showTags: false })]

    blocks.push(this.partials.signatureTitle(signature))
    if (typeLinks.length > 0) {
      blocks.push(`**Types:** ${typeLinks.join(', ')}`)
    }
    for (const parameter of signature.parameters ?? []) {
      if (parameter.comment !== undefined) {
        blocks.push(`**Parameter** \`${parameter.name}\`: ${this.partials.comment(parameter.comment).trim()}`)
      }
    }

    // The fields of an inline object have no section of their own.
    for (const { type } of [...(signature.parameters ?? []), signature]) {
      if (type?.type === 'reflection' && type.declaration.children !== undefined) {
        blocks.push(this.partials.propertiesTable(type.declaration.children))
      }
    }

    if (comment !== undefined) {
      blocks.push(this.partials.comment(comment, { showSummary: false, showReturns: true }))
    }
    return blocks.join('\n\n')
  }
}

/** Fills the "Default value" column for required properties, where TypeDoc would print `undefined`. */
function markRequired(properties: DeclarationReflection[]): DeclarationReflection[] {
  const hasDefault = ({ comment }: Reflection): boolean => comment?.getTag('@defaultValue') !== undefined

  for (const property of properties.some(hasDefault) ? properties : []) {
    if (!hasDefault(property) && !property.flags.isOptional) {
      property.comment?.blockTags.push(new CommentTag('@defaultValue', [{ kind: 'text', text: '**Required**' }]))
    }
  }
  return properties
}

export class ReferenceTheme extends MarkdownTheme {
  override getRenderContext(page: MarkdownPageEvent<Reflection>): MarkdownThemeContext {
    return new ReferenceContext(this, page, this.application.options)
  }
}
