// Reads the facts that stored.json freezes, both from that file and from this build.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { deploymentActor } from '../../../src/core/model/backlog.js'
import { parseRecordedTarget, targetOfFormerName } from '../../../src/core/model/former-name.js'
import { MOVING, requestOfPause, UNSUBSCRIBED } from '../../../src/operations/install/destination-pauses.js'
import { REUSE_NAME } from '../../../src/store/routing/earlier-renames.js'
import { readInboxMigrations, readMigrations } from '../../../src/store/schema-files.js'
import type { Facts } from './facts.js'
import { synthesizeResources } from './stateful-resources.js'

export const STORED_FILE = 'test/upgrade/stored.json'

export interface Section {
  /** The section's key in stored.json. */
  readonly name: 'migrations' | 'texts' | 'resources'
  readonly readCurrent: () => Facts | Promise<Facts>
  /** What to do if one of the section's facts no longer holds. */
  readonly advice: string
}

export const sections: readonly Section[] = [
  {
    name: 'migrations',
    readCurrent: readMigrationChecksums,
    advice: 'Databases have already applied these migrations. Restore their code, and add a new migration instead',
  },
  {
    name: 'texts',
    readCurrent: readStoredTexts,
    advice: 'Databases contain these texts, and the migration searches for them. Restore their wording',
  },
  {
    name: 'resources',
    readCurrent: synthesizeResources,
    advice:
      'A deployment would replace or delete these resources and outputs. Restore their construct IDs, scopes and properties',
  },
]

export function readReleasedFacts(): Record<Section['name'], Facts> {
  return JSON.parse(readFileSync(STORED_FILE, 'utf8')) as Record<Section['name'], Facts>
}

function readMigrationChecksums(): Facts {
  const facts: Facts = {}
  for (const engine of ['mysql', 'postgres'] as const) {
    for (const { name, checksum } of [...readMigrations(engine), ...readInboxMigrations(engine)]) {
      facts[`${engine} ${path.basename(name)}`] = checksum
    }
  }
  return facts
}

/** Returns the texts by which a migration recognizes an earlier migration's pauses and renames. */
function readStoredTexts(): Facts {
  const formerName = targetOfFormerName('<target>', '<name>')
  return {
    'actor of a deployment': deploymentActor,
    'pause while a backlog moves': MOVING,
    'pause of a bus or topic without subscribers': UNSUBSCRIBED,
    'audit action before a former name is reused': REUSE_NAME,
    'request id of a first pause': requestOfPause('<creation>', '<name>'),
    'target of a former name': formerName,
    'target of a former name, as it is read': JSON.stringify(parseRecordedTarget(formerName)),
  }
}
