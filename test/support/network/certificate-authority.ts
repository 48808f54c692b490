import { execFile } from 'node:child_process'
import { generateKeyPairSync, randomInt, randomUUID } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'

/** A certificate and its PKCS #8 key, as PEM text and as files. */
export interface Certificate {
  readonly cert: string
  readonly key: string
  readonly certFile: string
  readonly keyFile: string
}

export interface CertificateAuthority extends Certificate {
  /** Issues a certificate for a server or a client. The first name is also the common name. */
  issue(names?: readonly string[]): Promise<Certificate>
  /** Deletes all files. */
  remove(): Promise<void>
}

const openssl = (...args: readonly string[]) => promisify(execFile)('openssl', args)

/**
 * Creates a certificate authority in a temporary directory. Requires `openssl` and also works with LibreSSL on macOS.
 */
export async function createCertificateAuthority(): Promise<CertificateAuthority> {
  const directory = await mkdtemp(path.join(tmpdir(), 'outbox-ca-'))
  // Avoid the system configuration because it adds extra extensions.
  const config = path.join(directory, 'openssl.cnf')
  await writeFile(config, '[req]\ndistinguished_name = name\n[name]\n')

  const create = async (
    commonName: string,
    extensions: readonly string[],
    issuer?: Certificate,
  ): Promise<Certificate> => {
    const base = path.join(directory, randomUUID())
    const [certFile, keyFile] = [`${base}.crt`, `${base}.key`]

    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
    await writeFile(keyFile, key, { mode: 0o600 })

    await writeFile(`${base}.ext`, extensions.join('\n'))
    await openssl(
      'req',
      '-new',
      '-config',
      config,
      '-key',
      keyFile,
      '-subj',
      `/CN=${commonName}`,
      '-out',
      `${base}.csr`,
    )
    await openssl(
      ...['x509', '-req', '-in', `${base}.csr`, '-extfile', `${base}.ext`, '-sha256', '-days', '2', '-out', certFile],
      ...['-set_serial', String(randomInt(1, 2 ** 47))],
      ...(issuer === undefined ? ['-signkey', keyFile] : ['-CA', issuer.certFile, '-CAkey', issuer.keyFile]),
    )
    return { certFile, keyFile, cert: await readFile(certFile, 'utf8'), key }
  }

  const root = await create(path.basename(directory), ['basicConstraints=critical,CA:TRUE', 'keyUsage=keyCertSign'])
  return {
    ...root,
    issue(names = ['localhost', '127.0.0.1']) {
      const altNames = names.map((name) => `${isIP(name) === 0 ? 'DNS' : 'IP'}:${name}`).join(',')
      return create(names[0]!, [`subjectAltName=${altNames}`], root)
    },
    remove: () => rm(directory, { recursive: true, force: true }),
  }
}
