/* What `server` may import of this layer. */
export type { AuditEntry, AuditPage } from "./audit/entries.ts"
export { ACTORS } from "./audit/request.ts"
export { stringsOf } from "./catalog/monitor-search.ts"
export { pluginOfNetwork } from "./catalog/network-plugin.ts"
export type { DefinedKind } from "./catalog/stored-definitions.ts"
export { Conflict, type InvalidPosition, NotFound, type NotReplayable, Refused, type StalePosition } from "./error.ts"
export { decodeDefinition } from "./input/decode-definition.ts"
export type { NetworkInput } from "./input/inputs.ts"
export { mergeDefinition, withStoredAbis } from "./input/merge.ts"
export { type AbiFile, abiPathsOf } from "./seeds/abi-file.ts"
export { dataMessage, isDataText } from "./seeds/data-file.ts"
export type { Difference } from "./seeds/differences.ts"
export { type Diagnostic, positionsIn, type SeedDocument } from "./seeds/document.ts"
export { draftSeed, type ExportedSeed, type SecretVariable } from "./seeds/export.ts"
export { ignoredWhilePruning, mayHoldSeeds } from "./seeds/ignored-files.ts"
export { DRAFT, seedSchemas } from "./seeds/json-schemas.ts"
export { seedProblem, toSeed } from "./seeds/keys.ts"
export { readMonitorYaml } from "./seeds/monitor-yaml.ts"
export { fileOf } from "./seeds/origins.ts"
export type { SeedChange, SeedPlan, ValueCounts } from "./seeds/plan.ts"
export {
  isJsonSeed,
  isLinesSeed,
  mistakesOf,
  readSeedFiles,
  type Seed,
  type SeedFile,
  sizeProblem,
} from "./seeds/read.ts"
export { CHECK_SECRETS_EVERY } from "./sinks/secret-files.ts"
export type { CheckpointView } from "./views.ts"
export { readsChain } from "./warnings/named-chain.ts"
export { consentProblem, missingConsentOf } from "./watches/consent.ts"
export type { WatchEdit } from "./watches/edit.ts"

// These load a parser's package, which most commands and many servers never need. A file that always needs one
// awaits its loader at the top level.
export const loadJsonReader = () => import("./seeds/json.ts")
export const loadYamlReader = () => import("./seeds/yaml.ts")
export const loadYamlWriter = () => import("./seeds/write.ts")
