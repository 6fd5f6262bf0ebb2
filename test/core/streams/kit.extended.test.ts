/* `Feed.batches` with promises, and on the chains of the test kit. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Blockwatcher, DefinitionInvalid, Feed, type FeedBatch, InvalidPosition, NotFound, Storage } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest, TestKit } from "blockwatcher/testing"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { openStorage } from "../../support/runtime.ts"
import { wait } from "../../support/wait.ts"
import { ALICE, BOB, network, programWith, TRANSFERS } from "../testing/support.ts"
import { type Monitor, Table, transfersOf } from "./service.ts"

const toAlice = evmEvent({ ...TRANSFERS, id: "deposits", args: { to: ALICE }, sinks: [] })

/** A block of the real chain, as a program names it. */
const DEPLOYED = 19_000_000

const paying = (value: bigint, to = ALICE) => ({ args: { to, value } })

/** Applies batches until the table is live with these values. It leaves the Stream open. */
const readUntil = async (
  batches: AsyncIterator<FeedBatch<ReadonlyArray<Monitor>>>,
  table: Table,
  ...values: ReadonlyArray<number>
) => {
  do expect(table.apply((await batches.next()).value)).toBe(true)
  while (!table.isLive || `${table.values.toSorted((a, b) => a - b)}` !== `${values}`)
}

describe("with promises", () => {
  it.live("a loop gets history and then new blocks, and breaking out of it closes the Stream", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, [transfer(1, 8, 9, 5)]).mine(2)
      const { url } = yield* simulatedNode(chain)
      const storage = yield* openStorage(":memory:")
      const openStreams = () => Effect.runPromise(storage.openStreams(Date.now()))
      const monitors = [transfersOf("tokens", [1])]
      yield* wait(async () => {
        await using runtime = await Blockwatcher.start({
          storage: Layer.succeed(Storage, storage),
          plugins: [evmRpc],
          resources: { networks: [network({ urls: [url], poll_interval_ms: 20 })], monitors },
        })
        const table = new Table()
        const batches = runtime.feed.batches(monitors, { from: 1 })
        expect(await openStreams()).toHaveLength(0)
        for await (const batch of batches) {
          table.apply(batch)
          expect(await openStreams()).toHaveLength(1)
          if (table.values.length === 2) break
          if (batch.live && chain.head.number === 3) chain.mine(1, [transfer(1, 8, 9, 6)])
        }
        expect(table.values).toEqual([5, 6])
        expect(await openStreams()).toHaveLength(0)
        expect(await batches.next()).toMatchObject({ done: true })
      })
    }),
  )

  it("a read throws the errors of the Stream as they are", async () => {
    const gated = evmEvent({
      ...TRANSFERS,
      id: "gated",
      gate: { type: "threshold", count: 2, window: "1h" },
      sinks: [],
    })
    await using app = await startTest(programWith({ monitors: [toAlice, gated] }))
    await expect(app.feed.batches(gated, { from: 1 }).next()).rejects.toThrow(DefinitionInvalid)
    await expect(app.feed.batches({ ...toAlice, id: "unknown" }, { from: 1 }).next()).rejects.toThrow(NotFound)

    const batches = app.feed.batches([toAlice], { from: 1 })
    await readUntil(batches, new Table())
    const waiting = batches.next().catch((error: unknown) => error)
    await app.resources.deleteMonitor(toAlice.id)
    expect(await waiting).toBeInstanceOf(NotFound)
  })

  it("a loop ends without an error when its signal is aborted or the runtime stops", async () => {
    await using app = await startTest(programWith({ monitors: [toAlice] }))
    const aborting = new AbortController()
    const loops = [app.with({ signal: aborting.signal }), app].map(({ feed }) => feed.batches([toAlice], { from: 1 }))
    await Promise.all(loops.map((batches) => readUntil(batches, new Table())))
    const [untilAbort, untilStop] = loops.map((batches) => batches.next())
    aborting.abort()
    expect(await untilAbort).toMatchObject({ done: true })
    await app.stop()
    expect(await untilStop).toMatchObject({ done: true })
  })
})

describe("in the test kit", () => {
  it("a table from a block of the real chain has the test's events, through a reorg", async () => {
    await using app = await startTest(programWith({ networks: [network({ start: DEPLOYED })], monitors: [toAlice] }))
    await app.chain.emit(toAlice, paying(1n))
    const table = new Table()
    const batches = app.feed.batches([toAlice], { from: DEPLOYED })
    await readUntil(batches, table, 1)
    await app.chain.emit(toAlice, paying(2n))
    await readUntil(batches, table, 1, 2)
    const dropped = await app.chain.reorganise(1)
    await readUntil(batches, table, 1)
    await app.chain.include(dropped)
    await readUntil(batches, table, 1, 2)
  })

  it("an edit rebuilds the table from the test's chain, and a reorg undoes what that has read", async () => {
    const toBob = evmEvent({ ...TRANSFERS, id: "to-bob", args: { to: BOB }, sinks: [] })
    const toAll = evmEvent({ ...TRANSFERS, id: toAlice.id, sinks: [] })
    await using app = await startTest(programWith({ monitors: [toAlice, toBob] }))
    await app.chain.emit(toAlice, paying(1n))
    await app.chain.emit(toBob, paying(2n, BOB))
    await app.chain.emit(toBob, paying(3n, BOB))
    const table = new Table()
    const before = app.feed.batches([toAlice], { from: DEPLOYED })
    await readUntil(before, table, 1)
    await before.return!()

    await app.resources.putMonitor(toAll)
    const options = { from: DEPLOYED, after: table.position }
    await expect(app.feed.batches([toAll], options).next()).rejects.toThrow(InvalidPosition)
    const batches = app.feed.batches([toAll], { ...options, ifChanged: "rebuild" })
    await readUntil(batches, table, 1, 2, 3)
    await app.chain.reorganise(1)
    await app.chain.emit(toAll, paying(4n))
    await readUntil(batches, table, 1, 2, 4)
  })

  const onBase = evmEvent({ ...TRANSFERS, id: "on-base", network: "base", sinks: [] })
  const networks = [network(), network({ chain_id: 8453 }, "base")]

  it.effect("a test with Effect builds a table of two networks", () =>
    Effect.gen(function* () {
      const { chain } = yield* TestKit
      yield* chain.emit(toAlice, paying(1n))
      yield* chain.emit(onBase, paying(2n))
      const table = new Table()
      yield* Feed.batches([toAlice, onBase], { from: { eth: DEPLOYED, base: DEPLOYED } }).pipe(
        Stream.takeUntil(({ live }) => live),
        Stream.runForEach((batch) => Effect.sync(() => table.apply(batch))),
      )
      expect(table.values.toSorted((a, b) => a - b)).toEqual([1, 2])
    }).pipe(Effect.provide(TestKit.layer(programWith({ networks, monitors: [toAlice, onBase] })))),
  )
})
