// The table of the construct's settings in docs/reference/constructs.md. settings-table.ts puts it into the page.
import { alarmSettings, stackSettings, type StackSettings } from '../src/config/stack-settings.js'

/** Lists the props whose names differ from those in the configuration file. */
export function buildPropsTable(): readonly string[] {
  const buildRows = (settings: StackSettings, prefix: string): readonly string[] =>
    Object.entries(settings).flatMap(([name, { fileKey }]) =>
      fileKey === undefined ? [] : `| \`${prefix}${fileKey}\` | \`${prefix}${name}\` |`,
    )
  return [
    '| Configuration file | Prop |',
    '| --- | --- |',
    ...buildRows(stackSettings, ''),
    ...buildRows(alarmSettings, 'alarms.'),
  ]
}
