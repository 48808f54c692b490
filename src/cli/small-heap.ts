import { setFlagsFromString } from 'node:v8'

/**
 * Keeps the heap close to its live size, unless the user has sized its young generation. On a large machine, V8
 * otherwise lets several times that much garbage accumulate. Call it before loading other modules, which would grow the
 * heap.
 */
export function keepHeapSmall(): void {
  if (/semi.space/.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '))) {
    return
  }
  // The limits of the heap are fixed at startup, but V8 reads these flags whenever it resizes the heap.
  setFlagsFromString('--semi-space-growth-factor=1')
  setFlagsFromString('--heap-growing-percent=100')
}
