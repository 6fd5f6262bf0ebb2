import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad } from "viem"
import { DAY, THIEF } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

it.live("a getter that an inspection adds to a monitor is no change, and its next change pages", () =>
  Effect.gen(function* () {
    const { chain, contracts, ...harness } = yield* startWatchHarness()
    const owned = yield* wait(() => contracts.deploy(control.OwnedWriter))
    const withAdmin = yield* wait(() => contracts.deploy(control.Delegator))
    // Both have slot 0 for their holder. So the later code answers `owner()` as before, and `admin()` too.
    const address = yield* wait(() => contracts.deploy(control.OwnedWriter))
    yield* harness.watch([address], { "code-changed": false, "proxy-upgraded": false })
    yield* wait(async () => {
      await contracts.send(address, "write(bytes32,bytes32)", pad("0x1"), pad(owned))
      await chain.client.setCode({ address, bytecode: (await chain.client.getCode({ address: withAdmin }))! })
    })
    // A replaced monitor reads again from its last sample. Before this block, it would see `admin()` really begin to answer.
    yield* harness.sampled
    yield* harness.refreshAfter(DAY)
    yield* harness.until("the getter is read", () =>
      Effect.map(harness.monitorsOf(address), (all) => JSON.stringify(all).includes("function admin()")),
    )
    yield* harness.sampled

    yield* wait(() => contracts.send(address, "write(bytes32,bytes32)", pad("0x0"), pad(THIEF)))
    yield* harness.told(/^critical: Owner of Ours changed.*0x90F7/)
    assert.deepStrictEqual(
      harness.pages().flatMap(({ text }) => (text.includes("0x90F7") ? [] : [text])),
      [],
    )
  }),
)
