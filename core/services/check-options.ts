import { Effect } from "effect"
import { Refused } from "../definitions/error.ts"
import type { ResourceInputs } from "../definitions/input/inputs.ts"
import { under } from "../model/problem.ts"
import { type OptionKeys, unknownOptions } from "../plugin/config/unknown-options.ts"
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

/** Refuses the unknown keys of a runtime's options, and of the plain objects among them. */
export const checkRuntimeOptions = (
  options: Partial<Record<keyof typeof RUNTIME, unknown>>,
): Effect.Effect<void, Refused> => {
  const problems = [
    ...unknownOptions(options, RUNTIME),
    ...under("settings", unknownOptions(options.settings, SETTINGS)),
    ...under("resources", unknownOptions(options.resources, RESOURCES)),
    ...under("cluster", unknownOptions(options.cluster, CLUSTER)),
    ...under("egress", unknownOptions(options.egress, EGRESS)),
  ]
  return problems.length === 0 ? Effect.void : Effect.fail(new Refused({ resource: "the runtime's options", problems }))
}
