import { type Effect, Layer } from "effect"
import {
  type Action,
  type Actions,
  type Activity,
  Blockwatcher,
  type DeadLetters,
  type Feed,
  type Resources,
  type RuntimeOptions,
  type Seeds,
} from "../../../core/index.ts"
import { builtInDirectories } from "../../../core/plugin/for-server.ts"
import type { OpenError, Storage } from "../../../core/storage/for-server.ts"
import { ScriptsDirectory } from "../../../plugins/sinks/script/directory.ts"
import type { Environment } from "../../environment.ts"
import { sendHeartbeat } from "../../send-heartbeat.ts"
import { isLoopback } from "../../http/guard.ts"
import { storageLayer } from "./storage.ts"

/** The services that the control plane and the seed files need. */
export type Engine = Resources | Feed | DeadLetters | Activity | Actions | Blockwatcher | Seeds

export const runtimeOptions = (environment: Environment): RuntimeOptions<OpenError> => ({
  storage: storageLayer(environment.database),
  pluginDirectories: [...builtInDirectories, ...(environment.pluginsDir === null ? [] : [environment.pluginsDir])],
  reloadPlugins: environment.pluginsReload,
  egress: { loopback: isLoopback(environment.host), allow: environment.egressAllow },
  heartbeat: environment.heartbeatUrl === null ? undefined : sendHeartbeat(environment.heartbeatUrl),
  cluster: environment.cluster,
  publicUrl: environment.publicUrl ?? undefined,
  settings: {
    journalDepth: environment.journalDepth,
    feedRetention: environment.feedRetention,
    auditRetentionMs: environment.auditRetentionDays * 86_400_000,
    drainTimeoutMs: environment.drainTimeoutMs,
  },
})

/**
 * The engine for an environment, with the built-in plugins and those of the plugins directory. Its networks start once
 * `startAfter` succeeds.
 */
export const engineLayer =
  <A extends Action = never, E = never>(
    environment: Environment,
    options: RuntimeOptions<OpenError, A, E, Storage> = runtimeOptions(environment),
  ) =>
  (startAfter: Effect.Effect<void>) =>
    Blockwatcher.layer({ ...options, startAfter }).pipe(
      Layer.provide(Layer.succeed(ScriptsDirectory, environment.scriptsDir)),
    )
