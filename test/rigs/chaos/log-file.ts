import { createWriteStream } from 'node:fs'

/** Returns a function that appends a line to the file of `--log`, with the time. Without a file it does nothing. */
export function openLog(path: string | undefined): (line: string) => void {
  const file = path === undefined ? undefined : createWriteStream(path)
  return (line) => void file?.write(`${new Date().toISOString()} ${line}\n`)
}
