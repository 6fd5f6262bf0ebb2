import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { faultsIn, runAdvice } from "../../../support/advice.ts"
import { waitFor } from "../../../support/wait.ts"
import { addresses, DEPOSITS, makeListNetwork, monitor, timeOf, TRANSFERS } from "./list-network.ts"

const ofTokens = (id: string, ...tokens: ReadonlyArray<number>) =>
  monitor(id, { ...TRANSFERS, address: addresses(...tokens), args: { to: DEPOSITS } })

/** The accounts 1 and 2 were paid the tokens 7 and 8 in block 2. Only account 1 and token 7 were watched. */
const setUp = Effect.gen(function* () {
  const paid = [7, 8].flatMap((token) => [1, 2].map((account) => transfer(token, 9, account, 10 * token + account)))
  const chain = new SimulatedChain().mine(1).mine(1, paid).mine(2)
  const listNetwork = yield* makeListNetwork({ chain, monitors: [ofTokens("paid", 7)] })
  const running = yield* listNetwork.start()
  yield* listNetwork.receives("paid 71")
  yield* running.caughtUp
  const nextBlock = Effect.andThen(
    Effect.sync(() => chain.mine(1)),
    running.caughtUp,
  )
  const faults = Effect.map(faultsIn(running.runtime), (all) => all.filter(({ kind }) => kind === "monitor"))
  return { ...listNetwork, ...running, nextBlock, faults }
})

describe("a list's since that lies before an edit of the monitor", () => {
  it.live.each([true, false])("finds each payment once; the edit has taken effect: %s", (hasTakenEffect) =>
    Effect.gen(function* () {
      const { putMonitor, changeList, nextBlock, receives } = yield* setUp
      yield* putMonitor(ofTokens("paid", 7, 8))
      if (hasTakenEffect) yield* nextBlock
      yield* changeList("deposits", { add: addresses(2), since: timeOf(1) })
      yield* receives("paid 72", "paid 82")
      yield* changeList("deposits", { add: addresses(1, 2), since: timeOf(1) })
      yield* receives("paid 81")
    }),
  )

  it.live("names the backfill for a payment that is older than the monitor", () =>
    Effect.gen(function* () {
      const { runtime, putMonitor, changeList, recheckNetwork, nextBlock, receives, faults } = yield* setUp
      yield* putMonitor(ofTokens("second", 8))
      yield* nextBlock
      yield* changeList("deposits", { add: addresses(2), since: timeOf(1) })
      yield* receives("paid 72")
      // A recheck does not send it, and so must not end the fault.
      yield* recheckNetwork("net", { from: 0 })
      const fault = (yield* faults).find(({ code }) => code === "past_unsent")
      assert.strictEqual(fault?.resource, "second")
      const { code, output } = yield* runAdvice(runtime, fault!.remedy)
      assert.strictEqual(code, 0, output)
      yield* receives("second 81", "second 82")
      yield* waitFor("the fault ends", faults, (all) => all.every((one) => one.code !== "past_unsent"))
    }),
  )
})
