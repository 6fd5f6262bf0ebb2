import { type EntityManager, LockMode } from "@mikro-orm/postgresql"
import { Clock, Effect, Layer, PubSub, Redacted, type Scope, Stream } from "effect"
import { GENERATION } from "../generation.ts"
import { makeListOperations } from "../lists.ts"
import { withMetrics } from "../metrics.ts"
import type { OpenError } from "../open-error.ts"
import { ONCE } from "../queries.ts"
import { makeResources, versionIn } from "../resources.ts"
import { sharedOperations, Storage } from "../storage.ts"
import type { ResourceChanges } from "../stored.ts"
import { connection as makeConnection } from "./connection.ts"
import { makeFeedNotifications } from "./feed-notifications.ts"
import { open } from "./open.ts"
import { openOrm } from "./orm.ts"
import { claim, handOver, renew } from "./queries/leases.ts"
import { mint, mintLate } from "./queries/mint.ts"
import { makeNumbers } from "./queries/numbers.ts"
import { lockNetworks, networksOf, releaseRows, removeNetwork } from "./queries/remove.ts"
import { runQueries, runWrites } from "./queries/runner.ts"
import { settle } from "./queries/settle.ts"
import { sql } from "./queries/sql.ts"
import { storable } from "./text.ts"
import { unusable } from "./unusable.ts"
import { makeWriter } from "./writer.ts"

const at = <A, E>(f: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, f)

/** Serialises changes: the second one sees the version that the first one wrote. */
const lockVersion = (em: EntityManager): Promise<number> => versionIn(em, { lockMode: LockMode.PESSIMISTIC_WRITE })

/**
 * Locks the networks that the changes affect, then discards rows. Their writers must wait, because they also write
 * `effectiveFrom`, gate hits and deliveries. The version lock keeps monitors from moving to another network meanwhile.
 */
const release = async (em: EntityManager, changes: ResourceChanges, now: number): Promise<void> => {
  const { discard = [], putMonitors = [], deleteMonitors = [], deleteNetworks = [] } = changes
  const definitions = putMonitors.map(({ definition }) => definition)
  const monitors = [...definitions.map(({ id }) => id), ...deleteMonitors]
  const named = [
    ...definitions.map(({ network }) => network),
    ...deleteNetworks,
    ...(changes.lists ?? []).flatMap(({ networks }) => networks),
    ...(monitors.length > 0 ? await networksOf(em, monitors) : []),
  ]
  const locked = await lockNetworks(em, discard.length > 0 ? "all" : new Set(named))
  for (const by of discard) await releaseRows(em, locked, by, now)
}

const make = Effect.fnUntraced(function* (
  url: Redacted.Redacted,
): Effect.fn.Return<Storage["Service"], OpenError, Scope.Scope> {
  const opened = yield* open(url)
  const connection = makeConnection(opened)
  const growth = yield* makeFeedNotifications(opened)
  const newEvents = yield* PubSub.sliding<void>(1)
  const { write, writeAs } = yield* makeWriter(connection, makeNumbers(), growth.publish, () => {
    PubSub.publishUnsafe(newEvents, undefined)
  })
  const { read } = connection
  const generation = yield* read("open", (session) => session.all<readonly [number]>(sql.counter, [GENERATION])).pipe(
    Effect.mapBoth({
      onSuccess: ([row]) => row?.[0] ?? 0,
      onFailure: ({ cause }) => unusable(Redacted.value(url), cause),
    }),
  )

  const shared = sharedOperations({
    generation,
    read: (operation, queries) => read(operation, (session) => runQueries(session, queries())),
    write: (operation, owner, writes, options) =>
      at((now) => writeAs(operation, owner, (group) => runWrites(group, writes(group.network, now)), options)),
    storable,
  })

  const storage = Storage.of({
    ...shared,
    ...makeResources(connection, { lockVersion, release, removeNetwork }),
    ...makeListOperations(connection.unit, "FOR SHARE"),
    database: "postgres",
    generation,
    orm: (options) => openOrm(opened, options),
    cluster: {
      session: Effect.flatMap(
        Effect.promise(() => import("../cluster/session.ts")),
        ({ openSession }) => openSession(opened.pool),
      ),
      handOver: (owner, next) => writeAs("handOver", owner, (group) => handOver(group, next)),
    },
    claim: (network, lease) => write("claim", network, (group) => claim(group, lease, generation)),
    renew: (owner, ms) => writeAs("renew", owner, (group) => renew(group, ms)),
    mint: (owner, input) => at((now) => writeAs("mint", owner, (group) => mint(group, input, now), ONCE)),
    mintLate: (owner, input) => at((now) => writeAs("mintLate", owner, (group) => mintLate(group, input, now), ONCE)),
    settle: (owner, input) => at((now) => writeAs("settle", owner, (group) => settle(group, input, now))),
    newEvents: Stream.fromPubSub(newEvents),
    feedGrowth: growth.positions,
  })
  const size = read("size", (session) => session.say("SELECT pg_database_size(current_database())"))
  return yield* withMetrics(
    storage,
    Effect.map(size, ([row]) => Number(row![0])),
  )
})

export const layer = (url: string | Redacted.Redacted): Layer.Layer<Storage, OpenError> =>
  Layer.effect(Storage, make(typeof url === "string" ? Redacted.make(url) : url))
