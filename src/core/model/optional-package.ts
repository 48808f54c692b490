import { ConfigurationError } from './errors.js'

/**
 * Returns the `catch` handler for the import of an optional package, whose error gives the install command. Call `catch` on the
 * `import()` itself, because only then does a bundler accept that the package is missing.
 *
 * @param purpose - what needs the package, for example `A Kafka destination`
 * @param specifier - what to pass to `npm install`
 * @example
 * const amqp = await import('amqplib').catch(explainMissingPackage('A RabbitMQ destination', 'amqplib'))
 */
export function explainMissingPackage(purpose: string, specifier: string): (cause: unknown) => never {
  return (cause) => {
    const { code } = cause as { readonly code?: string }
    if (code !== 'ERR_MODULE_NOT_FOUND' && code !== 'MODULE_NOT_FOUND') throw cause
    throw new ConfigurationError(specifier, `${purpose} needs a package that is not installed: npm install ${specifier}`, {
      cause,
    })
  }
}
