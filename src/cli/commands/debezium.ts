import { Command } from 'commander'
import { connectorFor, connectorSetup } from '../../destinations/debezium/connector.js'
import { readConnectorOptions } from '../../operations/install/connector-options.js'
import { addConnectionOptions, readConnection, type ConnectionOptions } from '../options/connection.js'
import { examples, type CommandContext, withDatabase } from './command.js'

interface DebeziumOptions extends ConnectionOptions {
  readonly sql?: true
}

/** Creates `outbox debezium`. */
export function debeziumCommand({ terminal }: CommandContext): Command {
  const command = new Command('debezium')
    .description("Print the configuration of this outbox's Debezium connector. Changes nothing.")
    .option('--sql', 'print the SQL that prepares the database for the connector instead')
  return addConnectionOptions(command, 60)
    .addHelpText(
      'after',
      examples([
        ['outbox debezium', "JSON for Kafka Connect's REST API"],
        ['outbox debezium --sql', 'the grants, and on PostgreSQL the publication and the slot'],
      ]),
    )
    .action(async (options: DebeziumOptions) => {
      const connection = readConnection(options, terminal)
      const outbox = await withDatabase(connection, (database) => readConnectorOptions(database, connection))
      if (options.sql === true) {
        for (const statement of connectorSetup(outbox)) terminal.out(`${statement};\n`)
        return
      }
      terminal.out(`${JSON.stringify(connectorFor(outbox), null, 2)}\n`)
    })
}
