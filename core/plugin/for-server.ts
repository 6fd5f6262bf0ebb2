/* What `server` may import of this layer. */
export { backgroundJob } from "./background-job.ts"
export { decodeConfig, problemsOfForeign } from "./config/decode-config.ts"
export { alternatives } from "./config/decode-expected.ts"
export type { Shape } from "./config/json-schema.ts"
export { type OptionKeys, refuseUnknownOptions } from "./config/unknown-options.ts"
export { type SourceError, Transient } from "./contract/error.ts"
export type { HookResult } from "./contract/hook.ts"
export type {
  InspectedProxy,
  Inspection,
  Party,
  PresetAdvice,
  PresetParameter,
  PresetValues,
} from "./contract/preset.ts"
export { NETWORK_PURPOSES, type RecognisedNode } from "./contract/recognised-node.ts"
export type { SinkCheck } from "./contract/sink.ts"
export type { DecodedCall } from "./contract/transaction.ts"
export { Egress } from "./egress.ts"
export { HEADER_NAME, isHeaderValue } from "./egress/headers.ts"
export { isProxySetting, readProxySettings, unusableProxy } from "./egress/proxy/settings.ts"
export { effectOf } from "./guard/call.ts"
export { builtInDirectories, builtInSources, isBuiltInPath, RESERVED_NAMES } from "./loader/builtin.ts"
export { changesOf } from "./loader/changes.ts"
export { addPluginFolder } from "./loader/native.ts"
export { stampOf } from "./loader/stamp.ts"
export { makeStallTimeout } from "./progress.ts"
export type { Plugin, PluginReport } from "./registry.ts"
export { isSecretReference, SkipsSecrets } from "./secrets.ts"
export { maskPluginSecrets } from "./secrets/known.ts"
export { makeTrouble } from "./trouble.ts"
