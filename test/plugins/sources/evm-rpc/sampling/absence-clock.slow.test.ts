import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../../core/model/cursor.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { countingChain, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const absence = { type: "absence", window: "240s" }
const never = { predicate: "reads.x < 0", gate: absence }
const vaults = { list: "vaults" }

/** Each has its first sample at block 20. `edited` exists from the start, with another predicate and no gate. */
const monitors = [
  monitorOf("blocks", stateOf({ every: 10 }), never),
  monitorOf("edited", stateOf({ every: 10 }), never),
  monitorOf("keys", stateOf({ every: 10, each: vaults }), { ...never, gate: { ...absence, by: "key", keys: vaults } }),
]

/** Saves the monitors at block 11, and lets the chain grow to each of `heads`. */
const fired = Effect.fnUntraced(function* (heads: ReadonlyArray<number>, isPaused = false) {
  const chain = countingChain().mine(11)
  const receiver = new Receiver()
  const before = monitorOf("edited", stateOf({ every: 10 }), { predicate: "reads.x < -1" })
  const { reached, resources, monitor } = yield* watch(receiver, { url: (yield* simulatedNode(chain)).url }, [before])
  yield* reached(11)
  if (isPaused) yield* resources.pauseNetwork("net")
  yield* resources.putList({ id: "vaults", values: [addressOf(1)] })
  for (const one of monitors) yield* resources.putMonitor(one)
  for (const head of heads) {
    chain.mine(head - chain.head.number)
    if (isPaused) yield* resources.resumeNetwork("net")
    yield* reached(head)
  }
  yield* waitUntil("all have fired", () => receiver.held.size === monitors.length)
  for (const { id } of monitors) {
    assert.strictEqual(receiver.of(id)[0].block.number, 40, id)
    assert.deepStrictEqual((yield* monitor(id)).effectiveFrom, endOf(19), id)
  }
  return Object.fromEntries(receiver.held)
}, Effect.scoped)

describe("the first clock of an absence of samples", () => {
  it.live("gives the same match whether the chain is read live, late, in a range or after a pause", () =>
    Effect.gen(function* () {
      const live = yield* fired(Array.from({ length: 30 }, (_, i) => 12 + i))
      assert.deepStrictEqual(yield* fired([41]), live)
      assert.deepStrictEqual(yield* fired([15, 25, 41]), live)
      assert.deepStrictEqual(yield* fired([150]), live)
      assert.deepStrictEqual(yield* fired([41], true), live)
    }),
  )
})
