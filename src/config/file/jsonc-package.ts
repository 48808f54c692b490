// The build bundles jsonc-parser into this module because its main file breaks every bundle that includes it.
export { type Node, parseTree, printParseErrorCode, visit } from 'jsonc-parser'
