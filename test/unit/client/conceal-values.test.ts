import { describe, expect, it } from 'vitest'
import { concealValues } from '../../../src/client/drivers/shared/conceal-values.js'

describe("an error that quotes a plain insert's values as SQL literals", () => {
  it.each([
    { key: 'o-1', payload: `{"note":"order 'o-1'"}`, literals: `'o-1', '{"note":"order ''o-1''"}'` },
    { key: '', payload: `{"name":"O'Brien"}`, literals: `'', '{"name":"O''Brien"}'` },
  ])("hides the payload $payload, whose literal contains another column's", ({ key, payload, literals }) => {
    const error = new Error(`VALUES (${literals}) - permission denied`)

    concealValues(error, { aggregate_id: key, payload })

    expect(error.message).toBe('VALUES ([hidden], [hidden]) - permission denied')
  })

  it('hides a failing row that contains one of the literals', () => {
    const payload = `{"note":"order 'o-1'"}`
    const detail = `Failing row contains (o-1, ${payload}).`
    const error = Object.assign(new Error(`violates a constraint - detail: ${detail}`), { code: '23514', detail })

    concealValues(error, { aggregate_id: 'o-1', payload })

    expect(error.message).toBe('violates a constraint - [hidden]')
  })
})
