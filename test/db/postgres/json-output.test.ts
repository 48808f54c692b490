// A script reads a missing field as null, so removing a documented field must fail a test.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import type { Outcome } from '../../../src/core/model/outcome.js'
import type { Ledger } from '../../../src/local/demo/ledger.js'
import type { ActionReport } from '../../../src/operations/actions/execute.js'
import type { Waiting } from '../../../src/operations/actions/waiting.js'
import type { RetryPreview } from '../../../src/operations/consumers/retry-dead-letters.js'
import type { Diagnostic } from '../../../src/operations/diagnostics/diagnostic.js'
import type { ConsumerRow } from '../../../src/store/consumers/list.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'
import { passTime } from '../../support/database/pass-time.js'
import { freshDatabase } from '../../support/database/postgres.js'
import { delivered, failed, queueRig, retryAfter } from '../../support/database/queue-rig.js'

const HOUR_MS = 3_600_000
const page = await readFile(new URL('../../../docs/reference/cli.md', import.meta.url), 'utf8')
const url = (await freshDatabase('json_output')).url()
const rig = queueRig(url)
const folder = createSuiteFolder()

/** The names of the fields in a type, at any depth. */
type Field<Value> = Value extends readonly (infer Item)[]
  ? Field<Item>
  : Value extends object
    ? { [Key in keyof Value]-?: Key | Field<Value[Key]> }[keyof Value]
    : never
type DiagnosticField<Cause> = Field<Diagnostic & { cause: Cause }>

/** These fields need a long run or a rare incident, so the compiler looks for them in the types that are printed. */
const unreachedFields: Readonly<Record<string, readonly string[]>> = {
  demo: ['written', 'delivered', 'received', 'lost', 'outOfOrder', 'rolledBack'] satisfies Field<Ledger>[],
  actions: ['mayHaveMoreOvertaking', 'paused', 'unconfigured', 'scheduled'] satisfies Field<
    ActionReport['result'] & Waiting
  >[],
  list: ['isDeleted'] satisfies Field<ConsumerRow>[],
  // consumer-retry.test.ts checks `wasRunning`.
  'retry --consumer': [
    'queueArn',
    'deadLetterQueueArn',
    'deadLetters',
    'hiddenDeadLetters',
    'wasRunning',
    'refusals',
    'cause',
  ] satisfies (Field<RetryPreview> | 'wasRunning')[],
  'relay-not-running': ['needsRing'] satisfies DiagnosticField<'relay-not-running'>[],
  'relay-crash-loop': ['restarts'] satisfies DiagnosticField<'relay-crash-loop'>[],
  'cleanup-behind': ['pass'] satisfies DiagnosticField<'cleanup-behind'>[],
  'horizon-held': [
    'holder',
    'kind',
    'name',
    'user',
    'application',
    'seconds',
    'transactions',
    'others',
  ] satisfies DiagnosticField<'horizon-held'>[],
  'replication-slot': ['slot', 'name', 'state', 'lagBytes'] satisfies DiagnosticField<'replication-slot'>[],
  'debezium-log': ['problems'] satisfies DiagnosticField<'debezium-log'>[],
  'events-missed': ['reason'] satisfies DiagnosticField<'events-missed'>[],
  'rows-held': ['count'] satisfies DiagnosticField<'rows-held'>[],
  'adoption-broken': ['seenBy'] satisfies DiagnosticField<'adoption-broken'>[],
  'destination-paused': ['error', 'waitsFor', 'formerNames'] satisfies DiagnosticField<'destination-paused'>[],
  'backlog-late': ['resumedAtMs', 'recoveredAtMs'] satisfies DiagnosticField<'backlog-late'>[],
  'events-retrying': ['bottleneck'] satisfies DiagnosticField<'events-retrying'>[],
  checks: ['problems', 'value', 'mayHaveRecovered', 'flood', 'percent'] satisfies Field<Diagnostic>[],
}

/** The words in code font that are values or commands. */
const NOT_FIELDS = new Set(['send', 'discard', 'acknowledge', 'replay', 'subscribers', 'migration'])

/** The printed fields, by command or cause. `actions` and `checks` combine those of multiple commands. */
const printedFields = new Map<string, Set<string>>()

function collectFields(subject: string, value: unknown): void {
  if (typeof value !== 'object' || value === null) {
    return
  }

  const fields = printedFields.get(subject) ?? new Set()
  printedFields.set(subject, fields)
  for (const [key, member] of Object.entries(value as Record<string, unknown>)) {
    fields.add(key)
    collectFields(subject, member)
    if (key === 'diagnostic' && subject === 'checks') {
      collectFields((member as Diagnostic).cause, member)
    }
  }
}

async function run(subject: string, command = subject): Promise<void> {
  const { out, err } = await runOnDatabase(url, [...command.split(' '), '--json'])
  expect(out, `${command}: ${err}`).not.toBe('')
  collectFields(subject, JSON.parse(out))
}

async function migrate(names: readonly string[]): Promise<void> {
  const file = path.join(folder, 'outbox.json')
  const toQueue = (name: string) => [name, { type: 'sqs', queueArn: `arn:aws:sqs:us-east-1:000000000000:${name}` }]
  const config = {
    installation: 'shop',
    destinations: Object.fromEntries(names.map(toQueue)) as object,
    routes: names.map((name) => ({ eventType: name, to: name })),
    alarms: { consumers: { stock: ['sent'], unknown: ['sent'] } },
  }
  await writeFile(file, JSON.stringify(config))
  await run('migrate', `migrate --config ${file}`)
}

