import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { layerPostgres } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { launchNode, temporaryFolder } from "../../../support/process.ts"
import { ScriptedFeed } from "../../../support/scripted-source.ts"
import { waitFor } from "../../../support/wait.ts"
import { declarations } from "./declarations.ts"
import { startRelease } from "./fixture.ts"
import { overlaps } from "./overlaps.ts"
import type { Release } from "./release.ts"

const postgres = postgresServer()

/** Starts a release that owns the network. `launch` starts another one in a process of its own. */
const deploy = Effect.fnUntraced(function* (release: Release) {
  const [url, cwd, feed] = [yield* postgres.database, yield* temporaryFolder, new ScriptedFeed()]
  const first = yield* startRelease(layerPostgres({ url }), feed, release)
  const launch = (other: Release) =>
    Effect.tap(
      launchNode([join(import.meta.dirname, "release.ts"), url, JSON.stringify(other)], { cwd, env: {} }),
      ({ waitUntil, output }) => waitUntil("it has started", () => output.stdout.includes("has started")),
    )
  return { ...first, feed, launch }
})

it.live("a rolling deploy that adds and renames monitors credits each deposit, and reverts it", () =>
  Effect.gen(function* () {
    const old = yield* deploy({ ledgers: { credit: ["usdc", "eth"], btc: ["btc"] } })
    yield* old.untilWatching
    yield* old.launch({ ledgers: { credit: ["usdc", "dai", "eth-2"], "btc-2": ["btc-2"] }, prune: true })
    yield* old.untilWatching
    yield* old.mine(...["usdc", "dai", "eth", "btc"].flatMap((name) => Array<string>(5).fill(name)))
    yield* old.expectBooked({ credit: 15, "btc-2": 5 })
    old.feed.fork(old.feed.blocks.length - 1, "other", [])
    yield* old.mine()
    yield* old.expectBooked({ credit: 0, "btc-2": 0 })
    assert.strictEqual(yield* old.actions.count({ state: "parked" }), 0)
  }),
)

it.live("a worker pays what a process without actions emits, also while it restarts, and after a rename", () =>
  Effect.gen(function* () {
    const web = yield* deploy({})
    const worker = yield* web.launch({ payers: ["pay"] })
    yield* web.withdraw(3)
    yield* web.expectBooked({ pay: 3 })
    yield* worker.kill
    yield* web.withdraw(3)
    const restarted = yield* web.launch({ payers: ["pay"] })
    yield* web.expectBooked({ pay: 6 })
    yield* restarted.kill
    yield* web.launch({ payers: ["payout"], formerly: { payout: ["pay"] } })
    yield* web.withdraw(1)
    yield* web.expectBooked({ pay: 6, payout: 1 })
    assert.isEmpty(yield* web.faults)
  }),
)

it.live("beside another action on the event, the worker's deliveries are parked until their action is named", () =>
  Effect.gen(function* () {
    const web = yield* deploy({ payers: ["mail"] })
    yield* web.launch({ payers: ["pay"] })
    yield* web.withdraw(3)
    const found = yield* web.faults
    assert.lengthOf(found, 1)
    assert.deepInclude(found[0], { cause: "action_parked", code: "action_maybe_duplicate", resource: "pay" })
    for (const verb of ["retry", "cancel"])
      assert.include(
        found[0]!.remedy,
        `\`blockwatcher actions ${verb} --action pay --state parked --code maybe_duplicate\``,
      )
    assert.deepInclude(yield* web.actions.retryAll({ states: ["parked"] }), { changed: 0, skipped: 3 })
    yield* web.expectBooked({ mail: 3 })
    yield* web.actions.retryAll({ states: ["parked"], action: "pay" })
    yield* web.expectBooked({ mail: 3, pay: 3 })
    assert.isEmpty(yield* web.faults)

    yield* web.withdraw(1)
    yield* web.sql("update blockwatcher_action_deliveries set code = 'crashed' where state = 'parked'")
    yield* web.withdraw(1)
    assert.sameMembers(
      (yield* web.faults).map(({ code }) => code),
      [undefined, "action_maybe_duplicate"],
    )
  }),
)

for (const isDeclared of [false, true]) {
  it.live(
    `a nightly job does not end the payouts of a sleeping worker, ${isDeclared ? "with" : "without"} services`,
    () =>
      Effect.gen(function* () {
        const named = (service: string, ...payers: Array<string>) => ({ payers, ...(isDeclared && { service }) })
        const web = yield* deploy(named("web"))
        yield* (yield* web.launch(named("worker", "pay", "mail"))).kill
        const nightly = yield* web.launch(named("nightly", "mail"))
        yield* web.withdraw(2)
        yield* web.untilCount("succeeded", 2)
        yield* nightly.kill
        yield* web.launch(named("worker", "pay", "mail"))
        if (!isDeclared) {
          const [fault, ...others] = yield* web.faults
          assert.isEmpty(others)
          assert.include(
            fault!.remedy,
            "`blockwatcher actions retry --action pay --state parked --code maybe_duplicate`",
          )
          yield* web.actions.retryAll({ action: "pay", states: ["parked"], code: "maybe_duplicate" })
        }
        yield* web.expectBooked({ mail: 2, pay: 2 })
        assert.isEmpty(yield* web.faults)
      }),
  )
}

it.live("a web process that declares nothing keeps the network, and its deposits reach a worker that restarts", () =>
  Effect.gen(function* () {
    const web = yield* deploy({})
    const worker = { ledgers: { credit: ["usdc"] }, confirmations: 1 }
    const first = yield* web.launch(worker)
    yield* web.untilWatching
    yield* Effect.andThen(web.mine("usdc"), web.mine())
    yield* web.untilCount("succeeded", 1)
    yield* first.kill
    yield* Effect.andThen(web.mine("usdc", "usdc"), web.mine("usdc"))
    yield* waitFor("two are confirmed", web.actions.count({ state: "waiting" }), (count) => count === 2)
    assert.isEmpty(yield* web.allFaults)
    yield* web.launch(worker)
    yield* web.expectBooked({ credit: 3 })
    web.feed.fork(web.feed.blocks.length - 2, "other", [], [])
    yield* web.mine()
    yield* web.expectBooked({ credit: 1 })
    assert.isEmpty(yield* web.allFaults)
  }),
)

const newStorage = Effect.map(postgres.database, (url) => layerPostgres({ url }))
overlaps(newStorage)
declarations(newStorage)
