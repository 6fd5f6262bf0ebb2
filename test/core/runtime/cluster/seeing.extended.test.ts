import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { lettersIn } from "../../../support/dead-letters.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { makeHarness } from "./harness.ts"

const postgres = postgresServer()

it.live("any server finds and reports the problems and states that only an owner knows", () =>
  Effect.gen(function* () {
    const { start, feed, mine, spreadOver } = yield* makeHarness(postgres.server, 2)
    const [owner, other] = [yield* start(), yield* start()]
    yield* spreadOver(owner, other)
    const network = owner.owned()[0]!
    const seen = new Set<string>()
    yield* (yield* other.resources.watchChanges).pipe(
      Stream.flattenIterable,
      Stream.runForEach(({ kind, id, what }) => Effect.sync(() => seen.add(`${kind} ${id} ${what}`))),
      Effect.forkScoped,
    )
    const sees = (change: string) => waitUntil(`it reports ${change}`, () => seen.has(change))

    yield* owner.resources.putMonitor({
      id: "m",
      network,
      selector: { name: "x" },
      predicate: "1 / args.value > 0",
      sinks: [],
    })
    yield* sees("monitor m PUT")
    const monitor = Effect.map(other.resources.monitorsById(["m", "unknown"]), ([one]) => one!)
    yield* waitFor(
      "it takes effect",
      Effect.andThen(
        Effect.sync(() => mine(1)),
        monitor,
      ),
      ({ effectiveFrom }) => effectiveFrom !== null,
    )
    feed.append([{ name: "x", value: 0n }])
    yield* sees("monitor m PROBLEM")
    const page = yield* waitFor(
      "it is found",
      other.resources.searchMonitors({ withProblems: true }),
      ({ items }) => items[0]?.node.error != null,
    )
    assert.strictEqual(page.totalCount, 1)
    assert.match(page.items[0]!.node.error!, /by zero/)

    seen.clear()
    yield* owner.resources.pauseNetwork(network)
    yield* sees(`network ${network} STATE`)
  }),
)

it.live("any server lists, replays and discards just the selected dead letters of all networks", () =>
  Effect.gen(function* () {
    const { start, feed, mine, networks, spreadOver } = yield* makeHarness(postgres.server, 2)
    const [one, other] = [yield* start(), yield* start()]
    yield* spreadOver(one, other)
    const letters = lettersIn(one.runtime)
    const counted = (counts: ReadonlyArray<number>) =>
      waitFor(
        "they are counted",
        letters.groups(),
        (groups) => groups.map(({ count }) => count).join() === counts.join(),
      )

    // On each network, three die of a pause and are replayable, and two of a predicate.
    for (const network of networks) {
      const selector = { name: "x" }
      yield* one.resources.putMonitor({
        id: `x-${network}`,
        network,
        selector,
        predicate: "1 / args.value > 0",
        sinks: ["receiver"],
      })
    }
    yield* waitFor(
      "they take effect",
      Effect.andThen(
        Effect.sync(() => feed.append([])),
        one.resources.monitors,
      ),
      (monitors) => monitors.every(({ effectiveFrom }) => effectiveFrom !== null),
    )
    // Both, so that neither has yet to learn of it.
    for (const { resources } of [one, other]) yield* resources.pauseSink("receiver")
    mine(3)
    feed.append([
      { name: "x", value: 0n },
      { name: "x", value: 0n },
    ])
    const [paused, failed] = yield* counted([6, 4])
    for (const { resources } of [one, other]) yield* resources.resumeSink("receiver")

    const remote = other.owned()[0]!
    assert.strictEqual(
      (yield* letters.list({ network: remote, group: failed!.id, first: 9, after: null })).totalCount,
      2,
    )
    assert.strictEqual((yield* letters.replayAll({ kind: "retracted" }, 9)).delivered, 0)
    assert.strictEqual(yield* letters.discardAll({ network: remote, group: failed!.id }, { first: 1 }), 1)
    assert.strictEqual(yield* letters.discardAll({ group: failed!.id }), 3)
    const first = yield* letters.replayAll({ group: paused!.id }, 4)
    const rest = yield* letters.replayAll({ group: paused!.id }, 4, first.endCursor)
    assert.deepStrictEqual([first.delivered, rest.delivered, rest.endCursor], [4, 2, null])
    yield* counted([])
  }),
)
