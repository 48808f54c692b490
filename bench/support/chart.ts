import { formatNumber, isMissed, scoreOf } from './report.js'
import type { Result } from './suite.js'

const WIDTH = 920
const ROW_HEIGHT = 24
const TOP = 56
const BARS_X = 500
/** A result that just meets its target has a bar of this length. Bars are cut at twice that. */
const TARGET_WIDTH = 150

/** Draws each ratio that has a target as a bar, relative to that target. A longer bar is always better. */
export function asChart(results: readonly Result[]): string {
  const rows = results.flatMap((result) => {
    const { target, baseline } = result
    if (target === undefined || baseline === undefined) return []
    return [{ result, share: 'atLeast' in target ? scoreOf(result) / target.atLeast : target.atMost / scoreOf(result) }]
  })
  const height = TOP + rows.length * ROW_HEIGHT + 12
  const targetX = BARS_X + TARGET_WIDTH
  const bars = rows.flatMap(({ result, share }, index) => {
    const y = TOP + index * ROW_HEIGHT
    const width = Math.round(TARGET_WIDTH * Math.min(2, share))
    const [colour, note] = isMissed(result) ? ['#c2410c', ' (missed)'] : ['#2563eb', '']
    return [
      `<text x="${BARS_X - 8}" y="${y + 13}" text-anchor="end">${escapeXml(result.measure)}</text>`,
      `<rect x="${BARS_X}" y="${y}" width="${width}" height="16" fill="${colour}"/>`,
      `<text x="${Math.max(BARS_X + width, targetX) + 6}" y="${y + 13}">${formatNumber(Math.round(100 * share))} %${note}</text>`,
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="13">`,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    '<text x="12" y="22" font-weight="bold">Each result relative to its target. Longer is better, and bars end at 200 %.</text>',
    ...bars,
    `<path d="M${targetX} ${TOP - 8}V${height - 12}" stroke="#000" stroke-dasharray="3"/>`,
    `<text x="${targetX}" y="${TOP - 12}" text-anchor="middle">target</text>`,
    '</svg>\n',
  ].join('\n')
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
