import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { type SolanaNode, solanaNode } from "../../../support/solana-node.ts"
import { live } from "../evm-rpc/live.ts"

const claimsSlot1000: SolanaNode["alter"] = ({ method }, result) => (method === "getSlot" ? 1000 : result)

/** Makes a source, and returns how to ask it for the newest finalized slot. */
const finalizedSlotOf = Effect.fnUntraced(function* (...nodes: ReadonlyArray<SolanaNode>) {
  const config = { ...nodes[0]!.config, urls: nodes.map(({ url }) => url), start: 1 }
  const source = yield* solanaRpc.make(yield* Schema.decodeUnknownEffect(solanaRpc.config)(config))
  return Effect.map(source.head!, ({ confirmed }) => confirmed)
})

for (const [index, which] of ["the preferred node", "another node"].entries())
  live(
    `a slot that ${which} claims without having its block is not the head`,
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const slot = ledger.mine()
      const nodes = [yield* solanaNode(ledger), yield* solanaNode(ledger)]
      nodes[index]!.alter = claimsSlot1000
      const finalized = yield* finalizedSlotOf(...nodes)
      assert.strictEqual(yield* finalized, slot)
    }),
  )

live(
  "the head comes back from a false slot, but does not follow a node that lags a little",
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const [earlier, slot] = [ledger.mine(), ledger.mine()]
    const node = yield* solanaNode(ledger)
    const finalized = yield* finalizedSlotOf(node)
    node.alter = claimsSlot1000
    yield* finalized
    node.alter = (_, result) => result
    assert.strictEqual(yield* finalized, slot)
    node.last = earlier
    assert.strictEqual(yield* finalized, slot)
  }),
)
