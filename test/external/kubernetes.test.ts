import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { dockerfileSteps, manifestFiles, getPodSpec } from '../support/deployment/kubernetes.js'
import { createTmpdir } from '../support/commands/leftovers.js'

const tempDir = await createTmpdir()
afterAll(() => tempDir.remove())

/** The validator bundles the Kubernetes API schemas, so it works offline. `.ci/tools.sh` installs it. */
function validate(...files: readonly string[]): { readonly status: number | null; readonly output: string } {
  const program = process.env['OUTBOX_KUBERNETES_VALIDATE'] ?? 'kubernetes-validate'
  const { status, stdout, stderr, error } = spawnSync(program, ['--strict', ...files], { encoding: 'utf8' })
  if (error !== undefined) {
    throw error
  }
  return { status, output: stdout + stderr }
}

it('every manifest is valid against the Kubernetes schema', () => {
  const { status, output } = validate(...manifestFiles)

  expect(status, output).toBe(0)
  // A kind without a schema would only be a warning.
  expect(output.match(/ passed for resource /g), output).toHaveLength(5)
})

it('kubernetes-validate rejects a manifest with a misspelled field', () => {
  const file = path.join(tempDir.directory, 'relay.yaml')
  writeFileSync(file, readFileSync('deploy/kubernetes/relay.yaml', 'utf8').replace('readinessProbe', 'readynessProbe'))

  expect(validate(file)).toEqual({ status: 1, output: expect.stringContaining('readynessProbe') as unknown })
})

it.each(['Job', 'Deployment'] as const)(
  "the %s's pod runs as the Dockerfile's non-root user with a restricted security context",
  (kind) => {
    const pod = getPodSpec(kind)
    expect(pod).toMatchObject({
      securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [{ securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } } }],
    })
    expect(dockerfileSteps('USER')).toEqual([`${pod.securityContext.runAsUser}:${pod.securityContext.runAsGroup}`])
  },
)

it('terminationGracePeriodSeconds exceeds --grace-seconds, which exceeds the maximum request timeout', () => {
  const { containers, terminationGracePeriodSeconds } = getPodSpec('Deployment')
  const { args, ports } = containers[0]
  const getFlagValue = (flag: string): number => Number(args[args.indexOf(flag) + 1])

  expect(getFlagValue('--grace-seconds')).toBeGreaterThan(30)
  expect(terminationGracePeriodSeconds).toBeGreaterThan(getFlagValue('--grace-seconds') + 2)
  expect(ports).toEqual([{ name: 'metrics', containerPort: getFlagValue('--port') }])
})
