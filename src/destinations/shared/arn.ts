/** The account that an ARN or a queue's URL names; undefined if it names none (a bus by its name alone). */
export function accountIn(resource: string | undefined): string | undefined {
  return /^arn:[^:]*:[^:]*:[^:]*:(\d{12}):/.exec(resource ?? '')?.[1] ?? /^https?:\/\/.*\/(\d{12})\//.exec(resource ?? '')?.[1]
}

/** Returns the client option for the region in an ARN or a queue's URL. Without one, the AWS SDK's default region applies. */
export function regionOptionOf(resource: string): { readonly region?: string } {
  const region = /^(?:arn:[^:]*:[^:]*:|https:\/\/sqs\.)([a-z]+(?:-[a-z]+)+-\d+)[:.]/.exec(resource)?.[1]
  return region === undefined ? {} : { region }
}
