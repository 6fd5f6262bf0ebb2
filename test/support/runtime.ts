import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Context, Effect, Exit, Layer, Random, Scope } from "effect"
import {
  type Action,
  Blockwatcher,
  layerSqlite,
  type NetworkView,
  Resources,
  type RuntimeOptions,
  Storage,
} from "../../core/index.ts"
import { seed } from "./seed.ts"

type Options = Omit<RuntimeOptions<never, Action<any, never>>, "storage">

/** Builds a runtime whose jitter follows the seed of the run. */
const buildSeeded = <A, E, R>(layer: Layer.Layer<A, E, R>) => Random.withSeed(Layer.build(layer), seed)

/** Starts a runtime in the present scope, in memory unless a database file is named; closing the scope drains it. */
export const startRuntime = Effect.fnUntraced(function* ({ path, ...options }: Options & { readonly path?: string }) {
  return yield* buildSeeded(Blockwatcher.layer({ storage: layerSqlite({ path: path ?? ":memory:" }), ...options }))
})

export type Runtime = Effect.Success<ReturnType<typeof startRuntime>>

export const resourcesOf = (runtime: Runtime): Resources["Service"] => Context.get(runtime, Resources)

/** The network as it is shown now. */
export const networkNow = (runtime: Runtime, id: string): Effect.Effect<NetworkView> =>
  resourcesOf(runtime).networks.pipe(
    Effect.map((networks) => networks.find((network) => network.id === id)!),
    Effect.orDie,
  )

/** The path of a database that is removed with the scope. */
export const databaseFile = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "blockwatcher-runtime-"))),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true })),
).pipe(Effect.map((directory) => join(directory, "test.db")))

export const openStorage = (path: string) => Effect.map(Layer.build(layerSqlite({ path })), Context.get(Storage))

/** Starts a runtime over a database in memory that differs as `alter` says; answers it with the database beneath. */
export const startOver = Effect.fnUntraced(function* (
  alter: (storage: Storage["Service"]) => Partial<Storage["Service"]>,
  options: Options,
) {
  const storage = yield* openStorage(":memory:")
  const altered = Layer.succeed(Storage, { ...storage, ...alter(storage) })
  return { runtime: yield* buildSeeded(Blockwatcher.layer({ storage: altered, ...options })), storage }
})

/** Starts a runtime over a database that others use too. */
export const runOver = (storage: Storage["Service"], options: Options) =>
  buildSeeded(Blockwatcher.layer({ storage: Layer.succeed(Storage, storage), ...options }))

/** One of the processes that share a database: a runtime with a connection of its own. */
export interface Process {
  readonly runtime: Runtime
  readonly resources: Resources["Service"]
  /** Its storage, as it is beneath what `alter` changed. */
  readonly storage: Storage["Service"]
  /** Ends it, as SIGTERM does. */
  readonly close: Effect.Effect<void>
}

/** Starts a runtime over a database file, with a storage that differs as `alter` says. It ends with the scope at last. */
export const startProcess = Effect.fnUntraced(function* (
  path: string,
  options: Options,
  alter: (storage: Storage["Service"]) => Partial<Storage["Service"]> = () => ({}),
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Layer.build(layerSqlite({ path })).pipe(Scope.provide(scope))
  const storage = Context.get(context, Storage)
  const altered = Layer.succeed(Storage, { ...storage, ...alter(storage) })
  const runtime = yield* buildSeeded(Blockwatcher.layer({ storage: altered, ...options })).pipe(Scope.provide(scope))
  const close = Scope.close(scope, Exit.void)
  return { runtime, resources: resourcesOf(runtime), storage, close } satisfies Process
})
