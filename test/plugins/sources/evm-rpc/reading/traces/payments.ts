import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { canonicalTransfers } from "../../../../../../server/devnet/simulated/calls.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../../server/devnet/simulated/fault.ts"
import { type InjectedAnswer, simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import type { TransactionSpec } from "../../../../../../server/devnet/simulated/pool.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, watching } from "../../driver.ts"
import { callData } from "../../selectors/scanning.ts"

export const WALLET = addressOf(0xa000)
export const TOKEN = addressOf(0xb000)
export const DEPOSIT = addressOf(0xd000)

export const TRANSFERS = { kind: "native_transfer", depth: "any" } as const

/** One transfer by a transaction, two equal ones and a call of the token by a contract, and some that have no effect. */
export const payments = (value: number): ReadonlyArray<TransactionSpec> => {
  const pay = { to: DEPOSIT, value }
  const tokens = { to: TOKEN, input: callData(DEPOSIT, value) }
  return [
    pay,
    { to: WALLET, value, status: "reverted", calls: [pay] },
    {
      to: WALLET,
      calls: [{ to: TOKEN, reverts: true, calls: [pay, tokens] }, { ...pay, type: "CALLCODE" }, tokens, pay, pay],
    },
  ]
}

/** A chain whose blocks each have `payments` of their number, and two equal withdrawals. */
export const payingChain = (blocks: number, chainId = 1) =>
  new SimulatedChain({
    chainId,
    withdrawalsOf: (gwei) => Array.from({ length: 2 }, () => ({ to: DEPOSIT, gwei })),
  }).mine(blocks, [], payments)

/** A transfer as text, from its fields or its JSON. */
export const lineOf = ({ block, transaction, from, to, value }: any): string =>
  `${block.hash} ${transaction?.hash ?? null} ${from} ${to} ${value}`.toLowerCase()

/** The transfers of the chain as text, without those by contracts in the blocks up to `untraced`. */
export const expectedLines = (chain: SimulatedChain, untraced = 0): Array<string> =>
  canonicalTransfers(chain)
    .filter(({ block, path }) => block > untraced || path.length === 0)
    .map(({ hash, transaction, from, to, value }) => `${hash} ${transaction} ${from} ${to} ${value}`)

export const nodeWith = (chain: SimulatedChain, ...own: ReadonlyArray<NodeFault>) =>
  Effect.tap(simulatedNode(chain), (node) => Effect.sync(() => node.misbehave(...own)))

/** Watches all transfers of a chain. */
export const follow = Effect.fnUntraced(function* (
  chain: SimulatedChain,
  ...nodes: ReadonlyArray<{ readonly url: string }>
) {
  const source = yield* makeSource({ ...quick, chain_id: chain.chainId, urls: nodes.map(({ url }) => url) })
  const { driven } = yield* drive(source, { interests: watching(TRANSFERS) })
  const reachesHead = waitUntil("the head is emitted", () => driven.upTo === chain.head.number)
  return {
    driven,
    reachesHead,
    waitsFor: (block: number) =>
      waitUntil(
        "the network waits",
        () => driven.trouble?.includes(`waiting for the trace of block ${block}:`) === true,
      ),
    /** Asserts that everything is found, except that blocks 1 to `untraced` are reported as skipped. */
    findsAll: Effect.fnUntraced(function* (untraced = 0, reason = /./) {
      yield* reachesHead
      assert.deepStrictEqual(
        driven.events.map((event) => lineOf(event.fields())),
        expectedLines(chain, untraced),
      )
      const skipped = driven.batches.flatMap((batch) => batch.skipped ?? [])
      assert.deepStrictEqual(
        skipped.map(({ from }) => from),
        Array.from({ length: untraced }, (_, i) => i + 1),
      )
      for (const one of skipped) assert.match(one.reason, reason)
    }),
  }
})

export const error = (message: string, code = -32_000): InjectedAnswer => ({ error: { code, message } })
export const onTraces = (answer: () => InjectedAnswer | undefined) => (method: string) =>
  method.includes("trace") ? answer() : undefined
