import type { SqlParameter } from '../../core/ports/index.js'
import type { SqlDialect } from './dialect.js'
import type { ActionFilter } from './engine-port.js'

/** Returns SQL for the current destination name of receipt `s`, and for whether the filter selects that destination. */
export function buildRenameSql(
  { destination, renames = {} }: Pick<ActionFilter, 'destination' | 'renames'>,
  parameters: Record<string, SqlParameter>,
  dialect: SqlDialect,
): { readonly currentName: string; readonly isAtDestination: string } {
  const periods = Object.entries(renames).flatMap(([former, namePeriods]) =>
    namePeriods.map((period) => ({ former, ...period })),
  )
  const cases = periods.map(({ former, current, untilMs }, index) => {
    Object.assign(parameters, { [`former_${index}`]: former, [`current_${index}`]: current })
    if (untilMs !== undefined) {
      parameters[`until_${index}`] = untilMs
    }
    const isInPeriod = untilMs === undefined ? 'TRUE' : `s.at < ${dialect.timestamp(`:until_${index}`)}`
    return `WHEN s.destination = :former_${index} AND ${isInPeriod} THEN :current_${index}`
  })
  const currentName = cases.length === 0 ? 's.destination' : `CASE ${cases.join(' ')} ELSE s.destination END`
  if (destination === undefined) {
    return { currentName, isAtDestination: 'TRUE' }
  }

  parameters['destination'] = destination
  if (periods.length === 0) {
    return { currentName, isAtDestination: 's.destination = :destination' }
  }

  const names = [':destination', ...periods.map((_, index) => `:former_${index}`)]
  // Filtering by a destination's former name selects that name's receipts, unless the name was reused.
  const isFormer = periods.some(({ former, untilMs }) => former === destination && untilMs === undefined)
  const isSelected = `${currentName} = :destination${isFormer ? ' OR s.destination = :destination' : ''}`
  return { currentName, isAtDestination: `s.destination IN (${names.join(', ')}) AND (${isSelected})` }
}
