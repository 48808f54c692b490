// Some runtimes don't define `process`. Others, such as Next.js Edge routes, define its methods as stubs that throw.

/** Emits a process warning if the runtime supports it. A warning must never fail the caller's work. */
export function emitWarning(message: string, type: string | { readonly type: string; readonly code: string }): void {
  try {
    // Node.js accepts both forms, but declares them as separate overloads.
    process.emitWarning(message, type as string)
  } catch {
    // The runtime can't report warnings.
  }
}

/** Loads a Node.js module without a static import so that the library still works in runtimes without the module. */
export function findBuiltinModule(name: `node:${string}`): unknown {
  try {
    return process.getBuiltinModule(name)
  } catch {
    return undefined
  }
}
