import { canonicalTransfers } from "../../../../server/devnet/simulated/calls.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import type { TransactionSpec } from "../../../../server/devnet/simulated/pool.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { callData } from "./selector-support.ts"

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
