import v8 from 'node:v8'

/** A smaller function has no memory to spare for garbage. */
const MIN_MEMORY_MB = 256

/**
 * Lets the heap double between full garbage collections. Under a function's low heap limit, V8 otherwise leaves so
 * little room that the SDK's buffers trigger a full collection before the young generation fills up.
 *
 * `NODE_OPTIONS` doesn't accept this flag. It affects the whole process, so never set it in a module that users import.
 */
export function configureHeapGrowth(): void {
  if (Number(process.env['AWS_LAMBDA_FUNCTION_MEMORY_SIZE']) >= MIN_MEMORY_MB) {
    v8.setFlagsFromString('--heap-growing-percent=100')
  }
}
