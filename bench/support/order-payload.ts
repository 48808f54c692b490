import { seededRandom } from '../../src/local/faults/faults.js'

/** A single character beyond Latin-1 doubles a string's size in V8 and makes it slower to scan and encode. */
const CUSTOMER = { name: 'Zoë Łukasz' }
const PRODUCT_NAMES = [
  'Steel water bottle',
  'Cotton shirt, blue',
  'USB-C cable (2 m)',
  'Desk lamp',
  '27" monitor',
  'Notebook A5',
  'Crème brûlée set',
  'Gutschein 20 €',
  '抹茶 100 g',
  'Gift wrap 🎁',
]

/**
 * Builds an order as nested JSON of exactly `bytes` bytes, with some non-ASCII text. It has many short fields because
 * each quotation mark must be escaped in the Data API's response and in the request to the destination.
 */
export function buildOrderPayload(bytes: number): string {
  const random = seededRandom(1)
  const items: object[] = []
  const format = (note: string): string => JSON.stringify({ customer: CUSTOMER, items, note })

  let freeBytes = bytes - Buffer.byteLength(format(''))
  while (freeBytes > 0) {
    const item = buildItem(random)
    freeBytes -= Buffer.byteLength(`${JSON.stringify(item)},`)
    if (freeBytes >= 0) {
      items.push(item)
    }
  }

  const paddingBytes = bytes - Buffer.byteLength(format(''))
  return format('x'.repeat(paddingBytes))
}

function buildItem(random: () => number): object {
  const pickBelow = (limit: number): number => Math.floor(random() * limit)
  return {
    id: `${pickBelow(1e9).toString(36)}-${pickBelow(1e9).toString(16)}`,
    sku: `A-${pickBelow(100_000)}`,
    name: PRODUCT_NAMES[pickBelow(PRODUCT_NAMES.length)],
    quantity: 1 + pickBelow(9),
    price: { amount: pickBelow(100_000) / 100, currency: 'EUR' },
    tags: ['sale', `w${pickBelow(50)}`],
    updatedAt: new Date(Date.UTC(2026, 0) + pickBelow(1e9)).toISOString(),
  }
}
