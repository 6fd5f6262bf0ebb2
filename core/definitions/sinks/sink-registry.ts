import { hash } from "node:crypto"
import { Clock, Effect, Exit, Latch, Result, Scope } from "effect"
import { actionsPlugin } from "../../actions/subscribers/sink.ts"
import { problemsText, under } from "../../model/problem.ts"
import type { SinkDefinition } from "../../model/resource.ts"
import { makeSinkMetrics } from "../../flow/sinks/sink-metrics.ts"
import { SinkSecret } from "../../flow/sinks/sink-secret.ts"
import { SinkHandle, type SinkRuntime } from "../../flow/sinks/sink-handle.ts"
import { Turns } from "../../flow/sinks/turns.ts"
import { decodeWithSecrets } from "../../plugin/config/plugin-config.ts"
import type { Egress } from "../../plugin/egress.ts"
import { makeSink } from "../../plugin/build.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets, SkipsSecrets } from "../../plugin/secrets.ts"
import type { StandIn } from "../../storage/operations/outbox.ts"
import type { Stored } from "../../storage/stored.ts"
import { type SecretFiles, trackSecretFiles } from "./secret-files.ts"
import { whyMissing } from "../../plugin/loader/missing.ts"

interface SinkEntry {
  stored: Stored<SinkDefinition>
  readonly handle: SinkHandle
  scope: Scope.Closeable
  files: SecretFiles
}

/** The sinks of this process: their definitions, and the handles that all networks deliver through. */
export interface SinkRegistry {
  readonly all: () => ReadonlyArray<Stored<SinkDefinition>>
  readonly get: (id: string) => Stored<SinkDefinition> | undefined
  /** The handle of a sink. Any id has one: that of an unknown sink waits until the sink is created. */
  readonly handle: (id: string) => SinkHandle
  /** The largest attempt timeout of all sinks. */
  readonly longestAttemptMs: () => number
  /** Builds the sink and returns the effect that swaps it in. If building fails, the handle gets the error. */
  readonly build: (stored: Stored<SinkDefinition>) => Effect.Effect<Effect.Effect<void>>
  /** Completes once any sink has used a secret file. */
  readonly untilSecretFiles: Effect.Effect<void>
  /** The sinks whose secret files have changed since they were built. */
  readonly withNewSecrets: Effect.Effect<ReadonlyArray<string>>
  /** Rebuilds a running sink with its current secrets. If that fails, it keeps the old ones. */
  readonly rotate: (id: string) => Effect.Effect<void>
  readonly remove: (id: string) => Effect.Effect<void>
}

const buildRuntime = Effect.fnUntraced(function* (
  definition: SinkDefinition,
  standIn: StandIn | undefined,
): Effect.fn.Return<
  { readonly runtime: SinkRuntime | null; readonly error: string | null },
  never,
  Scope.Scope | Plugins | Egress | Secrets
> {
  const plugins = yield* Plugins
  const isStandIn = standIn?.serves(definition) === true
  if (isStandIn && standIn.obstacle !== null) return { runtime: null, error: standIn.obstacle }
  const plugin = isStandIn ? actionsPlugin : plugins.sink(definition.module)
  if (plugin === undefined) return { runtime: null, error: whyMissing(plugins, "sink", definition.module) }
  const decoded = yield* Effect.result(decodeWithSecrets(plugin, definition.config))
  if (Result.isFailure(decoded)) {
    return { runtime: null, error: problemsText(under("config", decoded.failure)) }
  }
  const { retry, throttle, aggregate } = definition
  const built = yield* Effect.result(makeSink(plugin, decoded.success.config, decoded.success.resolved))
  if (Result.isFailure(built)) return { runtime: null, error: built.failure.reason }
  const sink = built.success
  const metrics = yield* makeSinkMetrics(definition, sink.timeoutMs)
  // A backlog keeps its order, and a refresh must not overlap with a delivery.
  const concurrency = sink.deliverMany || sink.ready || sink.refresh ? 1 : definition.concurrency
  const isDestination = plugin.destination === true
  const receivers = sink.incidentsAt?.map((place) => `${plugin.name} ${hash("sha256", place).slice(0, 16)}`)
  return {
    runtime: { sink, isDestination, receivers, metrics, retry, throttle, aggregate, concurrency, turns: new Turns() },
    error: null,
  }
})

