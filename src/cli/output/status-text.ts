import { areCountsLimited, type Backlog, isBacklogDeep } from '../../core/model/backlog.js'
import type { DeliveryState } from '../../operations/diagnostics/delivery-state.js'
import { computeDestinationThroughputs } from '../../operations/diagnostics/throughput.js'
import type { Check } from '../../operations/format/checks.js'
import { describeDestinationState } from '../../operations/format/destination-state.js'
import { atLeast, formatAge, formatTimeToDrain } from '../../operations/format/text.js'
import { printable } from '../../platform/escape.js'
import { type Column, tableLines } from './text.js'
import { fitsWidth, wrapList, wrapProse } from './wrap.js'

/** Formats the destinations using the first layout that fits: a table, a table without empty columns, or a list. */
export function formatDestinations(state: DeliveryState, checks: readonly Check[], width?: number): string[] {
  const { destinations } = state
  const nameColumn: Column<Backlog> = { title: 'DESTINATION', value: (row) => row.destination || '(no route)' }
  const stateColumn: Column<Backlog> = {
    title: 'STATE',
    value: (row) => describeDestinationState(row, state, checks).text,
  }
  const allMetricColumns = buildMetricColumns(state)
  const metricColumns = allMetricColumns.filter((column) => destinations.some((row) => isWorthShowing(column, row)))

  for (const columns of [allMetricColumns, metricColumns]) {
    const table = tableLines([nameColumn, ...columns, stateColumn], destinations)
    if (fitsWidth(table, width)) {
      return table
    }
  }

  // A list can span several screens, so start with the destinations that need attention.
  const hasProblem = (row: Backlog): boolean =>
    row.failed > 0 || describeDestinationState(row, state, checks).tone !== 'delivered'
  const sortedRows = destinations.toSorted((a, b) => Number(hasProblem(b)) - Number(hasProblem(a)))

  return sortedRows.flatMap((row) => {
    const heading = printable(`${nameColumn.value(row)}: ${stateColumn.value(row)}`)
    const details = metricColumns
      .filter((column) => isWorthShowing(column, row))
      .map(({ title, value }) => `${title.toLowerCase()}: ${value(row)}`)
    return [...wrapProse(heading, width), ...wrapList(details, width, '  ')]
  })
}

/** Zeros are omitted unless they show that the backlog is empty or isn't being delivered. */
function isWorthShowing({ title, value }: Column<Backlog>, row: Backlog): boolean {
  if (value(row) === '0') {
    return title === 'DUE' || (title === 'DELIVERED/MIN' && row.due > 0)
  }
  return value(row) !== '-'
}

function buildMetricColumns(state: DeliveryState): Column<Backlog>[] {
  const throughputs = computeDestinationThroughputs(state)
  const countPrefix = atLeast({ isPartial: areCountsLimited(state.destinations) })

  const numberColumn = (title: string, value: (row: Backlog) => number | string | undefined) =>
    ({ title, align: 'right', value: (row: Backlog) => String(value(row) ?? '-') }) as const
  const countColumn = (title: string, value: (row: Backlog) => number) =>
    numberColumn(title, (row) => value(row) && `${countPrefix}${value(row)}`)
  const findThroughput = ({ destination }: Backlog) =>
    throughputs.find((throughput) => throughput.destination === destination)

  return [
    countColumn('DUE', (row) => row.due),
    { title: 'OLDEST', value: ({ ageSeconds }) => (ageSeconds === 0 ? '-' : formatAge(ageSeconds)) },
    numberColumn('WRITTEN/MIN', (row) => findThroughput(row)?.written),
    numberColumn('DELIVERED/MIN', (row) => findThroughput(row)?.delivered),
    { title: 'TIME TO DRAIN', value: (row) => (row.paused === null ? formatTimeToDrain(findThroughput(row)) : '-') },
    countColumn('RETRYING', (row) => row.retrying),
    countColumn('SCHEDULED', (row) => row.scheduled),
    countColumn('FAILED', (row) => row.failed),
    numberColumn('BLOCKED KEYS', (row) => formatBlockedKeys(row, state)),
    countColumn('ACKNOWLEDGED', (row) => row.acknowledged),
  ]
}

/**
 * `blockedKeys` only covers failed events. Add the keys waiting for a retry to match the problems listed below the
 * table.
 */
function formatBlockedKeys({ destination, blockedKeys }: Backlog, { causes, destinations }: DeliveryState): string {
  const keys = causes
    .filter(
      (cause) => cause.destination === destination && !cause.failed && (cause.errorCode !== null || cause.suspected),
    )
    .reduce((sum, cause) => sum + cause.keysBehind, blockedKeys)
  return `${atLeast({ isPartial: keys > 0 && isBacklogDeep(destinations) })}${keys}`
}
