import { statSync } from "node:fs"
import { Clock, Effect, Layer, PubSub, type Scope, Stream } from "effect"
import { ALL_COUNTERS, type Counter, identityOf } from "../generation.ts"
import { withMetrics } from "../metrics.ts"
import type { OpenError } from "../open-error.ts"
import { restOfSettle } from "../operations/deliveries.ts"
import { makeResources } from "../resources.ts"
import { sharedOperations } from "../shared-operations.ts"
import { Storage } from "../storage.ts"
import { connection as makeConnection } from "./connection.ts"
import { type Native, rows } from "./native.ts"
import { open } from "./open.ts"
import { openOrm } from "./orm.ts"
import { makeHits } from "./queries/gates.ts"
import { makeInserts } from "./queries/inserts.ts"
import { rowChanges } from "./queries/remove.ts"
import { makeRunner } from "./queries/runner.ts"
import { makeSettle } from "./queries/settle.ts"
import { sql } from "./queries/sql.ts"
import { makeWriter } from "./writer.ts"

const at = <A, E>(f: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, f)

const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0

/** How many free pages one step returns to the file system, which keeps the step to a few ms. */
const RECLAIM_STEP = 128

/** This share of the file may stay free, because new rows would soon need the pages again. */
const SPARE_SHARE = 0.1

const INCREMENTAL = 2

/** Prepares one step that returns free pages to the file system. The step returns whether another one is needed. */
const makeReclaim = (native: Native): (() => boolean) => {
  const pragma = (name: string): number => rows<readonly [number]>(native, `PRAGMA ${name}`).get()![0]
  const isNeeded = () => pragma("freelist_count") > Math.max(RECLAIM_STEP, SPARE_SHARE * pragma("page_count"))
  if (pragma("auto_vacuum") !== INCREMENTAL) return () => false
  return () => {
    if (!isNeeded()) return false
    native.exec(`PRAGMA incremental_vacuum(${RECLAIM_STEP})`)
    if (isNeeded()) return true
    // The file shrinks only at a checkpoint.
    native.pragma("wal_checkpoint(PASSIVE)")
    return false
  }
}

const make = Effect.fnUntraced(function* (path: string): Effect.fn.Return<Storage["Service"], OpenError, Scope.Scope> {
  const connection = makeConnection(yield* open(path))
  const { native, run } = connection
  const newEvents = yield* PubSub.sliding<void>(1)
  const { write, writeAs } = yield* makeWriter(connection, () => void PubSub.publishUnsafe(newEvents, undefined))
  const identity = identityOf(rows<Counter>(native, ALL_COUNTERS).all())
  const { generation } = identity
  const settle = makeSettle(native)
  const reclaim = makeReclaim(native)
  const existing = native.prepare(sql.exists)
  const exists = (network: string): boolean => existing.get(network) !== undefined

  const { runQueries, runWrites } = makeRunner(native)
  const insertsOf = makeInserts(native)
  const hitsOf = makeHits(native)
  const shared = sharedOperations({
    generation: () => generation,
    read: (operation, queries) => run(operation, () => runQueries(queries())),
    write: (operation, owner, writes) =>
      at((now) =>
        writeAs(operation, owner, (group, network) =>
          runWrites(Object.assign(insertsOf(group, network.id), hitsOf(network.id)), writes(network, now)),
        ),
      ),
    storable: (text) => text,
  })

  const storage = Storage.of({
    ...shared,
    // Every transaction holds the connection's lock, so it reads a consistent snapshot.
    ...makeResources({ snapshot: connection.unit, unit: connection.erasingUnit }, rowChanges),
    database: "sqlite",
    ...identity,
    orm: (options) => openOrm(connection, path, options),
    claim: (network, lease) =>
      at((now) =>
        write("claim", (group) => group.networkOrNew(network).claim(lease, now, exists(network), generation)),
      ).pipe(Effect.flatMap(Effect.fromResult)),
    renew: (owner, ms) => at((now) => writeAs("renew", owner, (_, network) => network.renew(ms, now))),
    settle: (owner, input) =>
      at((now) =>
        writeAs("settle", owner, (group, network) => {
          settle(group, network, input, now)
          const rest = restOfSettle(network.id, input)
          if (rest !== null) runQueries(rest)
        }),
      ),
    prune: (owner, input) =>
      Effect.flatMap(shared.prune(owner, input), (more) => (more ? Effect.succeed(true) : run("prune", reclaim))),
    newEvents: Stream.fromPubSub(newEvents),
    // SQLite has no notifications, so readers poll.
    feedGrowth: Stream.never,
  })
  return yield* withMetrics(
    storage,
    Effect.try(() => sizeOf(path) + sizeOf(`${path}-wal`)),
  )
})

export const layer = (path: string): Layer.Layer<Storage, OpenError> => Layer.effect(Storage, make(path))
