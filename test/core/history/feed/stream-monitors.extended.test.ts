/* `Feed.stream` when a program follows several monitors, or a later release of it adds one. */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import {
  DefinitionInvalid,
  Feed,
  type FeedEvent,
  InvalidPosition,
  MissingHistory,
  NotFound,
  StalePosition,
  type StreamOptions,
  type TypedMonitor,
} from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { FEED_ONLY, JOURNAL_DEPTH, LISTS, NETWORK, type Scene, startScene } from "./stream-scene.ts"

type Transfer = { readonly args: { readonly value: bigint } }
type Monitors = ReadonlyArray<TypedMonitor<Transfer>>

const TOKENS = { a: 1, b: 2, c: 3 }

const monitorOf = (id: keyof typeof TOKENS, network = NETWORK) =>
  evmEvent({
    id,
    network,
    address: addressOf(TOKENS[id]),
    event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    sinks: [],
  })

const [a, b, c] = [monitorOf("a"), monitorOf("b"), monitorOf("c")]

/** The same monitors, with matches that only the feed has. */
const listed = {
  b: { ...b, predicate: FEED_ONLY },
  c: { ...c, predicate: FEED_ONLY },
  editedB: { ...b, predicate: `${FEED_ONLY} && args.value > 0` },
}

const BEGINNING = { from: "beginning" } as const

const after = (position: string): StreamOptions => ({ from: "beginning", after: position })

/** Mines a block for each transfer, such as "a5" for 5 of token a, and waits until the runtime has read them. */
const pay = (scene: Scene, ...transfers: ReadonlyArray<`${keyof typeof TOKENS}${number}`>) =>
  Effect.suspend(() => {
    for (const one of transfers)
      scene.chain.mine(1, [transfer(TOKENS[one[0] as keyof typeof TOKENS], 8, 9, Number(one.slice(1)))])
    return scene.caughtUp
  })

const short = ({ type, monitor, event, late }: FeedEvent<Transfer>): string =>
  `${type === "match" ? "+" : "-"}${monitor}${event.args.value}${late ? " late" : ""}`

const take = (scene: Scene, count: number, monitors: Monitors, options: StreamOptions) =>
  scene.withFeed(Feed.stream(monitors, options).pipe(Stream.take(count), Stream.runCollect))

/** Checks the next items, and returns the position of the last one. */
const expectItems = Effect.fnUntraced(function* (
  scene: Scene,
  monitors: Monitors,
  options: StreamOptions,
  expected: ReadonlyArray<string>,
) {
  const items = yield* take(scene, expected.length, monitors, options)
  expect(items.map(short)).toEqual(expected)
  return items.at(-1)!.position
})

const failureOf = (scene: Scene, monitors: Monitors, options: StreamOptions) =>
  Effect.flip(take(scene, 1, monitors, options))

const untilBackfilled = (scene: Scene) =>
  waitFor("the backfill is done", scene.resources().backfills, ([backfill]) => backfill?.state === "DONE")

