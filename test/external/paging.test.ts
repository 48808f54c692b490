import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { pickFreePort, listenLocally } from '../../scripts/support/ports.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'

const toolPath = (tool: string, program = tool): string =>
  path.join(
    execFileSync('scripts/fetch-tool.sh', [tool, path.join(tmpdir(), 'outbox-tools')], { encoding: 'utf8' }).trim(),
    program,
  )
const promtool = toolPath('promtool')
const amtool = toolPath('amtool')
const folder = createSuiteFolder()

const CONFIG = 'deploy/prometheus/alertmanager.yml'
const RULES = path.resolve('deploy/prometheus/outbox.rules.yml')
const RUNBOOK_RULES = path.resolve('deploy/prometheus/runbook.rules.yml')
const LINK = 'https://example.com/outbox/runbook.md#backlog-age'

interface Rule {
  readonly alert: string
  readonly labels: { readonly severity: string }
  readonly annotations: Readonly<Record<string, string>>
}
const rules = (parse(readFileSync(RULES, 'utf8')) as { groups: { rules: Rule[] }[] }).groups.flatMap(
  (group) => group.rules,
)

function run(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' })
  expect(status, stdout + stderr).toBe(0)
  return stdout.trim()
}

function save(name: string, text: string): string {
  writeFileSync(path.join(folder, name), text)
  return path.join(folder, name)
}

it('every Prometheus alert rule links to the runbook section with the same name', () => {
  const headings = readFileSync('docs/operate/runbook.md', 'utf8').match(/(?<=^## ).+/gm)!
  for (const { alert, annotations } of rules) {
    const heading = headings.find(
      (candidate) => `outbox${candidate.replaceAll(' ', '')}`.toLowerCase() === alert.toLowerCase(),
    )
    const anchor = `#${heading?.toLowerCase().replaceAll(' ', '-')}`
    expect(annotations['runbook']).toBe(`docs/operate/runbook.md${anchor}`)
    expect(annotations['runbook_url']).toBe(rules[0]!.annotations['runbook_url']!.replace('#backlog-age', anchor))
  }
})

it.each([
  ['with', [RUNBOOK_RULES, RULES], LINK],
  ['without', [RULES], ''],
])("Prometheus renders an alert's annotations %s a custom runbook URL", (_, files, link) => {
  const expected = {
    exp_labels: { severity: 'critical', installation: 'shop', destination: 'orders' },
    exp_annotations: {
      summary: 'Outbox shop: an event for orders has been waiting for over a minute',
      runbook: 'docs/operate/runbook.md#backlog-age',
      runbook_url: link,
    },
  }
  const test = {
    interval: '1m',
    input_series: [{ series: 'outbox_backlog_age_seconds{installation="shop",destination="orders"}', values: '90x10' }],
    alert_rule_test: [{ eval_time: '10m', alertname: 'OutboxBacklogAge', exp_alerts: [expected] }],
  }

  expect(
    run(promtool, 'test', 'rules', save('test.json', JSON.stringify({ rule_files: files, tests: [test] }))),
  ).toContain('SUCCESS')
})

it('the Alertmanager configuration routes every outbox alert to Slack but only critical alerts to PagerDuty', () => {
  run(amtool, 'check-config', CONFIG)
  const getReceivers = (...labels: readonly string[]): string =>
    run(amtool, 'config', 'routes', 'test', '--config.file', CONFIG, ...labels)

  for (const { alert, labels } of rules) {
    const receivers = labels.severity === 'critical' ? 'outbox-pagerduty,outbox-slack' : 'outbox-slack'
    expect(getReceivers(`alertname=${alert}`, `severity=${labels.severity}`)).toBe(receivers)
  }
  expect(getReceivers('alertname=DiskFull', 'severity=critical')).toBe('default')
})

it('Alertmanager triggers and resolves incidents per destination in both PagerDuty and Slack', async () => {
  const received: Record<string, Record<string, unknown>[]> = { '/slack': [], '/pagerduty': [] }
  const receiver = createServer((request, response) => {
    void json(request).then((body) => {
      received[request.url!]!.push(body as Record<string, unknown>)
      response.end('ok')
    })
  })
  const port = await listenLocally(receiver)
  onTestFinished(() => void receiver.close())
  const receiverUrl = `http://127.0.0.1:${port}`

  save('slack-webhook-url', `${receiverUrl}/slack\n`)
  save('pagerduty-routing-key', 'routing-key\n')
  const config = readFileSync(CONFIG, 'utf8')
    .replaceAll('/etc/alertmanager/secrets', folder)
    .replace(/(group_wait|group_interval): \w+/g, '$1: 1s')

  const address = `127.0.0.1:${await pickFreePort()}`
  const alertmanager = spawn(
    toolPath('amtool', 'prometheus-alertmanager'),
    [
      `--config.file=${save('alertmanager.yml', `global: { pagerduty_url: '${receiverUrl}/pagerduty' }\n${config}`)}`,
      `--storage.path=${folder}`,
      `--web.listen-address=${address}`,
      '--cluster.listen-address=',
      '--log.level=warn',
    ],
    { stdio: ['ignore', 'ignore', 'inherit'], env: {} },
  )
  const ended = once(alertmanager, 'close')
  onTestFinished(async () => {
    alertmanager.kill('SIGKILL')
    await ended
  })

  const pollOptions = { timeout: 60_000 }
  await expect.poll(() => fetch(`http://${address}/-/ready`).then(({ ok }) => ok), pollOptions).toBe(true)

  const buildAlert = (destination: string, annotations: object) => ({
    labels: { alertname: 'OutboxBacklogAge', severity: 'critical', installation: 'shop', destination },
    annotations: { summary: `${destination} waits`, runbook: 'runbook.md', ...annotations },
  })
  const post = async (alert: object, count: number): Promise<void> => {
    const headers = { 'content-type': 'application/json' }
    await fetch(`http://${address}/api/v2/alerts`, { method: 'POST', headers, body: JSON.stringify([alert]) })
    await expect.poll(() => Object.values(received).map(({ length }) => length), pollOptions).toEqual([count, count])
  }

  const orders = buildAlert('orders', { runbook_url: LINK })
  await post(orders, 1)
  await post(buildAlert('billing', {}), 2)
  await post({ ...orders, endsAt: new Date().toISOString() }, 3)

  const [ordersTrigger, billingTrigger, ordersResolve] = received['/pagerduty']!
  expect(ordersTrigger).toMatchObject({
    event_action: 'trigger',
    routing_key: 'routing-key',
    payload: { summary: 'orders waits', severity: 'critical' },
    links: [{ href: LINK }],
  })
  expect(billingTrigger).not.toHaveProperty('links')
  expect(billingTrigger!['dedup_key']).not.toBe(ordersTrigger!['dedup_key'])
  expect(ordersResolve).toMatchObject({ event_action: 'resolve', dedup_key: ordersTrigger!['dedup_key'] })
  expect(received['/slack']).toMatchObject([
    { attachments: [{ title: '[FIRING] OutboxBacklogAge', title_link: LINK, text: `orders waits\nRunbook: ${LINK}` }] },
    { attachments: [{ text: 'billing waits\nRunbook: runbook.md' }] },
    { attachments: [{ title: '[RESOLVED] OutboxBacklogAge' }] },
  ])
})
