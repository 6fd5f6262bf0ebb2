import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema } from "effect"
import { DeadLetters, Permanent } from "../../../../core/index.ts"
import { SinkPlugin } from "../../../../core/plugin/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { faultsIn } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { paymentSource } from "../../../support/payment-risks.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { waitFor } from "../../../support/wait.ts"
import { makeHarness } from "./harness.ts"

const postgres = postgresServer()

const refusesRetractions = SinkPlugin.make({
  name: "refuses-retractions",
  config: Schema.Struct({}),
  make: () =>
    Effect.succeed({
      timeoutMs: 5_000,
      deliver: ({ type }) => (type === "retracted" ? new Permanent({ reason: "no" }) : Effect.void),
    }),
})

it.live("a server that does not own the network returns the warnings of a replay, a rewind and a discard", () =>
  Effect.gen(function* () {
    const { start, feed, spreadOver } = yield* makeHarness(postgres.server, 1)
    const plugins = [paymentSource(feed), refusesRetractions]
    const owner = yield* start({ plugins })
    yield* spreadOver(owner)
    const { resources, runtime } = yield* start({ plugins })
    const letters = Context.get(runtime, DeadLetters)
    const network = "net-0"
    const untilLetter = (kind: "match" | "retracted") =>
      waitFor(
        "there is a dead letter",
        letters.list({ network, kind, first: 1, after: null }),
        ({ totalCount }) => totalCount > 0,
      ).pipe(Effect.map(({ items }) => items[0]!.node))

    const monitor = { id: "deposits", network, selector: { name: "Payment" }, sinks: ["ledger"] }
    yield* resources.putSink({ id: "ledger", module: refusesRetractions.name, config: {} })
    yield* resources.putMonitor({ ...monitor, predicate: "1 / (args.value - args.value) == 1" })
    const payAgain = Effect.sync(() => feed.append([{ name: "Payment", value: 1n }]))
    yield* waitFor(
      "the monitor has taken effect",
      Effect.andThen(payAgain, letters.networks({})),
      ({ length }) => length > 0,
    )
    assert.isTrue((yield* letters.replay((yield* untilLetter("match")).id, { sendUnjudged: true })).delivered)
    yield* Effect.andThen(payAgain, untilLetter("match"))
    yield* resources.putMonitor({ ...monitor, predicate: "args.value > 1" })
    const { warning } = yield* letters.replay((yield* untilLetter("match")).id)
    assert.include(warning ?? "", "does not match")

    yield* resources.putMonitor({ ...monitor, enabled: false })
    assert.include((yield* resources.rewindNetwork(network, endOf(0))).warning ?? "", "monitor deposits is disabled")

    const retraction = yield* untilLetter("retracted")
    assert.include(retraction.warning ?? "", "may keep")
    yield* letters.discard(retraction.id)
    yield* owner.logs(retraction.matchId)
    assert.deepStrictEqual(owner.owned(), [network])
  }),
)

it.live("a server that does not own the network enables a ledger's monitor again, and dismisses its fault", () =>
  Effect.gen(function* () {
    const { start, feed, spreadOver } = yield* makeHarness(postgres.server, 1)
    const plugins = [paymentSource(feed)]
    const owner = yield* start({ plugins })
    yield* spreadOver(owner)
    const { resources, runtime } = yield* start({ plugins })
    const payAndRead = Effect.suspend(() => {
      feed.append([{ name: "Payment", value: 1n }])
      return waitForCheckpoint(owner.runtime, "net-0", feed.blocks.length)
    })
    const skipped = Effect.map(faultsIn(runtime), (all) =>
      all.filter(({ code }) => code === "disabled_unread").map(({ text }) => text.split(" skipped")[0]),
    )
    const monitor = { id: "deposits", network: "net-0", selector: { name: "Payment" } }
    yield* resources.putMonitor(monitor)
    yield* Effect.andThen(payAndRead, payAndRead)

    yield* resources.putMonitor({ ...monitor, enabled: false })
    // Only the owner sees that this block is read again.
    yield* resources.rewindNetwork("net-0", endOf(1))
    yield* payAndRead
    yield* resources.putMonitor(monitor)
    yield* payAndRead
    assert.deepStrictEqual(yield* skipped, ["2 blocks from 2 to 3 were"])

    assert.isTrue(yield* resources.dismissSkippedBlocks("deposits", { from: 2, to: 3 }))
    assert.isEmpty(yield* skipped)
    assert.deepStrictEqual(owner.owned(), ["net-0"])
  }),
)
