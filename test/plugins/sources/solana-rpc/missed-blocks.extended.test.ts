import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeReadWithMissed, type Reader } from "../../../../plugins/sources/solana-rpc/missed-blocks.ts"
import { ANSWERS } from "../../../../plugins/sources/solana-rpc/stored.ts"
import { memoryAnswers } from "../../../support/memory-answers.ts"
import { checkpointOf } from "../../../support/network.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { alice, payAlice, toAlice, watch } from "./watch.ts"

it.live.each([{ whole_blocks: true }, {}])("a block that a node calls skipped is waited for, with %j", (mode) =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    for (const sol of [1, 2, 3]) payAlice(ledger, sol)
    const node = yield* solanaNode(ledger)
    node.holes.set(2, -32007)
    const { stuck, reached, sol } = yield* watch({ ...node.config, ...mode }, { m: toAlice })
    assert.isBelow(checkpointOf(yield* stuck(/slot 2 was not skipped, because slot 3 names it/)), 2)
    node.holes.clear()
    yield* reached(3)
    assert.deepStrictEqual(sol(), [1, 2, 3])
  }),
)

it.live("after a restart, the block that the index left out is read, and none that was read before", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const node = yield* solanaNode(ledger)
    node.alter = ({ method }, result) =>
      method === "getSignaturesForAddress" ? result.filter(({ slot }: any) => slot !== 3) : result
    const start = watch(node.config, { m: toAlice }, { path: yield* databaseFile })
    yield* Effect.gen(function* () {
      const { reached } = yield* start
      for (const sol of [1, 2, 3]) yield* reached(payAlice(ledger, sol))
    }).pipe(Effect.scoped)
    const readBefore = node.slotsRead.length
    payAlice(ledger, 4)
    const { reached, sol } = yield* start
    yield* reached(4)
    assert.sameMembers(sol(), [3, 4])
    assert.notInclude(node.slotsRead.slice(readBefore), 2)
  }),
)

it.effect("the trail of an idle address is stored once in 500 slots", () =>
  Effect.gen(function* () {
    const reader: Reader = {
      wallets: new Map(),
      watched: () => Effect.succeed([{ address: alice }]),
      read: ({ to: slot }) =>
        Effect.succeed({
          blocks: [{ slot, hash: `${slot}`, parentSlot: slot - 1, parentHash: null, height: null, timestamp: null }],
          listing: new Map(),
        }),
      wholeBlocks: () => Effect.die("no block is missed"),
      list: () => Effect.succeed(null),
    }
    const answers = memoryAnswers()
    const read = makeReadWithMissed(answers)
    for (let to = 100; to <= 1200; to += 100)
      yield* read({ from: to - 99, to, last: undefined }, reader, () => Effect.void)
    const stored = yield* answers.get([ANSWERS.trails.key()], 0, 1200)
    assert.deepStrictEqual(
      stored.map(({ primary }) => primary),
      [100, 600, 1100],
    )
  }),
)
