import { readFileSync } from 'node:fs'
import type { MigrationInterface, QueryRunner } from 'typeorm'

export class Inbox1767225600000 implements MigrationInterface {
  async up(queryRunner: QueryRunner): Promise<void> {
    await queryRunner.query(readFileSync('sql/inbox.sql', 'utf8'))
  }

  // Keep the inbox. Without its records, the consumer would apply redelivered events again.
  async down(): Promise<void> {}
}
