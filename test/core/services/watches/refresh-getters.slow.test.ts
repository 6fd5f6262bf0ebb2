import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad } from "viem"
import control from "../../../support/contracts/Control.json" with { type: "json" }
import { DAY, startRefreshWorld, THIEF, wait } from "./refresh-world.ts"

it.live("a getter that an inspection adds to a monitor is no change, and its next change pages", () =>
  Effect.gen(function* () {
    const { chain, contracts, ...world } = yield* startRefreshWorld()
    const owned = yield* wait(() => contracts.deploy(control.OwnedWriter))
    const withAdmin = yield* wait(() => contracts.deploy(control.Delegator))
    // Both have slot 0 for their holder. So the later code answers `owner()` as before, and `admin()` too.
    const address = yield* wait(() => contracts.deploy(control.OwnedWriter))
    yield* world.watch([address], { "code-changed": false, "proxy-upgraded": false })
    yield* wait(async () => {
      await contracts.send(address, "write(bytes32,bytes32)", pad("0x1"), pad(owned))
      await chain.client.setCode({ address, bytecode: (await chain.client.getCode({ address: withAdmin }))! })
    })
    yield* world.refreshAfter(DAY)
    yield* world.until("the getter is read", () =>
      Effect.map(world.monitorsOf(address), (all) => JSON.stringify(all).includes("function admin()")),
    )
    yield* world.sampled

    yield* wait(() => contracts.send(address, "write(bytes32,bytes32)", pad("0x0"), pad(THIEF)))
    yield* world.told(/^critical: Owner of Ours changed.*0x90F7/)
    assert.deepStrictEqual(
      world.pages().flatMap(({ text }) => (text.includes("0x90F7") ? [] : [text])),
      [],
    )
  }),
)
