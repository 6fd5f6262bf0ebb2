import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite, Storage } from "../../../../core/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { items, short } from "./harness.ts"

it.live("a reader of a few monitors gets all their items in order, and reads few of the others", () =>
  Effect.gen(function* () {
    const stored = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
    let read = 0
    const feedPage: typeof stored.feedPage = (page) =>
      Effect.tap(stored.feedPage(page), ({ length }) => Effect.sync(() => (read += length)))
    const chain = new ScriptedFeed()
    const monitors = ["Sale", "Listing", "Bid"].map((name) => ({
      id: name,
      network: "shop",
      selector: { name },
      sinks: [],
    }))
    const runtime = yield* Layer.build(
      Blockwatcher.layer({
        storage: Layer.succeed(Storage, { ...stored, feedPage }),
        plugins: [scriptedSource(chain)],
        resources: { networks: [{ id: "shop", module: "scripted", config: {} }], monitors },
      }),
    )
    const block = (...counts: ReadonlyArray<number>) =>
      monitors.flatMap(({ id }, i) => Array.from({ length: counts[i]! }, () => ({ name: id, value: 1n })))
    // The wanted items are rare, then common, and then rare again. A reorg retracts the last of them.
    const rare = Array.from({ length: 10 }, () => block(1, 1, 100))
    chain.append(...rare, block(200, 200, 0), ...rare)
    yield* waitForCheckpoint(runtime, "shop", 21)
    chain.fork(19, "other", [], [], block(1, 0, 0))
    yield* waitForCheckpoint(runtime, "shop", 22)

    const first = (count: number, confinedTo?: ReadonlyArray<string>) =>
      Feed.use((feed) => feed.open({ kinds: items, after: "0", ...(confinedTo && { confinedTo }) })).pipe(
        Effect.flatMap((stream) => Stream.runCollect(Stream.take(stream, count))),
        Effect.provideContext(runtime),
      )
    const all = yield* first(2_440 + 204 + 1)
    const wanted = all.filter(
      (item) => ("match" in item ? item.match : (item as { monitor: string })).monitor !== "Bid",
    )
    read = 0
    assert.deepStrictEqual((yield* first(wanted.length, ["Sale", "Listing"])).map(short), wanted.map(short))
    assert.isBelow(read, 2 * wanted.length)
  }),
)
