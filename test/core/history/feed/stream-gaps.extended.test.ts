/* `Feed.stream` where the feed has lost items or was renumbered: it reads on if it has missed nothing, and else says how to. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Predicate, Stream } from "effect"
import { Client } from "pg"
import { onTestFinished, vi } from "vitest"
import { endOf, Feed, type FeedEvent, StalePosition, type StreamOptions, type TypedMonitor } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { feedSql } from "../../../../core/storage/operations/feed.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { toGraphQLError } from "../../../../server/graphql/errors.ts"
import { failureOf, startFront, take as takeChanges } from "../../../client/follow/support.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { FEED_ONLY, JOURNAL_DEPTH, NETWORK, type Scene, startScene } from "./stream-scene.ts"

type Transfer = { readonly args: { readonly value: bigint } }

const [QUIET, BUSY] = [1, 2]

const transfersOf = (token: number) =>
  ({
    network: NETWORK,
    address: addressOf(token),
    event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    sinks: [],
  }) as const

/** Mines a block for each value, and waits until the runtime has read them. */
const pay = (scene: Scene, token: number, ...values: ReadonlyArray<number>) =>
  Effect.suspend(() => {
    for (const value of values) scene.chain.mine(1, [transfer(token, 3, 4, value)])
    return scene.caughtUp
  })

/** Trims all items so far. */
const trimAll = (scene: Scene) =>
  Effect.sync(() => scene.chain.mine(JOURNAL_DEPTH + 1)).pipe(
    Effect.andThen(scene.caughtUp),
    Effect.andThen(scene.trim),
  )

const BEGINNING = { from: "beginning" } as const

const after = (position: string | undefined): StreamOptions => ({ from: "beginning", after: position })

const take = <A>(scene: Scene, count: number, monitor: TypedMonitor<A>, options: StreamOptions) =>
  scene.withFeed(Feed.stream(monitor, options).pipe(Stream.take(count), Stream.runCollect))

const short = ({ type, event }: FeedEvent<Transfer>): string => `${type === "match" ? "+" : "-"}${event.args.value}`

/** Checks the next items, and returns the position of the last one. */
const expectItems = Effect.fnUntraced(function* (
  scene: Scene,
  monitor: TypedMonitor<Transfer>,
  options: StreamOptions,
  expected: ReadonlyArray<string>,
) {
  const items = yield* take(scene, expected.length, monitor, options)
  assert.deepStrictEqual(items.map(short), expected)
  return items.at(-1)!.position
})

const expectStale = <A, E>(reading: Effect.Effect<A, E>) =>
  Effect.map(Effect.flip(reading), (error) => {
    assert(error instanceof StalePosition, String(error))
    assert.notInclude(error.message, "extensions")
    return error
  })

describe("after a trim, if only the feed has the monitor's matches", () => {
  const quiet = evmEvent({ ...transfersOf(QUIET), id: "quiet", predicate: FEED_ONLY })
  const busy = evmEvent({ ...transfersOf(BUSY), id: "busy", predicate: FEED_ONLY })

  it.live('"beginning" and a position before the gap fail, and the error has the way on', () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database: "SQLite", monitors: [busy] })
      yield* pay(scene, BUSY, 1, 2)
      const position = yield* expectItems(scene, busy, BEGINNING, ["+1"])
      yield* trimAll(scene)
      yield* pay(scene, BUSY, 3, 4)
      for (const options of [BEGINNING, after(position)]) {
        const error = yield* expectStale(take(scene, 1, busy, options))
        assert.include(error.message, "`after: error.oldest`")
        const next = yield* expectItems(scene, busy, after(error.oldest), ["+3"])
        yield* expectItems(scene, busy, after(next), ["+4"])
      }
    }),
  )

  it.live("the way on also leads past pruned retractions that lay behind kept matches", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database: "SQLite", monitors: [busy] })
      yield* pay(scene, BUSY, 1, 2, 3)
      scene.chain.mine(JOURNAL_DEPTH)
      const kept = Array.from({ length: 100 }, (_, index) => 100 + index)
      scene.chain.mine(
        1,
        kept.map((value) => transfer(BUSY, 3, 4, value)),
      )
      yield* scene.caughtUp
      yield* scene.resources().rewindNetwork(NETWORK, endOf(0))
      yield* pay(scene, BUSY, 999)
      yield* scene.trim
      const { oldest } = yield* expectStale(take(scene, 1, busy, BEGINNING))
      const upToLast = Feed.stream(busy, after(oldest)).pipe(Stream.takeUntil((item) => short(item) === "+999"))
      const items = (yield* scene.withFeed(Stream.runCollect(upToLast))).map(short)
      assert.includeMembers(
        items,
        kept.map((value) => `+${value}`),
      )
    }),
  )

  it.live("GraphQL accepts the positions of a stream, and its error still names its extensions", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database: "SQLite", monitors: [busy] })
      const { url, serve } = yield* startFront
      yield* serve(scene.runtime())
      yield* pay(scene, BUSY, 1, 2)
      const [first, second] = yield* take(scene, 2, busy, BEGINNING)
      const [change] = yield* takeChanges(1, { url, after: first!.position })
      assert.deepNestedInclude(change, { "match.id": second!.id })
      yield* trimAll(scene)
      assert.strictEqual((yield* failureOf({ url, after: first!.position })).code, "STALE_POSITION")
      const error = yield* expectStale(take(scene, 1, busy, after(first!.position)))
      assert.include(toGraphQLError(error).message, "extensions.oldest")
    }),
  )

  it.live("a quiet monitor that has missed nothing reads on, however old its position is", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database: "SQLite", monitors: [quiet, busy] })
      yield* pay(scene, BUSY, 1, 2, 3)
      yield* trimAll(scene)
      yield* pay(scene, QUIET, 10)
      const position = yield* expectItems(scene, quiet, BEGINNING, ["+10"])
      yield* pay(scene, BUSY, 4, 5, 6)
      yield* trimAll(scene)
      yield* scene.restart()
      yield* pay(scene, QUIET, 20)
      yield* expectItems(scene, quiet, after(position), ["+20"])
    }),
  )

  it.live("a stream fails if a retraction is trimmed before its match is looked up", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database: "SQLite", monitors: [busy] })
      yield* pay(scene, BUSY, 1, 2)
      const position = yield* expectItems(scene, busy, BEGINNING, ["+1", "+2"])
      scene.chain.reorg(2, { length: 3 })
      yield* scene.caughtUp
      // An open Stream holds back pruning, unless it has failed to renew its row.
      const expire = scene.storage().putOpenStreams([], Number.MAX_SAFE_INTEGER)
      const trimOnce = yield* Effect.cached(Effect.orDie(Effect.andThen(expire, trimAll(scene))))
      const feed = yield* scene.withFeed(Feed)
      const overtaken: typeof feed = {
        ...feed,
        retractedMatch: (item) => Effect.andThen(trimOnce, feed.retractedMatch(item)),
      }
      const reading = Stream.runHead(Feed.stream(busy, after(position)))
      const error = yield* expectStale(Effect.provideService(reading, Feed, overtaken))
      yield* pay(scene, BUSY, 3)
      yield* expectItems(scene, busy, after(error.oldest), ["+3"])
    }),
  )
})

