/** One parameter of a database URL, decoded. Its value may be a secret. */
export interface UrlParameter {
  /** The name in lower case and without separators, so that `ssl-mode` and `sslMode` are the same. */
  readonly key: string
  readonly value: string
  /** The name as a message may show it. */
  readonly label: string
}

export const normalize = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '')

/** Anything but a single word may include a password, after a mistyped separator. */
export const printable = (value: string): string => (/^[\w.-]{1,40}$/.test(value) ? value : '...')

/** Holds the parameters of a database URL, and tracks which of them have had an effect. */
export class UrlParameters {
  readonly all: readonly UrlParameter[]
  readonly #used = new Set<UrlParameter>()

  constructor(query: string, decode: (text: string) => string) {
    let followsPassword = false
    this.all = [...query.matchAll(/([^&=]+)=?([^&]*)/g)].map(([, name = '', value = ''], index) => {
      const key = normalize(decode(name))
      // If the password has an "&" that is not encoded, the names after it are parts of the password.
      const label = followsPassword ? `number ${index + 1} (after password)` : printable(decode(name))
      followsPassword ||= key === 'password'
      return { key, label, value: decode(value) }
    })
  }

  /** Finds a parameter without using it. Of a repeated one the last counts, and an empty one does not. */
  find(key: string): UrlParameter | undefined {
    return this.all.findLast((parameter) => parameter.key === key && parameter.value !== '')
  }

  use(parameter: UrlParameter): void {
    this.#used.add(parameter)
  }

  /** Uses the first of these parameters that the URL has, and returns its value. */
  take(...keys: readonly string[]): string | undefined {
    const parameter = keys.map((key) => this.find(key)).find((found) => found !== undefined)
    if (parameter !== undefined) this.use(parameter)
    return parameter?.value
  }

  /** Returns the labels of the parameters that had no effect. One that only repeats another does not count. */
  unused(): readonly string[] {
    const used = [...this.#used]
    const unused = this.all.filter(({ key, value }) => !used.some((other) => other.key === key && other.value === value))
    return [...new Set(unused.map(({ label }) => label))]
  }
}
