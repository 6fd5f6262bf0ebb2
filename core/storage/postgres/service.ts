import { Clock, Effect, Exit, Layer, PubSub, Redacted, Result, type Scope, Stream } from "effect"
import type { Held } from "../error.ts"
import { withMetrics } from "../metrics.ts"
import type { OpenError } from "../open-error.ts"
import { execute } from "../orm.ts"
import { makeResources } from "../resources.ts"
import { sharedOperations } from "../shared-operations.ts"
import { type Lease, type Owner, Storage } from "../storage.ts"
import { type Connection, connection as makeConnection } from "./connection.ts"
import type { QueryFailed } from "./error.ts"
import { makeFailover } from "./failover.ts"
import { makeFeedNotifications } from "./feed-notifications.ts"
import type { Group } from "./group.ts"
import { storable } from "./native.ts"
import { open } from "./open.ts"
import { openOrm } from "./orm.ts"
import { makeNumbers } from "./queries/numbers.ts"
import { rowChanges } from "./queries/remove.ts"
import { runReads, runWrites } from "./queries/runner.ts"
import { settle } from "./queries/settle.ts"
import { sql } from "./queries/sql.ts"
import { unusable } from "./unusable.ts"
import { makeWriter } from "./writer.ts"

const at = <A, E>(f: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, f)

/** The database's time in ms, read after the row is locked. Processes on all machines share this clock. */
const clockOf = ({ session }: Group): Effect.Effect<number, QueryFailed> =>
  Effect.map(session.all<readonly [number]>(sql.clock, []), ([row]) => row![0])

/** Takes a network over, if its lease allows it. */
const claim = Effect.fnUntraced(function* (
  group: Group,
  lease: Lease,
  generation: number,
): Effect.fn.Return<Exit.Exit<Owner, Held>, QueryFailed> {
  const { session, network } = group
  const exists = !network.deleted || (yield* session.all(sql.exists, [network.id])).length > 0
  const claimed = network.claim(lease, yield* clockOf(group), exists, generation)
  if (Result.isFailure(claimed)) return Exit.fail(claimed.failure)
  yield* group.forgetNumbers
  return Exit.succeed(claimed.success)
})

const handOver = (group: Group, next: Pick<Lease, "holder" | "ms">): Effect.Effect<void, QueryFailed> =>
  Effect.map(clockOf(group), (clock) => group.network.handOver(next, clock))

const renew = (group: Group, ms: number): Effect.Effect<void, QueryFailed> =>
  Effect.map(clockOf(group), (clock) => group.network.renew(ms, clock))

const make = Effect.fnUntraced(function* (
  url: Redacted.Redacted,
): Effect.fn.Return<Storage["Service"], OpenError, Scope.Scope> {
  const failover = yield* makeFailover
  const { stamps, identity, admit } = failover
  const opened = yield* open(url, admit)
  const connection = makeConnection(opened)
  const growth = yield* makeFeedNotifications(opened)
  const newEvents = yield* PubSub.sliding<void>(1)
  const { write, writeAs } = yield* makeWriter(connection, makeNumbers(), stamps, growth.publish, () => {
    PubSub.publishUnsafe(newEvents, undefined)
  })
  const { read } = connection
  yield* Effect.mapError(
    read("open", () => Effect.void),
    ({ cause }) => unusable(Redacted.value(url), cause),
  )
  yield* failover.watch(connection, opened.pool)
  const generation = () => identity().generation

  const stampOfChange = stamps.series()
  const stampOfCall = stamps.series()
  const stampedUnit: Connection["unit"] = (operation, work) =>
    connection
      .unit(operation, async (em) => {
        const result = await work(em)
        const stamp = stampOfChange()
        await execute(em, stamp.statement)
        return { result, stamp }
      })
      .pipe(Effect.map(({ result, stamp }) => (stamp.committed(), result)))

  const shared = sharedOperations({
    generation,
    read: (operation, queries) => read(operation, (session) => runReads(session, queries())),
    write: (operation, owner, writes, options) =>
      at((now) => writeAs(operation, owner, (group) => runWrites(group, writes(group.network, now)), options)),
    storable,
  })

  const storage = Storage.of({
    ...shared,
    ...makeResources({ snapshot: connection.snapshot, unit: stampedUnit }, rowChanges),
    database: "postgres",
    ...identity(),
    failover: {
      get generations() {
        return identity()
      },
      ended: failover.ended,
      isSuspected: failover.isSuspected,
      stamp: read("stamp", (session) => {
        const { statement, committed } = stampOfCall()
        return Effect.map(session.say(statement), committed)
      }),
    },
    orm: (options) => openOrm(opened, options, admit),
    cluster: {
      session: Effect.flatMap(
        Effect.promise(() => import("../cluster/session.ts")),
        ({ openSession }) => openSession(opened.pool),
      ),
      handOver: (owner, next) => writeAs("handOver", owner, (group) => handOver(group, next)),
    },
    claim: (network, lease) => write("claim", network, (group) => claim(group, lease, generation())),
    renew: (owner, ms) => writeAs("renew", owner, (group) => renew(group, ms)),
    invalidate: (owner, what) =>
      Effect.map(shared.invalidate(owner, what), () => stamps.readFrom(owner.network, owner.epoch, what.from)),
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