async function attempt(destination: string, outcome: Outcome): Promise<void> {
  await rig.write(destination, destination, 2)
  await rig.settle(destination, await rig.claim(destination, { maxRows: 1 }), outcome)
}

/** Gives each destination a different problem, and returns the ID of an event that one consumer has handled. */
async function causeProblems(): Promise<string> {
  const destinations = ['sent', 'failing', 'retrying', 'down', 'paused', 'late', 'poison']
  await run('migrate --inbox')
  await migrate([...destinations, 'removed'])
  await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('stock', 'earlier')`)
  await passTime(rig, 2 * HOUR_MS)

  const [handledId = ''] = await rig.write('sent', null, 2)
  await rig.settle('sent', await rig.claim('sent'), delivered)
  await rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id) VALUES ('stock', '${handledId}')`)

  await attempt('failing', failed)
  await attempt('retrying', retryAfter(9 * HOUR_MS))
  for (const type of ['down', 'paused', 'late', 'poison', 'removed', 'unrouted', 'lost']) {
    await rig.write(type)
  }
  await rig.query(`DELETE FROM outbox.queue WHERE event_type = 'lost'`)
  await rig.query(`UPDATE outbox.queue SET crashes = 9 WHERE event_type = 'poison'`)
  await rig.settle('down', await rig.claim('down'), retryAfter(0, false), {
    openings: 0,
    durationMs: 9 * HOUR_MS,
    cause: 'unavailable',
    code: 'AccessDenied',
    reason: 'denied',
  })

  await rig.query('DROP INDEX outbox.receipts_error')
  await rig.query('ALTER TABLE outbox.audit ALTER COLUMN actor TYPE varchar(500)')
  await migrate(destinations)
  await passTime(rig, 2 * HOUR_MS)
  return handledId
}

async function adoptTable(): Promise<void> {
  await rig.query('CREATE TABLE box (id bigserial PRIMARY KEY, event_type text, payload text)')
  await rig.query(`INSERT INTO box (event_type, payload) VALUES ('late', '{}')`)
  await run('adopt --dry-run', 'adopt --table box --dry-run')
  await run('adopt', 'adopt --table box')

  await rig.query(`INSERT INTO box (event_type, payload) VALUES ('late', 'not JSON'), ('late', 'nor this')`)
  await rig.query('ALTER TABLE box DISABLE TRIGGER USER')
}

beforeAll(async () => {
  const handledId = await causeProblems()
  await adoptTable()
  await run('pause', 'pause --destination paused --reason test')
  await run('pause', 'pause --destination paused --reason again')

  for (const command of ['status', 'doctor', 'list', 'refused']) {
    await run(command)
  }

  // Some causes are only reported while no relay runs, and others only once it does.
  await run('checks', 'status')
  await rig.store.recordPass({ id: 'run', kind: 'relay', totals: null })
  await rig.store.recordPass({ id: 'run', kind: 'relay', totals: {} })
  await run('checks', 'status')
  await run('checks', 'doctor')
  await run('show', `show ${handledId} --payload`)

  await run('discard --consumer', `discard --consumer stock --id ${handledId} --dry-run`)
  await run('actions', 'release --all --dry-run')
  await run('actions', 'replay --missed-by stock --to sent --from 1d --dry-run')
  await rig.query(`UPDATE outbox.meta SET profile = 'on-demand', tick_seconds = 86400`)
  await run('actions', 'acknowledge --destination retrying --dry-run')
  await run('actions', 'reroute --destination removed --to late --reason test')
  await run('refused', 'refused send --all --reason test')
  await run('refused', 'refused discard --all --reason test')
  await run('erase --dry-run', 'erase --key failing --dry-run')
  await run('erase --dry-run', 'erase --containing 12345678 --dry-run')
  await run('erase', 'erase --key failing --reason test')
})

const listCodeWords = (text: string): string[] => [...text.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code)

/** Lists what the page says about each subject. */
function listDescriptions(): { subjects: string[]; text: string }[] {
  const readSection = (heading: string) => page.split(`\n${heading}\n`)[1]!.split(/^##+ /m)[0]!
  const commands = readSection('### Fields by command')
  const actions = readSection('### Action results')
  const diagnostics = readSection('### Diagnostics')

  const listRows = (section: string) =>
    [...section.matchAll(/^\| (`.+?) \| (.+) \|$/gm)].map(([, subjects = '', text = '']) => ({
      subjects: listCodeWords(subjects),
      text,
    }))

  const causes = listRows(diagnostics).slice(1)
  return [
    ...listRows(commands),
    { subjects: ['actions'], text: actions.slice(actions.indexOf('|')) },
    ...causes,
    { subjects: ['checks'], text: diagnostics.replaceAll(/^\|.*$/gm, '') },
  ]
}

test.each(listDescriptions())('the output for $subjects has every documented field', ({ subjects, text }) => {
  // Values are listed in parentheses or after "which is".
  const withoutValues = text.replaceAll(/\(`.*?\)|which is `.*?(\.|$)|^The `kind` of a .*/gm, '')
  const fields = listCodeWords(withoutValues)
    .flatMap((code) => code.replace('[]', '').split('.'))
    .filter((word) => /^\w+$/.test(word) && !NOT_FIELDS.has(word))
  const foundFields = subjects.flatMap((subject) => [
    ...(printedFields.get(subject) ?? []),
    ...(unreachedFields[subject] ?? []),
  ])

  expect(fields.filter((field) => !foundFields.includes(field))).toEqual([])
})
