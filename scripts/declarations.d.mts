import type { CompilerOptions } from 'typescript'

/** The options for emitting the package's declarations. */
export declare const compilerOptions: CompilerOptions

/** TypeScript's option `paths`, which resolves `aws-cdk-lib` to its core. */
export declare const cdkCoreOnly: Record<string, string[]>
