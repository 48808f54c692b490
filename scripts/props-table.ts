// The table of the construct's settings in docs/reference/construct.md, from their TSDoc. settings-table.ts puts it into the page.
import { readFileSync } from 'node:fs'
import { alarmSettings, stackSettings, type StackSettings } from '../src/config/stack-settings.js'

const SOURCE = 'src/config/stack-settings.ts'

/** Reads the source as text, because only the TSDoc has each default in the prop's own type, such as `Duration.days(7)`. */
export function propsTable(): readonly string[] {
  const source = readFileSync(new URL(`../${SOURCE}`, import.meta.url), 'utf8')
  const tags = source.matchAll(/^ {3}\* @default (.+)\n {3}\*\/\n {2}(\w+): \{$/gm)
  const defaults = new Map([...tags].map(([, text = '', name = '']) => [name, text]))

  const rowsOf = (settings: StackSettings, prefix: string): readonly string[] =>
    Object.entries(settings).map(([name, { fileKey }]) => {
      const text = defaults.get(name)
      if (text === undefined) throw new Error(`The TSDoc of ${name} in ${SOURCE} must end with a @default of one line`)
      const shown = text.startsWith('- ') ? text.slice(2) : `\`${text}\``
      return `| \`${prefix}${name}\` | ${shown} | ${fileKey === undefined ? '' : `\`${prefix}${fileKey}\``} |`
    })
  const rows = [...rowsOf(stackSettings, ''), ...rowsOf(alarmSettings, 'alarms.')]
  return ['| prop | default | its name in the file, if that differs |', '| --- | --- | --- |', ...rows]
}
