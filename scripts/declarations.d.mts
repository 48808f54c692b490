/** TypeScript's option `paths`, which resolves `aws-cdk-lib` to its core. */
export declare const cdkCoreOnly: Record<string, string[]>
