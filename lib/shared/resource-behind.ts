import { CfnResource, Reference, Tokenization } from 'aws-cdk-lib'

/** Returns the resource of this app whose name or attribute a token stands for. */
export function resourceBehind(value: string): CfnResource | undefined {
  const { firstToken, length } = Tokenization.reverseString(value)
  const target = length === 1 && Reference.isReference(firstToken) ? firstToken.target : undefined
  return CfnResource.isCfnResource(target) ? target : undefined
}
