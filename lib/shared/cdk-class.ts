import type { IConstruct } from 'constructs'

/** The key of the name and version that every CDK class carries. */
const TYPE_INFO = Symbol.for('jsii.rtti')

const findClassName = (type: object): string | undefined =>
  (Reflect.get(type, TYPE_INFO) as { readonly fqn: string } | undefined)?.fqn

/**
 * Works like `instanceof` for a CDK class, but also recognizes the app's constructs if this package loaded a different
 * copy of the CDK.
 */
export function isCdkInstance<Instance extends IConstruct>(
  construct: IConstruct | undefined,
  type: new (...args: never[]) => Instance,
): construct is Instance {
  // Check each base class because a subclass from another construct library carries its own name.
  let candidate: object | null | undefined = construct?.constructor
  while (candidate !== undefined && candidate !== null) {
    if (findClassName(candidate) === findClassName(type)) {
      return true
    }
    candidate = Reflect.getPrototypeOf(candidate)
  }
  return false
}
