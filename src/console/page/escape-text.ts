import { options, type VNode } from 'preact'
import { printable, printableJson } from '../../platform/escape.js'

/** Props that contain user-visible text. */
const textProps = ['children', 'title', 'aria-label']

/** Escapes control and bidirectional characters globally so that individual components don't have to. */
export function escapeRenderedText(): void {
  const previousHook = options.vnode?.bind(options)
  options.vnode = (node: VNode): void => {
    const props: Record<string, unknown> | string = node.props
    // Skip text nodes. Their props are a string that the parent has already escaped.
    if (typeof props === 'object') {
      const escape = node.type === 'pre' ? printableJson : printable
      for (const name of textProps) {
        if (name in props) {
          props[name] = escapeStrings(props[name], escape)
        }
      }
    }
    previousHook?.(node)
  }
}

function escapeStrings(value: unknown, escape: (text: string) => string): unknown {
  if (typeof value === 'string') {
    return escape(value)
  }
  return Array.isArray(value) ? value.map((child) => escapeStrings(child, escape)) : value
}
