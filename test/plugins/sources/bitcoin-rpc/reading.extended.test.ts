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

it.live.each([
  { what: "another height", over: { height: 3 }, reason: /gave block 3 .* for block 2/ },
  { what: "another hash", over: { hash: CHAIN[3]!.hash }, reason: /gave block 2 .* for block 2/ },
  { what: "another parent", over: { previousblockhash: CHAIN[0]!.hash }, reason: /it has another parent/ },
  { what: "left the chain", over: { confirmations: -1 }, reason: /its block 2 is orphaned/ },
])("a block whose header has $what is not read", ({ over, reason }) =>
  Effect.gen(function* () {
    const node = yield* startBitcoinNode(CHAIN)
    node.state.fault = (method, [hash, isVerbose], honest) =>
      method === "getblockheader" && hash === CHAIN[2]!.hash && isVerbose !== false && "result" in honest
        ? { result: { ...(honest.result as object), ...over } }
        : honest
    const { says, values } = yield* watch([node], { config: { start: 2 } })
    yield* says(reason)
    assert.isEmpty(yield* values)
  }),
)

it.live.each([
  { what: "is still syncing", info: { headers: 5 }, knowsOurs: true },
  { what: "has never seen the payment's block", info: {}, knowsOurs: false },
])("a fork without more work retracts nothing while its node $what", ({ info, knowsOurs }) =>
  Effect.gen(function* () {
    const node = yield* startBitcoinNode(CHAIN)
    const { says, holds, hook } = yield* watch([node])
    yield* holds(1, 2, 3)
    node.state.fault = (_method, [hash], honest) =>
      hash === CHAIN[3]!.hash && !knowsOurs ? rpcError(-5, "Block not found") : honest
    node.state.chain = extended(CHAIN.slice(0, 3), paying(30))
    node.state.info = info
    yield* says(/is on another fork, which ends at block 3/)
    assert.lengthOf(hook.requests, 3)
    node.state.fault = (_method, _params, honest) => honest
    node.state.info = {}
    yield* holds(1, 2, 30)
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
