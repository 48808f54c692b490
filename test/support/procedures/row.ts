import type { Command } from './manual.js'
import type { Shop, ShopEvent } from './shop.js'

/** An incident and the documented procedure that resolves it. */
export interface Row {
  readonly title: string
  /**
   * A page under `docs/` and a heading, such as `operate/runbook.md#Failed events`. Multiple sections run in order.
   */
  readonly section: string | readonly string[]
  /** Chooses the commands to run, if the section offers alternatives. */
  readonly only?: RegExp
  /** Causes the fault, in a shop that has had some traffic. */
  readonly cause: (shop: Shop) => Promise<Incident> | Incident
}

export interface Incident {
  /**
   * Replacements for placeholders such as `<name>`, or for the example values of flags such as `--from`. For a list,
   * the command runs once per value.
   */
  readonly values?: Record<string, string | readonly string[]>
  /** Actions to run when the reader reaches matching text. A match inside a command replaces that command. */
  readonly prose?: readonly (readonly [words: RegExp, action: (reader: Reader) => unknown])[]
  /** What happens after the last step, such as the recovery of a destination. */
  readonly afterwards?: () => unknown
  /**
   * The consumers that should eventually handle an event. The default is `event.consumers`, as for a
   * bystander.
   */
  readonly intended?: (event: ShopEvent) => readonly string[]
  /** The consumers at which the procedure can't preserve order. */
  readonly reorderedAt?: readonly string[]
}

export interface Reader {
  /** The text and the commands of the row's sections. */
  readonly text: string
  readonly commands: readonly Command[]
  /** Fills in a command and runs it. */
  readonly run: (command: string) => Promise<void>
}

/** Use this for steps that don't apply to the shop or only involve waiting. */
export const nothing = (): void => undefined

export const without = (consumers: readonly string[], name: string) => consumers.filter((consumer) => consumer !== name)

export const replacing = (consumers: readonly string[], name: string, replacement: string) =>
  consumers.map((consumer) => (consumer === name ? replacement : consumer))
