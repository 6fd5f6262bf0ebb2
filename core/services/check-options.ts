import type { ResourceInputs } from "../definitions/input/inputs.ts"
import { type OptionKeys, type UnknownOption, unknownOptions } from "../plugin/config/unknown-options.ts"
import type { EgressPolicy } from "../plugin/egress.ts"
import type { ClusterOptions } from "../runtime/cluster/options.ts"
import type { EngineSettings } from "../runtime/engine/settings.ts"
import type { RuntimeOptions } from "./blockwatcher.ts"

const RUNTIME: OptionKeys<RuntimeOptions<never>> = {
  storage: true,
  plugins: true,
  pluginDirectories: true,
  reloadPlugins: true,
  resources: true,
  prune: true,
  seeds: true,
  egress: true,
  cluster: true,
  publicUrl: true,
  settings: true,
  actions: true,
  service: true,
  retired: true,
  eventStore: true,
  startAfter: true,
  heartbeat: true,
}
const SETTINGS: OptionKeys<EngineSettings> = {
  journalDepth: true,
  feedRetention: true,
  drainTimeoutMs: true,
  actionConcurrency: true,
  actionRetentionMs: true,
  auditRetentionMs: true,
  unknownActionTimeoutMs: true,
}
const RESOURCES: OptionKeys<ResourceInputs> = {
  networks: true,
  monitors: true,
  routes: true,
  silences: true,
  watches: true,
  lists: true,
  sinks: true,
}
const CLUSTER: OptionKeys<ClusterOptions> = { address: true, listen: true, secret: true }
const EGRESS: OptionKeys<EgressPolicy> = { loopback: true, allow: true }

/** The unknown keys of a runtime's options, and of the plain objects among them. */
export const unknownRuntimeOptions = (
  options: Partial<Record<keyof typeof RUNTIME, unknown>>,
): ReadonlyArray<UnknownOption> => [
  ...unknownOptions("the runtime", options, RUNTIME),
  ...unknownOptions("the runtime's settings", options.settings, SETTINGS),
  ...unknownOptions("the runtime's resources", options.resources, RESOURCES),
  ...unknownOptions("the runtime's cluster", options.cluster, CLUSTER),
  ...unknownOptions("the runtime's egress", options.egress, EGRESS),
]
