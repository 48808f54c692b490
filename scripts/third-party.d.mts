import type { BuildResult } from './build.mjs'

export interface BundledPackage {
  readonly name: string
  readonly version: string
  /** The `license` field of its package.json. */
  readonly license: string
  /** Its license texts, except for Apache-2.0, and its NOTICE file. */
  readonly notices: readonly string[]
}

/** Returns the packages that a build bundled, sorted by name. */
export declare function listBundledPackages(result: BuildResult): BundledPackage[]

/** Returns the contents of THIRD-PARTY.md. */
export declare function renderThirdParty(packages: readonly BundledPackage[]): string
