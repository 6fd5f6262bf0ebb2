import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { runAdvice } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { openStorage } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { evm, makeService } from "./service.ts"

/** A service that has credited a payment of token 1 in block 2. */
const credited = Effect.gen(function* () {
  const node = yield* evm()
  const service = yield* makeService(node)
  const { selector } = service.withPayment
  const watch = (...tokens: ReadonlyArray<number>) =>
    service.release({ resources: service.on("net", 1, { selector: { ...selector, address: tokens.map(addressOf) } }) })
  const started = yield* watch(1, 9)
  service.pay()
  yield* service.hasRead("net")
  const mineAgain = () => {
    node.chain.reorg(1, { length: 1 })
    node.chain.mine(1, [transfer(1, 2, 3, 1)])
  }
  return { ...service, ...started, watch, mineAgain }
})

describe("a payment that a reorg mines again", () => {
  it.live("is a fault if its token was removed meanwhile, and the remedy credits it", () =>
    Effect.gen(function* () {
      const { watch, mineAgain, faults, ...service } = yield* credited
      const { runtime } = yield* watch(9)
      // A payment that is mined before the network has found the head at the edit is set aside instead.
      const stored = yield* openStorage(service.path)
      yield* waitFor("the head is known", stored.endedDefinitions("net"), (all) =>
        all.every(({ head }) => head !== null),
      )
      mineAgain()
      yield* waitForCheckpoint(runtime, "net", 3)
      yield* watch(9)
      const [fault] = yield* faults("edit_reorged")
      assert.include(fault?.text ?? "", "1 payment")
      const undone = yield* watch(1, 9)
      assert.deepStrictEqual((yield* faults("edit_reorged"))[0]?.text, fault!.text)
      yield* runAdvice(undone.runtime, fault!.text)
      yield* waitUntil("it is credited again", () => service.credited().length === 2)
      yield* waitFor("the fault ends", faults("edit_reorged"), ({ length }) => length === 0)
    }),
  )

  it.live("is credited after a harmless edit, and the backfill ends the fault", () =>
    Effect.gen(function* () {
      const { watch, mineAgain, faults, ...service } = yield* credited
      const { runtime } = yield* watch(1, 8, 9)
      mineAgain()
      yield* waitForCheckpoint(runtime, "net", 3)
      yield* runAdvice(runtime, (yield* faults("edit_reorged"))[0]!.text)
      yield* waitFor("the fault ends", faults("edit_reorged"), ({ length }) => length === 0)
      assert.strictEqual(service.credited().length - service.retractions.length, 1)
    }),
  )

  it.live("causes a warning if its monitor was deleted", () =>
    Effect.gen(function* () {
      const { runtime, resources, mineAgain, warnings } = yield* credited
      yield* resources.deleteMonitor("deposits")
      mineAgain()
      yield* waitForCheckpoint(runtime, "net", 3)
      assert.match(warnings.join("\n"), /monitor "deposits".*retracted 1 payment/)
    }),
  )

  it.live("is no fault without an edit", () =>
    Effect.gen(function* () {
      const { runtime, mineAgain, faults } = yield* credited
      mineAgain()
      yield* waitForCheckpoint(runtime, "net", 3)
      assert.isEmpty(yield* faults("edit_reorged"))
    }),
  )
})