export const makeSinkRegistry = Effect.fnUntraced(function* (
  standIn?: StandIn,
): Effect.fn.Return<SinkRegistry, never, Scope.Scope | Plugins | Egress | Secrets> {
  const context = yield* Effect.context<Plugins | Egress | Secrets>()
  const secrets = yield* Secrets
  const parent = yield* Effect.scope
  const usesFiles = yield* Latch.make()
  const entries = new Map<string, SinkEntry>()
  /** Handles of sinks that have deliveries but no definition. */
  const missingHandles = new Map<string, SinkHandle>()

  const instantiate = Effect.fnUntraced(function* (definition: SinkDefinition) {
    const scope = yield* Scope.fork(parent)
    const files = trackSecretFiles(secrets, usesFiles)
    const { runtime, error } = yield* buildRuntime(definition, standIn).pipe(
      Scope.provide(scope),
      Effect.provideService(Secrets, files.secrets),
      Effect.provideContext(context),
    )
    if (runtime === null || files.isEmpty()) return { scope, files, runtime, error }
    const secret = new SinkSecret(yield* Clock.currentTimeMillis)
    return { scope, files, runtime: { ...runtime, secret }, error }
  })

  const rotate = Effect.fnUntraced(function* (id: string) {
    const entry = entries.get(id)
    if (entry === undefined) return
    const { scope, files, runtime, error } = yield* instantiate(entry.stored.definition)
    if (error === null) {
      yield* swapIn(entry.stored, scope, files, runtime, null)
      return yield* Effect.logInfo(`sink ${id} uses its changed secret files`)
    }
    entry.files = files
    yield* Scope.close(scope, Exit.void)
    yield* Effect.logWarning(`sink ${id} keeps its old secrets: ${error}`)
  })

  const build = Effect.fnUntraced(function* (stored: Stored<SinkDefinition>) {
    const { definition } = stored
    const { scope, files, runtime, error } = yield* instantiate(definition)
    if (error !== null && !(yield* SkipsSecrets)) yield* Effect.logError(`sink ${definition.id} is FAILED: ${error}`)
    return swapIn(stored, scope, files, runtime, error)
  })

  const swapIn = Effect.fnUntraced(function* (
    stored: Stored<SinkDefinition>,
    scope: Scope.Closeable,
    files: SecretFiles,
    runtime: SinkRuntime | null,
    error: string | null,
  ) {
    const { definition } = stored
    const entry = entries.get(definition.id)
    if (entry === undefined) {
      const handle = missingHandles.get(definition.id) ?? new SinkHandle()
      missingHandles.delete(definition.id)
      entries.set(definition.id, { stored, handle, scope, files })
      handle.replace(runtime, error, definition.buffer === "DURABLE")
      return
    }
    const old = entry.scope
    entry.stored = stored
    entry.scope = scope
    entry.files = files
    entry.handle.replace(runtime, error, definition.buffer === "DURABLE")
    yield* Scope.close(old, Exit.void)
  })

  return {
    all: () => [...entries.values()].map(({ stored }) => stored),
    get: (id) => entries.get(id)?.stored,
    handle: (id) => {
      const existing = entries.get(id)?.handle ?? missingHandles.get(id)
      if (existing !== undefined) return existing
      const handle = SinkHandle.missing(id)
      missingHandles.set(id, handle)
      return handle
    },
    longestAttemptMs: () =>
      Math.max(0, ...[...entries.values()].map(({ handle }) => handle.runtime?.sink.timeoutMs ?? 0)),
    build,
    untilSecretFiles: usesFiles.await,
    withNewSecrets: Effect.gen(function* () {
      const watched = [...entries].filter(([, { files }]) => !files.isEmpty())
      const changed = yield* Effect.filter(watched, ([, { files }]) => files.haveChanged, { concurrency: 64 })
      return changed.map(([id]) => id)
    }),
    rotate,
    remove: Effect.fnUntraced(function* (id: string) {
      const entry = entries.get(id)
      if (entry === undefined) return
      entries.delete(id)
      missingHandles.set(id, entry.handle)
      entry.handle.remove(id)
      entry.handle.pause(null)
      yield* Scope.close(entry.scope, Exit.void)
    }),
  }
})
