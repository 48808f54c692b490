import { closeSync, openSync, readSync } from 'node:fs'
import { ConfigurationError } from '../../core/model/errors.js'
import { legacyHookDecode } from './bundled-packages.js'

/** The maximum size of a configuration file. 100 destinations and 1,000 routes take about a tenth of it. */
export const MAX_FILE_MEBIBYTES = 1

/**
 * Reads a UTF-8 file, or a UTF-16 file with a byte order mark. Invalid bytes become U+FFFD.
 *
 * @throws ConfigurationError if the file cannot be read or is too large.
 */
export function readText(file: string): string {
  const maxBytes = MAX_FILE_MEBIBYTES * 1024 * 1024
  const bytes = readAtMost(file, maxBytes + 1)
  if (bytes.length > maxBytes) {
    throw new ConfigurationError('config', `${file}: the file is larger than the limit of ${MAX_FILE_MEBIBYTES} MiB`)
  }
  return legacyHookDecode(bytes)
}

/** Reads up to a limit instead of checking the file size, which isn't available for pipes. */
function readAtMost(file: string, maxBytes: number): Buffer {
  let descriptor: number | undefined
  try {
    descriptor = openSync(file, 'r')
    const buffer = Buffer.alloc(maxBytes)
    let length = 0
    while (length < maxBytes) {
      const count = readSync(descriptor, buffer, length, maxBytes - length, null)
      if (count === 0) {
        break
      }
      length += count
    }
    return buffer.subarray(0, length)
  } catch (cause) {
    const { code = 'unknown error' } = cause as { readonly code?: string }
    throw new ConfigurationError('config', `${file}: the file cannot be read (${code})`, { cause })
  } finally {
    if (descriptor !== undefined) {
      closeSync(descriptor)
    }
  }
}
