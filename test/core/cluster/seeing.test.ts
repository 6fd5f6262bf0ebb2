import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { postgresServer } from "../../support/postgres-server.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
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
