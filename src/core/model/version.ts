import manifest from '../../../package.json' with { type: 'json' }

/**
 * The version of this package, which is compared with `meta.min_relay_version`.
 * The build replaces this whole module with the constant, so nothing reads package.json at run time.
 */
export const relayVersion: string = manifest.version
