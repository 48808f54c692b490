// Takes the console screenshots in docs/images during a simulated incident: `npx tsx scripts/screenshots.ts`
import { mkdir } from 'node:fs/promises'
import { build } from './build.mjs'
import { startBrowser } from '../test/support/console/browser.js'
import { refusedOrder, startIncident } from '../test/support/console/incident.js'

const folder = new URL('../docs/images/', import.meta.url).pathname

await mkdir(folder, { recursive: true })
await build()
const [incident, browser] = await Promise.all([startIncident({ delivered: 6000 }), startBrowser()])
try {
  const viewport = { width: 1200, height: 780 }
  const page = await browser.newPage({ viewport, deviceScaleFactor: 1.25 })
  const consoleUrl = `${incident.stack.description.endpoint}/_local/console/`
  const show = async (hash: string, text: string) => {
    await page.goto(consoleUrl + hash)
    await page.getByText(text).first().waitFor()
  }
  const save = (name: string) => page.screenshot({ path: `${folder}${name}.png` })

  await show('#/', 'Destinations')
  // End the image below the row of totals, regardless of the cards' height.
  const totals = await page.locator('.numbers').boundingBox()
  if (totals === null) {
    throw new Error('the overview has no totals')
  }
  const clip = { x: 0, y: 0, width: viewport.width, height: totals.y + totals.height + 12 }
  await page.screenshot({ path: `${folder}now.png`, fullPage: true, clip })

  await show(`#/events?status=failed&aggregate=${refusedOrder}`, 'InvalidMessageContents')
  await page.getByRole('rowheader').getByRole('link').first().click()

  await page.getByRole('button', { name: 'Retry' }).click()
  await page.getByLabel('Reason', { exact: true }).fill('the template is corrected')
  await page.keyboard.press('Enter')

  await page.getByText('1 failed again').waitFor()
  await page.keyboard.press('Enter')
  await page.getByText('Queued for retry at mail').waitFor()
  await page.locator('.at').getByText('failed', { exact: true }).waitFor()
  await save('event')

  await show('#/events?status=pending&destination=billing', 'All 184 events')
  await page.getByRole('button', { name: 'Retry' }).click()
  await page.getByLabel('Reason', { exact: true }).fill('the policy of the queue is corrected')
  await save('action')
} finally {
  await browser.close()
  await incident.stop()
}
