// Practise an incident before there is one: a local stack in trouble, and the text of the alarm that rings. Cure it with
// docs/reference/runbook.md, the command line or the console.
//
//   npx tsx test/rigs/drills/run.ts       lists the incidents
//   npx tsx test/rigs/drills/run.ts 3     begins one; Ctrl-C ends it
import { alarmCatalogue } from '../../../lib/monitoring/alarm-catalogue.js'
import { readyText } from '../../../src/cli/output/local-text.js'
import { incidents, openDrill, type Incident } from './incidents.js'

const incident = incidents[Number(process.argv[2]) - 1]
if (incident === undefined) {
  console.log(incidents.map(({ name }, index) => `${String(index + 1).padStart(3)}  ${name}`).join('\n'))
  process.exit(process.argv[2] === undefined ? 0 : 2)
}

const drill = await openDrill()
const ended = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => ended.abort())
await incident.begin(drill)
const { description } = drill.stack
console.log(
  [
    alarmText(incident),
    '',
    readyText(description),
    `what you correct outside of the outbox, such as a policy or a setting: curl -X DELETE ${description.endpoint}/_local/faults`,
    `what you invoke: curl -X POST ${description.endpoint}/_local/invoke/<relay, cleanup or monitor>`,
    '',
  ].join('\n'),
)
const begunMs = performance.now()
let isCured = false
while (!ended.signal.aborted) {
  const [row] = await drill.query(incident.over)
  if (!isCured && row?.['ok'] === true && incident.alarm !== undefined) {
    isCured = true
    console.log(`It is over, after ${Math.round((performance.now() - begunMs) / 1000)} s.`)
  }
  await new Promise((resolve) => setTimeout(resolve, 500))
}
await drill.stop()

/** The alarm as it comes by mail, or the question. */
function alarmText({ alarm, question = '' }: Incident): string {
  if (alarm === undefined) return question
  const [name, destination = ''] = alarm
  const { meaning, firstCommand, section } = alarmCatalogue[name]
  return `ALARM. Outbox local: ${meaning}. First command: ${firstCommand}. Then docs/reference/runbook.md, section "${section}"`
    .replace('<destination>', destination)
    .replace('<backlog age>', '300 s')
}
