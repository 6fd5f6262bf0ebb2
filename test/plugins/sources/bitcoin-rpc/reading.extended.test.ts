import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { endOf } from "../../../../core/plugin/index.ts"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { extended, type Reply, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { memoryAnswers } from "../../../support/memory-answers.ts"
import { waitUntil } from "../../../support/wait.ts"
import { live } from "../evm-rpc/live.ts"
import { paying, watch } from "./support.ts"

const CHAIN = extended(undefined, paying(1), paying(2), paying(3))
const FORGED = extended(CHAIN.slice(0, 2), paying(999))[2]!.hex

/** What a node answers for block 2, and what the network says then. */
const FAULTS: ReadonlyArray<{ readonly what: string; readonly reply: Reply; readonly reason: RegExp }> = [
  { what: "lacks", reply: rpcError(-5, "Block not found"), reason: /it lacks block 2/ },
  { what: "fails to read", reply: rpcError(-32_603, "Out of memory"), reason: /Out of memory(?!.*it lacks)/ },
  { what: "forges", reply: { result: CHAIN[2]!.hex.slice(0, 160) + FORGED.slice(160) }, reason: /Merkle root/ },
]

it.live.each(FAULTS)("the network waits before a block that its node $what, and says why", ({ reply, reason }) =>
  Effect.gen(function* () {
    const node = yield* startBitcoinNode(CHAIN)
    node.state.fault = (method, [hash], honest) => (method === "getblock" && hash === CHAIN[2]!.hash ? reply : honest)
    const { says, holds } = yield* watch([node])
    yield* says(reason)
    yield* holds(1)
    node.state.fault = (_method, _params, honest) => honest
    yield* holds(1, 2, 3)
  }),
)

/** What a source with one confirmation reports about the head, until it has read blocks 1 and 2 and polled again. */
const reportsOn = Effect.fnUntraced(function* (chain: "bitcoin" | "bitcoin-signet") {
  const node = yield* startBitcoinNode(extended([{ ...CHAIN[0]!, hash: CHAINS[chain].genesis }], [], [], []))
  const config = { chain, urls: [node.url], confirmations: 1, poll_interval_ms: 20 }
  const source = yield* bitcoinRpc.make(yield* Schema.decodeUnknownEffect(bitcoinRpc.config)(config))
  const clocks: Array<unknown> = []
  const waits = new Set<string | null>()
  yield* Effect.forkScoped(
    source.run({
      resume: { cursor: endOf(0), start: endOf(0), anchors: [], depth: 10, records: [] },
      interests: Effect.succeed({ version: 1, interests: [] }),
      answers: memoryAnswers(),
      emit: () => Effect.void,
      late: () => Effect.void,
      head: () => Effect.void,
      trouble: () => Effect.void,
      polled: ({ clock }) => Effect.sync(() => void clocks.push(clock)),
      waiting: (reason) => Effect.sync(() => void waits.add(reason)),
    }),
  )
  yield* waitUntil("it waits for block 3", () => waits.size > 1)
  return { clock: clocks[0], waits: [...waits] }
})

live(
  "the age of the head has a limit only on a main network",
  Effect.gen(function* () {
    assert.deepStrictEqual((yield* reportsOn("bitcoin")).clock, { maxAgeMs: 6 * 3_600_000 })
    assert.isUndefined((yield* reportsOn("bitcoin-signet")).clock)
  }),
)

live(
  "only a block that lacks confirmations is said to wait for them",
  Effect.gen(function* () {
    const { waits } = yield* reportsOn("bitcoin")
    assert.deepStrictEqual(waits, [null, "block 3 is read when the chain reaches block 4"])
  }),
)
