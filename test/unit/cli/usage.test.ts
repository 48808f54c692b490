import { describe, expect, it } from 'vitest'
import { actionCommands } from '../../../src/cli/commands/action-catalog.js'
import { exitCode } from '../../../src/cli/output/exit-code.js'
import { createProgram, runCli } from '../../../src/cli/main.js'
import { commandLine } from '../../../src/operations/format/command-line.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

const environment = {
  OUTBOX_CLUSTER_ARN: 'arn:aws:rds:us-east-1:000000000000:cluster:orders',
  OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:us-east-1:000000000000:secret:orders',
  OUTBOX_DATABASE: 'orders',
}

async function run(args: readonly string[], variables: Readonly<Record<string, string>> = environment) {
  const terminal = fakeTerminal({ environment: variables })
  return { code: await runCli(args, terminal), out: terminal.outText(), err: terminal.errText() }
}

describe('a CLI usage error', () => {
  it.each<[string[], RegExp]>([
    [['status', '--bogus'], /^outbox: unknown option '--bogus'\n$/],
    [['status', '--jsn'], /^outbox: unknown option '--jsn' \(Did you mean --json\?\)\n$/],
    [['statsu'], /^outbox: unknown command 'statsu' \(Did you mean status\?\)\n$/],
    [['status', 'extra'], /^outbox: too many arguments/],
    [['show'], /^outbox: missing required argument 'id'\n$/],
    [['show', '7'.repeat(37)], /^outbox: .*'7+' is invalid.*It must be a UUID/],
    [['list', '--status', 'lost'], /^outbox: .*'lost' is invalid.*Allowed choices are scheduled, pending, failed/],
    [['list', '--limit', '0'], /^outbox: .*It must be an integer from 1 to 500, or all\n$/],
    [['list', '--limit', 'many'], /^outbox: .*'many' is invalid/],
    [['local', '--port', '70000'], /^outbox: .*from 0 to 65535\n$/],
    [
      ['redrive', '--reason', 'r'],
      /^outbox: redrive requires a filter\. Specify at least one of --id, --aggregate, .*; or use --all\n$/,
    ],
    [['redrive', '--all', '--key', 'k'], /^outbox: option '--all' cannot be used with option '--key <key>'\n$/],
    [['redrive', '--id', ' '], /^outbox: .*' ' is invalid.*It must be a UUID/],
    [['replay', '--all', '--replay-id', 'seven'], /^outbox: .*'seven' is invalid.*It must be a UUID/],
    [
      ['redrive', '--all'],
      /^outbox: --reason is not set\. Specify a reason \(1 to 500 characters\) for the audit log\n$/,
    ],
    [['redrive', '--all', '--reason', ' '], /^outbox: .*It must be 1 to 500 characters long and not blank\n$/],
    [
      ['redrive', '--all', '--limit', '0'],
      /^outbox: .*'0' is invalid\. It must be an integer from 1 to 10000, or all\n$/,
    ],
    [
      ['redrive', '--from', 'last week'],
      /^outbox: .*It must be a time in UTC, e\.g\. 2026-11-29 or .*yesterday; a relative time in the past, e\.g\. 30m, 1h30m, 2d or 1w/,
    ],
    [['redrive', '--from', '2026-02-31T10:00:00Z'], /^outbox: .*'2026-02-31T10:00:00Z' is invalid/],
    [['redrive', '--until', '1796000000'], /^outbox: .*'1796000000' is invalid/],
    [
      ['redrive', '--from', '2026-11-29T10:00:00Z', '--until', '2026-11-29T10:00:00+01:00'],
      /^outbox: --until must be later than --from\. Received: 2026-11-29T09:00:00\.000Z\n$/,
    ],
    [['redrive', '--all', '--to', 'bus'], /^outbox: unknown option '--to'/],
    [['redrive', '--all', '--reason', 'r', '--actor', 'me'], /^outbox: unknown option '--actor'/],
    [['reroute', '--all', '--reason', 'r'], /^outbox: required option '--to <name>' not specified\n$/],
    [['replay', '--key', 'A', '--key', 'B'], /^outbox: --key was specified twice, but accepts only one value\n$/],
    [
      ['migrate', '--schema', 'a', '--schema=b'],
      /^outbox: --schema was specified twice, but accepts only one value\n$/,
    ],
    [['doctor', '--repair'], /^outbox: --reason is not set\. Specify a reason \(1 to 500/],
    [['migrate', '--config', 'nowhere.json'], /^outbox: nowhere\.json: the file cannot be read \(ENOENT\)/],
    [['local', '--relays'], /^outbox: option '--relays <number>' argument missing\n$/],
    [
      ['migrate', '--print', '--installation', 'a'],
      /^outbox: option '--print' cannot be used with option '--installation/,
    ],
  ])('outbox %j exits with code 2 and prints only one line, on stderr', async (args, line) => {
    const { code, out, err } = await run(args)

    expect(err).toMatch(line)
    expect(err.trimEnd().split('\n')).toHaveLength(1)
    expect(out).toBe('')
    expect(code).toBe(exitCode.usage)
  })

  it.each([
    [['--installation', 'shop'], {}, 'installation is "orders", but --installation is "shop"'],
    [[], { OUTBOX_DATABASE: 'shop' }, 'cluster.database is "orders", but OUTBOX_DATABASE is "shop"'],
  ])(
    'is raised if the configuration file conflicts with the flags %j or the variables %j',
    async (flags, variables, message) => {
      const file = 'examples/config/existing-cluster.json'

      const { code, err } = await run(['migrate', '--config', file, ...flags], { ...environment, ...variables })

      expect(err.replace(/:\d+:\d+:/, ':')).toBe(`outbox: ${file}: ${message}. They must be the same\n`)
      expect(code).toBe(exitCode.usage)
    },
  )

  it('names the variable and the equivalent flag when a setting is missing', async () => {
    const { code, err } = await run(['status'], { OUTBOX_DATABASE: 'orders' })

    expect(err).toBe(
      'outbox: OUTBOX_CLUSTER_ARN (or --cluster-arn) is not set. Set it to the ARN of the Aurora cluster that holds the outbox; the Data API must be enabled\n',
    )
    expect(code).toBe(exitCode.usage)
  })

  it('names all required settings when none is set', async () => {
    const { code, err } = await run(['status'], {})

    expect(err).toMatch(
      /^outbox: no database connection is configured. Set OUTBOX_CLUSTER_ARN, OUTBOX_SECRET_ARN and OUTBOX_DATABASE/,
    )
    expect(code).toBe(exitCode.usage)
  })

  it('names the flag or variable that supplied an invalid value', async () => {
    expect((await run(['status', '--cluster-arn', 'orders'])).err).toMatch(
      /^outbox: --cluster-arn is invalid: must be the ARN .* Received: "orders"\n$/,
    )
    expect((await run(['status'], { ...environment, OUTBOX_SCHEMA: 'A b' })).err).toMatch(
      /^outbox: OUTBOX_SCHEMA \(or --schema\) is invalid/,
    )
    expect((await run(['migrate', '--installation', 'a b'])).err).toMatch(/^outbox: --installation is invalid/)
  })
})

const program = createProgram({ terminal: fakeTerminal(), finish: () => undefined, willChange: () => undefined })
const commands = program.commands.map((command) => command.name())

describe('a flag in the position of a value', () => {
  const valueFlags = program.commands.flatMap((command) =>
    command.options.filter(({ required }) => required).map(({ long = '' }) => [command.name(), long]),
  )

  it.each(valueFlags)('is rejected after outbox %s %s', async (name, flag) => {
    // If the check is ever broken, the unknown flag keeps commands such as `outbox local` from starting.
    const { code, err } = await run([name, flag, '--help', '--unknown-flag'], {})

    expect(err).toContain(`${flag} has no value because it is followed by the flag --help`)
    expect(code).toBe(exitCode.usage)
  })

  it.each([
    'erase --key k --reason --dry-run',
    'discard --key --dry-run --reason r',
    'discard --key k --reason --limit=1',
    'discard --key k --reason --dryrun',
    'discard --reason r --type A --type --all',
  ])('is rejected in outbox %s', async (line) => {
    expect((await run(line.split(' '), {})).err).toContain('has no value because it is followed by the flag')
  })

  it.each([
    ['--key=--all', '--reason', 'r'],
    ['--key', '--x9_Zq', '--reason', 'r'],
    ['--key', 'k', '--reason', '- sent manually'],
    ['--key', 'k', '--reason', '--all was a mistake'],
    ['--key', 'k', '--reason=--dry-run'],
    ['--event-version', '-1', '--reason', 'r'],
  ])('is not suspected in outbox discard %s %s %s', async (...flags) => {
    // Without a connection, the command stops right after parsing its arguments.
    expect((await run(['discard', ...flags], {})).err).toContain('no database connection is configured')
  })

  it('is avoided in a printed command', () => {
    const filter = { orderingKey: '--all', eventTypes: ['A', '-B'], destination: 'bus' }

    expect(commandLine({ action: 'discard', filter }, '--json')).toBe(
      'outbox discard --key=--all --type=A --type=-B --destination bus --reason=--json',
    )
  })
})

describe('outbox --help', () => {
  it('lists each command under a heading', async () => {
    const { out } = await run(['--help'])

    expect(out).toMatch(/\nInspect:\n {2}status [^]*\nChange events:\n {2}retry [^]*\nExisting systems:\n {2}adopt /)
    expect(out).not.toContain('Commands:')
  })

  // An ID alone would also select the event's healthy copies.
  it.each(
    actionCommands
      .flatMap(({ examples }) => examples.map(([line]) => line))
      .filter((line) => !/--dry-run|^outbox send|--status pending/.test(line)),
  )('the example "%s" has --destination, --consumer or --status', (line) => {
    expect(line).toMatch(/--destination|--consumer|--status failed/)
  })

  it.each(commands)('prints the usage and examples of the %s command to stdout', async (name) => {
    const { code, out, err } = await run([name, '--help'])

    expect(out).toMatch(new RegExp(`^Usage: outbox ${name} `))
    if (!['console', 'debezium', 'metrics', 'run'].includes(name)) {
      expect(out).toContain('--json')
    }
    expect(out).toMatch(new RegExp(`\\nExamples:\\n {2}outbox ${name}`))
    expect(err).toBe('')
    expect(code).toBe(exitCode.ok)
  })

  it('lists every visible command', async () => {
    const { out } = await run(['--help'])

    // `redrive`, the former name of `retry`, is hidden.
    for (const name of commands.filter((command) => command !== 'redrive')) {
      expect(out).toMatch(new RegExp(`\\n {2}${name} `))
    }
  })

  it('lists every exit code', async () => {
    const { code, out } = await run(['--help'])

    expect(out).toContain('Exit codes:')
    for (const value of Object.values(exitCode)) {
      expect(out).toMatch(new RegExp(`\\n {2}${value} +\\S`))
    }
    expect(code).toBe(exitCode.ok)
  })

  it('is shown if there are no arguments', async () => {
    const { out } = await run(['--help'])

    expect((await run([])).out).toBe(out)
  })

  it('hides the test-only --lose-messages option of outbox demo', async () => {
    expect((await run(['demo', '--help'])).out).not.toContain('lose')
  })
})

it('outbox --version prints a version number', async () => {
  expect((await run(['--version'])).out).toMatch(/^\d+\.\d+\.\d+/)
})

describe('outbox migrate --print', () => {
  it('prints the migration SQL without a database connection', async () => {
    const { code, out } = await run(['migrate', '--print', '--schema', 'billing'], {})

    expect(out).toMatch(/^BEGIN;\n/)
    expect(out).toContain('CREATE TABLE events (')
    expect(out).toContain('SET LOCAL search_path = "billing", pg_temp')
    expect(code).toBe(exitCode.ok)
  })

  it('prints only the inbox script as a JSON object with --inbox --json', async () => {
    const { out } = await run(['migrate', '--print', '--inbox', '--json'], {})
    const printed = JSON.parse(out) as { schema: string; sql: string }

    expect(printed.schema).toBe('outbox')
    expect(printed.sql).toContain('CREATE TABLE IF NOT EXISTS inbox')
    expect(printed.sql).not.toMatch(/\bqueue\b/)
  })
})
