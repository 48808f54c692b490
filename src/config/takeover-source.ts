import { show, throwConfigError } from './problem.js'

type Names = { readonly [Name in 'installation' | 'takeOverFrom' | 'source']?: string | undefined }

/**
 * Rejects a takeover without a source. The default source is the installation's name, so it would change, and events
 * that no longer match the consumers' rules would still count as delivered.
 */
export function checkTakeoverSource({ installation, takeOverFrom, source }: Names): void {
  if (takeOverFrom === undefined || takeOverFrom === installation || source !== undefined) {
    return
  }

  throwConfigError(
    'source',
    `is missing, but a takeover requires it so that your consumers' rules keep matching. Set it to the source that they expect, ` +
      `which is ${show(takeOverFrom)} if they receive that installation's events and it has no source`,
  )
}
