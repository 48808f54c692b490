// The cases cite the runbook because its alarm headings never change.
import { describe, expect, it } from 'vitest'
import { validateCitations, validateTestedSections } from '../../scripts/lint/page-citations.js'

const RUNBOOK = 'docs/operate/runbook.md'

describe('a citation in the source', () => {
  it.each([
    ['a page', 'See docs/guide/missing.md.', 'docs/guide/missing.md does not exist'],
    ['an anchor', `See ${RUNBOOK}#missing`, `${RUNBOOK} has no heading for #missing`],
    ['a heading in a wrapped comment', `see "Missing" in\n * ${RUNBOOK}`, `${RUNBOOK} has no heading "Missing"`],
    ["an alarm's section", `see ${RUNBOOK}, section \\"Missing\\"`, `${RUNBOOK} has no heading "Missing"`],
    ["a setting's link", '[it](../operate/runbook.md#missing)', `${RUNBOOK} has no heading for #missing`],
  ])('is reported if it names %s that does not exist', (_, citation, message) => {
    const problems = [...validateCitations('a.ts', `\n${citation}`)]

    expect(problems).toEqual([{ file: 'a.ts', line: 2, message }])
  })

  it.each([
    `See ${RUNBOOK}#failed-events.`,
    `see "Failed events" in ${RUNBOOK}`,
    `see ${RUNBOOK}, section "Failed events"`,
    '[it](../operate/runbook.md#failed-events)',
    'https://example.com/docs/missing.md',
  ])('is accepted: %s', (citation) => {
    expect([...validateCitations('a.ts', citation)]).toEqual([])
  })
})

describe('a section that a test names', () => {
  it.each([
    ["'operate/runbook.md#Missing'", `${RUNBOOK} has no heading "Missing"`],
    [`blocksBelow('${RUNBOOK}', '### Failed events', 'sh')`, `"### Failed events" isn't in ${RUNBOOK}`],
    [`blocksBelow('${RUNBOOK}', '## Failed events', 'php')`, `"## Failed events" in ${RUNBOOK} has no php block`],
  ])('is reported if it does not exist: %s', (code, message) => {
    expect([...validateTestedSections('a.ts', code)]).toEqual([{ file: 'a.ts', line: 1, message }])
  })

  it('is accepted if it has the block', () => {
    const code = `const page = '${RUNBOOK}'\nblocksBelow(page, '## Missed events', 'sh')`

    expect([...validateTestedSections('a.ts', code)]).toEqual([])
  })
})
