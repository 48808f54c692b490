/** One parameter of a database URL, decoded. Its value may be a secret. */
export interface UrlParameter {
  /** The name in lower case and without separators so that `ssl-mode` and `sslMode` are the same. */
  readonly key: string
  readonly value: string
  /** A form of the name that's safe to include in messages. */
  readonly label: string
}

export const normalize = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '')

/** Redacts anything other than a single word because a mistyped separator could put the password in the value. */
export const printable = (value: string): string => (/^[\w.-]{1,40}$/.test(value) ? value : '...')

/** Parses a database URL's parameters and tracks which ones are used. */
export class UrlParameters {
  readonly all: readonly UrlParameter[]
  readonly #used = new Set<UrlParameter>()

  constructor(query: string, decode: (text: string) => string) {
    let followsPassword = false
    this.all = [...query.matchAll(/([^&=]+)=?([^&]*)/g)].map(([, name = '', value = ''], index) => {
      const key = normalize(decode(name))
      // Hide later names because they could be part of a password that contains an unencoded "&".
      const label = followsPassword ? `number ${index + 1} (after password)` : printable(decode(name))
      followsPassword ||= key === 'password'
      return { key, label, value: decode(value) }
    })
  }

  /** Returns the last nonempty parameter with this key, without marking it as used. */
  find(key: string): UrlParameter | undefined {
    return this.all.findLast((parameter) => parameter.key === key && parameter.value !== '')
  }

  use(parameter: UrlParameter): void {
    this.#used.add(parameter)
  }

  /** Returns the value for the first key present in the URL and marks it as used. */
  take(...keys: readonly string[]): string | undefined {
    const parameter = keys.map((key) => this.find(key)).find((found) => found !== undefined)
    if (parameter !== undefined) {
      this.use(parameter)
    }
    return parameter?.value
  }

  /** Returns the parameters that have been used, in the URL's order. */
  used(): readonly UrlParameter[] {
    return this.all.filter((parameter) => this.#used.has(parameter))
  }

  /** Returns the labels of unused parameters, excluding exact duplicates of used ones. */
  unused(): readonly string[] {
    const used = [...this.#used]
    const unused = this.all.filter(
      ({ key, value }) => !used.some((other) => other.key === key && other.value === value),
    )
    return [...new Set(unused.map(({ label }) => label))]
  }
}
