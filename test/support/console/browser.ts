import axe from 'axe-core'
import { chromium, type Browser, type Locator, type Page } from 'playwright-core'
import { chromiumPath } from './chromium.js'

/** Alongside other CI stages, the browser and the server get only a fraction of a core. */
const TIMEOUT_MS = 60_000

export async function startBrowser(): Promise<Browser> {
  // The sandbox doesn't work as root. Disabling it is safe because the tests open only the console.
  const browser = await chromium.launch({ executablePath: chromiumPath, args: ['--no-sandbox'] })
  return browser.on('context', (context) => context.setDefaultTimeout(TIMEOUT_MS))
}

/** Returns the rule and element for each accessibility violation on the page. */
export async function accessibilityErrors(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source)
  return page.evaluate<readonly string[]>(
    'axe.run().then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ target }) => `${id}: ${target}`)))',
  )
}

/**
 * Clicks a copy button and returns the clipboard. The page itself watches for "Copied", which shows for only two
 * seconds.
 */
export async function copyWith(scope: Page | Locator, buttonName: string): Promise<string> {
  const button = scope.getByRole('button', { name: buttonName })
  const page = button.page()
  await page.evaluate(`void (window.copied = new Promise((resolve) => {
    new MutationObserver(() => document.body.innerText.includes('Copied') && resolve())
      .observe(document.body, { subtree: true, childList: true, characterData: true })
  }))`)
  await button.click()
  const text = await page.evaluate<string>('window.copied.then(() => navigator.clipboard.readText())')

  // A command has this placeholder until the overview has loaded, which can happen after the rest of the page.
  return text.includes('<connection flags>') ? copyWith(scope, buttonName) : text
}