describeEachDatabase("on %s", (database) => {
  describe("several monitors", () => {
    it.live("come in the chain's order, stored and live, with one position", () =>
      Effect.gen(function* () {
        const scene = yield* startScene({ database, monitors: [a, b, c] })
        yield* pay(scene, "a1", "b2", "c3", "a4")
        yield* scene.restart()
        const position = yield* expectItems(scene, [a, b], BEGINNING, ["+a1", "+b2"])
        const reading = yield* Effect.forkChild(expectItems(scene, [b, a], after(position), ["+a4", "+b6", "-b6"]))
        yield* pay(scene, "c5", "b6")
        scene.chain.reorg(1)
        scene.chain.mine(1)
        yield* Fiber.join(reading)
      }),
    )

    it.live("refuse a position that lacks one of them, and accept one that has more", () =>
      Effect.gen(function* () {
        const scene = yield* startScene({ database, monitors: [a, b, c] })
        yield* pay(scene, "c1", "a2", "b3", "a4", "a5")
        const ofBoth = yield* expectItems(scene, [a, b], BEGINNING, ["+a2"])
        const error = yield* failureOf(scene, [a, b, c], after(ofBoth))
        assert(error instanceof InvalidPosition)
        expect(error.message).toMatch(/would skip the earlier items of "c".*drop the saved position/)
        yield* expectItems(scene, [a, b, c], BEGINNING, ["+c1", "+a2", "+b3"])

        // While b was left out, the position passed one of its items.
        const withoutB = yield* expectItems(scene, [a], after(ofBoth), ["+a4"])
        expect(yield* failureOf(scene, [a, b], after(withoutB))).toBeInstanceOf(InvalidPosition)
      }),
    )

    it.live("continue from a position in the format of 0.12.0", () =>
      Effect.gen(function* () {
        const scene = yield* startScene({ database, monitors: [a, b] })
        yield* pay(scene, "b1", "a2", "a3")
        const parts = [1, null, { "@@@a": 0, [NETWORK]: 2, "@": scene.storage().databaseId }]
        const saved = Buffer.from(JSON.stringify(parts)).toString("base64url")
        yield* expectItems(scene, [a], after(saved), ["+a3"])
        expect(yield* failureOf(scene, [a, b], after(saved))).toBeInstanceOf(InvalidPosition)
      }),
    )

    it.live("are stale only if an item of one of them was trimmed", () =>
      Effect.gen(function* () {
        const scene = yield* startScene({ database, monitors: [a, listed.b, listed.c] })
        yield* pay(scene, "c1")
        scene.chain.mine(JOURNAL_DEPTH + 1)
        yield* Effect.andThen(scene.caughtUp, scene.trim)
        yield* pay(scene, "a2")
        yield* expectItems(scene, [a, listed.b], BEGINNING, ["+a2"])
        expect(yield* failureOf(scene, [a, listed.c], BEGINNING)).toBeInstanceOf(StalePosition)
      }),
    )
  })

  it.live("a monitor that was added, disabled and edited has no holes, if the node can stand in for the feed", () =>
    Effect.gen(function* () {
      const scene = yield* startScene({ database, monitors: [a] })
      yield* pay(scene, "b1", "a2")
      yield* scene.resources().putMonitor(b)
      yield* pay(scene, "b3")
      yield* scene.resources().putMonitor({ ...b, enabled: false })
      yield* pay(scene, "b4")
      yield* scene.resources().putMonitor({ ...b, predicate: "args.value > 0" })
      yield* pay(scene, "b5")
      yield* expectItems(scene, [a, b], BEGINNING, ["+b1", "+a2", "+b3", "+b4", "+b5"])
    }),
  )

  describe("a monitor of the feed alone that was added after the network's start", () => {
    /** Blocks 1 to 3 are read before b is added. */
    const startWithAdded = Effect.fnUntraced(function* (start: number | "latest" = 1) {
      const scene = yield* startScene({ database, monitors: [a], start })
      yield* pay(scene, "b1", "a2", "b3")
      yield* scene.resources().putMonitor(listed.b)
      return scene
    })

    it.live("fails a Stream from the beginning until it is backfilled", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        const error = yield* failureOf(scene, [a, listed.b], BEGINNING)
        assert(error instanceof MissingHistory)
        expect(error).toMatchObject({ monitor: "b", from: 1, to: 3 })
        expect(error.message).toContain('backfillMonitor("b", { from: 1 })')
        expect(error.message).toContain('after: "0"')

        yield* pay(scene, "b4")
        yield* scene.restart()
        expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject({ monitor: "b", from: 1, to: 3 })
        yield* expectItems(scene, [a], BEGINNING, ["+a2"])
        const accepted = yield* expectItems(scene, [a, listed.b], after("0"), ["+a2"])
        yield* expectItems(scene, [a, listed.b], after(accepted), ["+b4"])

        const all = ["+a2", "+b4", "+b1 late", "+b3 late"]
        yield* scene.resources().backfillMonitor(error.monitor, { from: error.from })
        yield* expectItems(scene, [a, listed.b], BEGINNING, all)
        yield* untilBackfilled(scene)
        // A later backfill does not make it forget the first one.
        yield* scene.resources().backfillMonitor("b", { from: 4 })
        yield* pay(scene, "b5")
        yield* expectItems(scene, [a, listed.b], BEGINNING, [...all, "+b5"])
      }),
    )

    it.live("is backfilled without waiting for a new block, and a late match is retracted as late", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* scene.resources().backfillMonitor("b", { from: 1 })
        const position = yield* expectItems(scene, [listed.b], BEGINNING, ["+b1 late", "+b3 late"])
        scene.chain.reorg(1)
        scene.chain.mine(1)
        yield* expectItems(scene, [listed.b], after(position), ["-b3 late"])
      }),
    )

    it.live("lacks what its backfills have left out", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* pay(scene, "a4")
        const parts = [
          [{ from: 3 }, { from: 1, to: 2 }],
          [
            { from: 0, to: 1 },
            { from: 2, to: 2 },
          ],
        ] as const
        for (const [backfilled, missing] of parts) {
          yield* scene.resources().backfillMonitor("b", backfilled)
          expect(yield* failureOf(scene, [listed.b], BEGINNING)).toBeInstanceOf(MissingHistory)
          yield* untilBackfilled(scene)
          expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject(missing)
        }
        yield* scene.resources().backfillMonitor("b", { from: 2, to: 2 })
        yield* expectItems(scene, [listed.b], BEGINNING, ["+b3 late", "+b1 late"])
      }),
    )

    it.live("is not taken for an edited one after a backfill of its last missed blocks, a put and a reorg", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* pay(scene, "a4")
        yield* scene.resources().backfillMonitor("b", { from: 2 })
        yield* untilBackfilled(scene)
        yield* scene.resources().putMonitor({ ...listed.b, labels: { team: "ledger" } })
        scene.chain.reorg(2)
        yield* pay(scene, "a5")
        expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject({ monitor: "b", from: 1, to: 1 })
      }),
    )

    it.live("lacks all blocks before an edit, also those that were backfilled for the earlier definition", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* scene.resources().backfillMonitor("b", { from: 1 })
        yield* untilBackfilled(scene)
        yield* pay(scene, "a4")
        yield* scene.resources().putMonitor(listed.editedB)
        yield* pay(scene, "a5")
        expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject({ monitor: "b", from: 1, to: 4 })
        yield* scene.resources().backfillMonitor("b", { from: 3 })
        yield* untilBackfilled(scene)
        expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject({ monitor: "b", from: 1, to: 4 })
      }),
    )

    it.live("fails the Stream and its positions if the backfill is cancelled", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* scene.resources().pauseNetwork(NETWORK)
        yield* scene.resources().backfillMonitor("b", { from: 1 })
        let position = ""
        const cancelling = Feed.stream([a, listed.b], BEGINNING).pipe(
          Stream.runForEach((item) => {
            position = item.position
            return scene.resources().cancelBackfill("b")
          }),
        )
        expect(yield* Effect.flip(scene.withFeed(cancelling))).toBeInstanceOf(MissingHistory)
        expect(yield* failureOf(scene, [a, listed.b], after(position))).toBeInstanceOf(MissingHistory)

        yield* scene.resources().resumeNetwork(NETWORK)
        yield* scene.resources().backfillMonitor("b", { from: 1 })
        yield* expectItems(scene, [a, listed.b], after(position), ["+b1 late", "+b3 late"])
      }),
    )

    it.live("is complete once a reorg has replaced the blocks that it missed", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* pay(scene, "a4")
        scene.chain.reorg(4)
        yield* pay(scene, "b5")
        yield* expectItems(scene, [listed.b], BEGINNING, ["+b5"])
      }),
    )

    it.live("is not refused if the network started at the head", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded("latest")
        yield* pay(scene, "b4")
        yield* expectItems(scene, [listed.b], BEGINNING, ["+b4"])
      }),
    )

    it.live("is not refused if 0.12.0 has stored it, but one that is added after the upgrade is", () =>
      Effect.gen(function* () {
        const scene = yield* startWithAdded()
        yield* pay(scene, "b4")
        yield* scene.upgrade
        yield* expectItems(scene, [listed.b], BEGINNING, ["+b4"])
        yield* scene.resources().putMonitor(listed.c)
        expect(yield* failureOf(scene, [listed.c], BEGINNING)).toMatchObject({ monitor: "c", from: 1, to: 4 })
      }),
    )

    it.live("continues from a saved position if it was only edited, or disabled for a while", () =>
      Effect.gen(function* () {
        const scene = yield* startScene({ database, monitors: [a, listed.b] })
        yield* pay(scene, "b1")
        const position = yield* expectItems(scene, [listed.b], BEGINNING, ["+b1"])
        yield* scene.resources().putMonitor({ ...listed.b, enabled: false })
        yield* pay(scene, "b2")
        yield* scene.resources().putMonitor(listed.editedB)
        yield* pay(scene, "b3")
        yield* expectItems(scene, [listed.b], after(position), ["+b3"])
        expect(yield* failureOf(scene, [listed.b], BEGINNING)).toMatchObject({ monitor: "b", from: 1, to: 2 })
      }),
    )
  })
})

