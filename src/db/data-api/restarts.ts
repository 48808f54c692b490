import { mightContain, type Dialect } from './sql-code.js'
import { affectsOnlySession, isChained, mightCommitInParts, type TransactionControl } from './statement-kind.js'

/** The engines on which a transaction's statements had an effect, such as ending it. */
export type AffectedEngines = 'none' | 'only-on-mysql' | 'on-any-engine'

/**
 * Recognizes a callback that restarts its transaction without committing any work, as in `SELECT; ROLLBACK; BEGIN`.
 * Once a statement might have committed work, no later restart makes the callback safe to retry.
 */
export class RestartTracker {
  #commit: AffectedEngines = 'none'
  #transaction: 'empty' | 'has-work' | 'ended' = 'empty'

  /** The engines on which a retry isn't known to be safe. */
  get retryRisk(): AffectedEngines {
    return this.#transaction === 'ended' ? 'on-any-engine' : this.#commit
  }

  noteStatement(sql: string, control: TransactionControl | undefined, dialect: Dialect | undefined): void {
    const commit = this.#predictCommit(sql, control, dialect)
    if (commit === 'on-any-engine' || this.#commit === 'none') {
      this.#commit = commit
    }

    if (control === 'commit' || control === 'rollback') {
      this.#transaction = isChained(sql) ? 'empty' : 'ended'
    } else if (control === 'begin' && this.#transaction === 'ended') {
      this.#transaction = 'empty'
    } else if (control !== 'begin' && !affectsOnlySession(sql, dialect)) {
      this.#transaction = 'has-work'
    }
  }

  /** Returns the engines on which a statement might commit work. */
  #predictCommit(sql: string, control: TransactionControl | undefined, dialect: Dialect | undefined): AffectedEngines {
    // On MySQL, enabling autocommit can commit both earlier and later statements.
    if (mightContain(sql, /autocommit/i, dialect)) {
      return 'on-any-engine'
    }

    const hasWork = this.#transaction === 'has-work'
    if (control === 'commit' || control === 'rollback') {
      return hasWork && control === 'commit' ? 'on-any-engine' : 'none'
    }
    if (control === 'begin' || affectsOnlySession(sql, dialect)) {
      return hasWork && control === 'begin' ? 'only-on-mysql' : 'none'
    }

    // Work between two transactions is autocommitted, and a procedure can hide a commit.
    if (this.#transaction === 'ended' || mightCommitInParts(sql, dialect)) {
      return 'on-any-engine'
    }
    return control === 'mysql-commit' ? 'only-on-mysql' : 'none'
  }
}
