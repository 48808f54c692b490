// Follows a section as a reader would and lets the shop work between every two steps.
import { fillInPlaceholders } from '../commands/manual-steps.js'
import { judge } from './judge.js'
import { type Command, parseSectionCommands, numberedSteps } from './manual.js'
import type { Incident, Reader, Row } from './row.js'
import type { Shop } from './shop.js'

/** Runs a procedure. Returns its delivery violations, followed by any mismatches between the row and its page. */
export async function play(row: Row, text: string, shop: Shop): Promise<string[]> {
  await shop.work()
  const incident = await row.cause(shop)
  const { steps, misfits } = readSteps(row, incident, text, shop)

  for (const step of steps) {
    await shop.work()
    await step()
  }
  await shop.work()
  await incident.afterwards?.()

  if (shop.isRelayRunning) {
    await shop.endColleaguesPause()
    await shop.passADay()
  }
  return [...judge(shop, incident), ...misfits]
}

function readSteps({ only }: Row, { values = {}, prose = [] }: Incident, text: string, shop: Shop) {
  const commands = parseSectionCommands(text)
  const run = async (code: string) => {
    for (const command of fill(code, values)) {
      await shop.run(command)
    }
  }
  const runSql = async (code: string) => {
    const statements = fill(code, values).flatMap((sql) => sql.trim().split(/;$/m))
    for (const statement of statements) {
      if (statement !== '') {
        await shop.database.query(statement)
      }
    }
  }

  const reader: Reader = { text, commands, run }

  const cues = prose.map(([words, action]) => ({ words, start: text.search(words), act: () => action(reader) }))
  const containsAny = ({ start, end }: Pick<Command, 'start' | 'end'>, parts: readonly { start: number }[]) =>
    parts.some((part) => part.start >= start && part.start < end)
  const commandSteps = commands
    .filter((command) => (only?.test(command.code) ?? true) && !containsAny(command, cues))
    .map(({ code, language, start }) => ({ start, act: () => (language === 'sql' ? runSql(code) : run(code)) }))
  const steps = [...commandSteps, ...cues.filter(({ start }) => start >= 0)].sort((a, b) => a.start - b.start)

  const misfits = [
    ...cues.filter(({ start }) => start < 0).map(({ words }) => `the section does not say ${words}`),
    ...numberedSteps(text)
      .filter((step) => !containsAny(step, steps))
      .map(({ title }) => `the row does nothing for the step "${title}"`),
    ...(steps.length === 0 ? ['the section has no steps'] : []),
  ]
  return { steps: steps.map(({ act }) => act), misfits }
}

/** Returns the command with the incident's values, once for each element of a list that it uses. */
function fill(code: string, values: NonNullable<Incident['values']>): string[] {
  let commands = [code]
  for (const [name, value] of Object.entries(values)) {
    const pattern = new RegExp(name.startsWith('--') ? `(?<=${name} )("[^"]*"|<[^>]*>|\\S+)` : name, 'g')
    commands = commands.flatMap((command) =>
      command.search(pattern) < 0
        ? command
        : [value].flat().map((replacement) => command.replaceAll(pattern, replacement)),
    )
  }
  // Throw if any placeholder remains.
  return commands.map((command) => fillInPlaceholders(command, {}))
}
