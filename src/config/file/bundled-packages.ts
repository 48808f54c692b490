// The build bundles these packages into this module. The main file of jsonc-parser breaks every bundle that includes
// it, and Jest can't load @exodus/bytes because it's an ES module.
export { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
export { printParseErrorCode, visit } from 'jsonc-parser'
