import type { SqlParameter } from '../../../core/ports/index.js'

/** The parameters that hold a JSON document with events, idempotency keys or an erasure's selector. */
const DOCUMENT_PARAMETERS = ['events', 'keys', 'selector']
/** Where libraries keep a statement's values. */
const VALUE_PROPERTIES = ['params', 'parameters', 'args', 'sql']
/** Where PostgreSQL quotes invalid data or a row that violates a constraint. For a deadlock, they name the sessions. */
const ROW_PROPERTIES = ['detail', 'where']
/** Where libraries keep the SQLSTATE. */
const STATE_PROPERTIES = ['code', 'sqlState']
/** Where libraries keep the error that they wrap. Prisma's is at `meta.driverAdapterError.cause`. */
const CAUSE_PROPERTIES = ['cause', 'parent', 'original', 'driverError', 'meta', 'driverAdapterError']

/**
 * Keeps event data out of logs when one of our statements fails. The error is changed in place because callers depend
 * on its class, codes and cause. Properties keep their values, but loggers skip them because they aren't enumerable.
 */
export function concealValues(error: unknown, parameters: Readonly<Record<string, SqlParameter>>): void {
  const documents = DOCUMENT_PARAMETERS.map((name) => parameters[name]).filter((value) => typeof value === 'string')
  // A plain insert binds each column separately. Only look for those values as SQL literals, because replacing a short
  // one, such as the payload `1`, would damage the server's message.
  const columns = 'payload' in parameters ? Object.values(parameters).filter((value) => typeof value === 'string') : []
  if (documents.length === 0 && columns.length === 0) {
    return
  }

  // MikroORM inlines values as PostgreSQL literals, which doubles quotes and backslashes.
  const listSpellings = (value: string): string[] => [value, value.replaceAll(/['\\]/g, '$&$&')]
  const literals = columns.flatMap(listSpellings).map((value) => `'${value}'`)
  const quotations = [...documents.flatMap(listSpellings), ...literals]
  const chain = new Set([error])
  try {
    for (const link of chain) {
      // `instanceof Error` is false for errors from another realm, such as a test runner's sandbox.
      if (typeof link === 'object' && link !== null) {
        concealIn(link, quotations)
        CAUSE_PROPERTIES.forEach((name) => chain.add(Reflect.get(link, name)))
      }
    }
  } catch {
    // A getter that throws must not replace the database's error.
  }
}

function concealIn(error: object, quotations: readonly string[]): void {
  hideProperties(error, VALUE_PROPERTIES)
  // Drizzle lists all values in its message.
  const allQuotations = [`params: ${String(Reflect.get(error, 'params'))}`, ...quotations]

  // SQLSTATE classes 22 and 23 are data exceptions and constraint violations.
  const canQuoteRow = STATE_PROPERTIES.some((name) => /^2[23]/.test(String(Reflect.get(error, name))))
  if (canQuoteRow) {
    hideProperties(error, ROW_PROPERTIES)
    // MikroORM appends the detail to the message.
    allQuotations.push(`detail: ${String(Reflect.get(error, 'detail'))}`)
  }

  // Start with the longest because a quotation no longer matches once a shorter one inside it is hidden.
  allQuotations.sort((a, b) => b.length - a.length)
  removeQuotations(error, allQuotations)
}

function hideProperties(error: object, names: readonly string[]): void {
  for (const name of names) {
    if (Object.hasOwn(error, name)) {
      // Unlike `Object.defineProperty`, this doesn't throw if the error is frozen.
      Reflect.defineProperty(error, name, { enumerable: false })
    }
  }
}

function removeQuotations(error: object, quotations: readonly string[]): void {
  for (const name of ['stack', 'message']) {
    for (const quotation of quotations) {
      const text: unknown = Reflect.get(error, name)
      if (typeof text === 'string' && text.includes(quotation)) {
        Reflect.set(error, name, text.replaceAll(quotation, '[hidden]'))
      }
    }
  }
}
