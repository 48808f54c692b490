import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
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

/** Creates a certificate authority in a temporary directory. It needs OpenSSL 3 on the PATH. */
export async function createCertificateAuthority(): Promise<CertificateAuthority> {
  const directory = await mkdtemp(path.join(tmpdir(), 'outbox-ca-'))
  // The system's configuration would add extensions of its own.
  const config = path.join(directory, 'openssl.cnf')
  await writeFile(config, '[req]\ndistinguished_name = name\n[name]\n')

  const create = async (commonName: string, options: readonly string[]): Promise<Certificate> => {
    const base = path.join(directory, randomUUID())
    const [certFile, keyFile] = [`${base}.crt`, `${base}.key`]
    await promisify(execFile)('openssl', [
      ...['req', '-x509', '-config', config, '-days', '2', '-subj', `/CN=${commonName}`, '-out', certFile],
      ...['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', keyFile],
      ...options,
    ])
    return { certFile, keyFile, cert: await readFile(certFile, 'utf8'), key: await readFile(keyFile, 'utf8') }
  }

  const root = await create(path.basename(directory), [
    '-addext',
    'basicConstraints=critical,CA:TRUE',
    '-addext',
    'keyUsage=keyCertSign',
  ])
  return {
    ...root,
    issue(names = ['localhost', '127.0.0.1']) {
      const altNames = names.map((name) => `${isIP(name) === 0 ? 'DNS' : 'IP'}:${name}`).join(',')
      return create(names[0]!, ['-CA', root.certFile, '-CAkey', root.keyFile, '-addext', `subjectAltName=${altNames}`])
    },
    remove: () => rm(directory, { recursive: true, force: true }),
  }
}
