/** A test that must go red. */
export interface Killer {
  /** Test file. */
  readonly file: string
  /** Part of its name, as the file spells it. */
  readonly test: string
}

/** An edit of one source file. */
export interface Change {
  readonly file: string
  /** Text that the file has exactly once. */
  readonly find: string
  readonly replace: string
  /** What else of the same file has to change for it. */
  readonly also?: Pick<Change, 'find' | 'replace'>
}

/** One way to break the product that must not go unnoticed. */
export interface Mutant extends Change {
  readonly name: string
  /** Describes what the mutated code does wrong. */
  readonly breaks: string
  /** One of them is enough. */
  readonly killers: readonly Killer[]
  /** The twin of a PostgreSQL mutant: the same break on MySQL. It has the same killers, unless it names its own. */
  readonly mysql?: Change & Partial<Pick<Mutant, 'breaks' | 'killers'>>
}

export const mysqlFunction = (name: string): string => `src/store/mysql/functions/${name}.sql`

/** Returns a mutant and its twin, if it has one, as mutants of their own. */
export function withTwin(mutant: Mutant): readonly Mutant[] {
  const { name, breaks, killers, mysql } = mutant
  return mysql === undefined ? [mutant] : [mutant, { name: `${name}-on-mysql`, breaks, killers, ...mysql }]
}

/** The tier of a test file, which is its folder in `test/`. */
export const tierOf = (file: string): string => file.split('/')[1] ?? ''

/** The vitest project that runs a killer. A file for both engines runs on the engine whose code was changed. */
export function projectOf(change: Change, { file }: Killer): string {
  const [, tier = '', folder = ''] = file.split('/')
  if (tier === 'upgrade') return folder.startsWith('mysql') ? 'upgrade-mysql' : tier
  if (tier !== 'db') return ['browser', 'chaos', 'brokers'].includes(folder) ? folder : tier
  if (folder === 'postgres' || folder === 'mysql') return folder
  return change.file.startsWith('src/store/mysql/') ? 'mysql' : 'postgres'
}

/**
 * The source with its break.
 *
 * @throws Error unless each text to find is there exactly once
 * @example
 * await writeFile(file, mutated(mutant, await readFile(file, 'utf8')))
 */
export function mutated({ name, file, also, ...change }: Mutant, source: string): string {
  return [change, ...(also === undefined ? [] : [also])].reduce((text, { find, replace }) => {
    const parts = text.split(find)
    if (parts.length !== 2)
      throw new Error(`mutant ${name}: ${file} has its text ${parts.length - 1} times; allowed: exactly once: ${find}`)
    return parts.join(replace)
  }, source)
}
