export type Middleware = <Input extends { readonly request: unknown }, Output extends { readonly response: unknown }>(
  next: (input: Input) => Promise<Output>,
) => (input: Input) => Promise<Output>

/** An AWS SDK client that accepts middleware next to its HTTP handler. */
export interface SdkClient {
  readonly middlewareStack: { add(middleware: Middleware, options: { step: 'deserialize'; priority: 'low' }): void }
}