describeEachDatabase("on %s", (database) => {
  const busy = evmEvent({ ...transfersOf(BUSY), id: "busy" })

  it.live("a restore fails a saved position with the resets, and the stream resumes without a gap", () =>
    Effect.gen(function* () {
      const pairs = evmEvent({ ...transfersOf(BUSY), id: "pairs", gate: { type: "threshold", count: 2, window: "1h" } })
      const scene = yield* startScene({ database, monitors: [busy, { ...pairs, sinks: [] }] })
      yield* pay(scene, BUSY, 1)
      const backup = yield* scene.backUp
      yield* pay(scene, BUSY, 2)
      const position = yield* expectItems(scene, busy, BEGINNING, ["+1", "+2"])
      const lostPair = yield* take(scene, 2, pairs, BEGINNING)
      scene.chain.reorg(1, { length: 2 })
      yield* scene.restore(backup)
      yield* pay(scene, BUSY, 3)

      const error = yield* expectStale(take(scene, 1, busy, after(position)))
      assert.match(error.message, /`error.resets`.*`after: error.resume`/)
      assert.deepNestedInclude(error, { "resets[0].network": NETWORK, "resets[0].after": endOf(1) })
      yield* expectItems(scene, busy, after(error.resume), ["+3"])
      yield* expectItems(scene, busy, BEGINNING, ["+1", "+3"])

      // The match of block 1 passed the gate only in block 2, so the reset must undo it too.
      assert.deepStrictEqual(
        lostPair.map(({ cursor }) => cursor.primary),
        [2, 2],
      )
      const { resume } = yield* expectStale(take(scene, 1, pairs, after(lostPair[1]!.position)))
      yield* expectItems(scene, pairs, after(resume), ["+1", "+3"])
    }),
  )

  it.live("the matches of a rewind's retractions are read in batches", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database, monitors: [busy] })
      const values = Array.from({ length: 300 }, (_, index) => index + 1)
      scene.chain.mine(
        1,
        values.map((value) => transfer(BUSY, 3, 4, value)),
      )
      yield* scene.caughtUp
      const matches = yield* take(scene, values.length, busy, BEGINNING)
      yield* scene.resources().rewindNetwork(NETWORK, endOf(0))
      const queries = vi.spyOn(Client.prototype, "query")
      onTestFinished(() => queries.mockRestore())
      const retractions = yield* take(scene, values.length, busy, after(matches.at(-1)!.position))
      assert.sameMembers(
        retractions.map((item) => `${item.id} ${short(item)}`),
        matches.map(({ id, event }) => `${id} -${event.args.value}`),
      )
      // SQLite runs in the process, so only PostgreSQL has round trips to count.
      if (database === "SQLite") return
      const isLookup = (query: unknown) =>
        Predicate.hasProperty(query, "text") && query.text === feedSql.retractedMatches.postgres
      const lookups = queries.mock.calls.filter(([query]) => isLookup(query))
      assert.isAbove(lookups.length, 0)
      assert.isAtMost(lookups.length, 10)
    }),
  )
})
