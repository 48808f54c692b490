import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const buildKillers = (test: string): Mutant['killers'] => [{ file: 'test/db/queue/refused-rows.test.ts', test }]
const sendCorrectedRow = postgresFunction('send_corrected_row')

/** The rules that keep a refused row of an adopted table from being forgotten, lost or sent wrongly. */
export const mutantsOfRefusedRows: readonly Mutant[] = [
  {
    name: 'monitor-omits-refused-rows',
    breaks: "a refused row doesn't raise an alarm",
    file: 'src/runtime/monitor.ts',
    find: 'await checkRefusedRows(store, telemetry, deadline)',
    replace: '',
    killers: buildKillers('metrics and outbox status report entries'),
  },
  {
    name: 'delete-a-row-that-is-still-refused',
    breaks: 'an invalid correction loses the row',
    file: sendCorrectedRow,
    find: "IF v_outcome NOT IN ('sent', 'duplicate') THEN",
    replace: 'IF false THEN',
    killers: buildKillers('refused send --unquote queues the valid rows'),
    mysql: {
      file: mysqlFunction('send_corrected_row'),
      find: "IF v_outcome NOT IN ('sent', 'duplicate') THEN",
      replace: 'IF FALSE THEN',
    },
  },
  {
    name: 'send-a-row-without-its-failed-column',
    breaks: 'a row whose mapping failed is sent without its ordering key',
    file: 'src/operations/actions/refused-rows.ts',
    find: 'if (uncorrected !== undefined) {',
    replace: 'if (false) {',
    killers: buildKillers('refused send rejects a row whose'),
  },
]
