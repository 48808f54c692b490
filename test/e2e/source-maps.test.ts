import { readdirSync, readFileSync } from 'node:fs'
import { SourceMap, type SourceMapPayload } from 'node:module'
import { describe, expect, it } from 'vitest'

// The handlers run with --enable-source-maps so that logged stack traces point to the files and lines in this
// repository.

const handlers = ['relay', 'cleanup', 'monitor', 'migrate', 'canary'] as const

describe.each(handlers)('the source map for the %s bundle', (handler) => {
  const files = readdirSync(`dist/lambdas/${handler}`).map((name) => `dist/lambdas/${handler}/${name}`)
  const read = (extension: string) =>
    files.filter((file) => file.endsWith(extension)).map((file) => readFileSync(file, 'utf8'))

  const bundle = read('.mjs').find((code) => code.includes('UnexpectedAnswer')) ?? ''
  const mapName = /sourceMappingURL=(.+)\n$/.exec(bundle)?.[1]
  const map = new SourceMap(JSON.parse(readFileSync(`dist/lambdas/${handler}/${mapName}`, 'utf8')) as SourceMapPayload)

  /** Returns the original file and line for a string in the bundle. */
  const findOrigin = (text: string) => {
    const offset = bundle.indexOf(text)
    expect(offset, text).toBeGreaterThan(-1)

    const precedingLines = bundle.slice(0, offset).split('\n')
    const entry = map.findEntry(precedingLines.length - 1, precedingLines.at(-1)!.length)
    return 'originalSource' in entry ? { file: entry.originalSource, line: entry.originalLine } : undefined
  }

  it('maps bundled code to its original file and line in src', () => {
    const location = findOrigin('UnexpectedAnswer')
    expect(location?.file).toMatch(/src\/store\/shared\/row\.ts$/)
    const line = readFileSync('src/store/shared/row.ts', 'utf8').split('\n')[location?.line ?? -1]
    expect(line).toContain("errorName: 'UnexpectedAnswer'")
  })

  it('is less than half the size of the bundle', () => {
    expect(read('.map').join('').length).toBeLessThan(read('.mjs').join('').length / 2)
  })
})