describe("the test kit, with promises", () => {
  const networkOf = (id: string) => ({
    id,
    module: "evm-rpc",
    config: { chain_id: id.length, urls: ["env:RPC_URL"], start: 1, confirmations: 0 },
  })
  const elsewhere = monitorOf("c", "elsewhere")
  const start = (...monitors: Monitors) => {
    const networks = [...new Set(monitors.map(({ network }) => network))].map(networkOf)
    return startTest({ plugins: [evmRpc], resources: { networks, lists: LISTS, monitors } })
  }

  it("follows monitors of two networks, and fails when one is deleted", async () => {
    await using app = await start(a, elsewhere)
    await app.chain.emit(a, { args: { value: 1n } })
    await app.chain.emit(elsewhere, { args: { value: 2n } })
    const items = app.feed.stream([a, elsewhere], BEGINNING)
    const read = [(await items.next()).value, (await items.next()).value]
    expect(read.map(short).toSorted()).toEqual(["+a1", "+c2"])
    await app.resources.deleteMonitor(elsewhere.id)
    await expect(items.next()).rejects.toThrow(/monitor "c" does not exist/)
    await expect(app.feed.stream([a, b], BEGINNING).next()).rejects.toThrow(NotFound)
  })

  it("refuses an added monitor of the feed alone, as production does", async () => {
    await using app = await start(a)
    await app.chain.emit(a, { args: { value: 1n } })
    const added = { ...a, id: "added", predicate: FEED_ONLY }
    await app.resources.putMonitor(added)
    await expect(app.feed.stream(added, BEGINNING).next()).rejects.toThrow(MissingHistory)
    await app.resources.backfillMonitor("added", { from: 1 })
    await app.chain.mine(1)
    expect(short((await app.feed.stream(added, BEGINNING).next()).value)).toBe("+added1 late")
  })

  it("refuses an empty list, an id in the list, and two monitors with one id", async () => {
    await using app = await start(a)
    const cases: ReadonlyArray<[monitors: unknown, message: RegExp]> = [
      [[], /at least one/],
      [[a, "b"], /must be a typed monitor/],
      [[a, { ...b, id: "a" }], /"a" twice/],
    ]
    for (const [monitors, message] of cases) {
      const reading = app.feed.stream(monitors as Monitors, BEGINNING).next()
      await expect(reading).rejects.toThrow(DefinitionInvalid)
      await expect(reading).rejects.toThrow(message)
    }
  })
})
