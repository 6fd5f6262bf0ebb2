import { type Address, encodeAbiParameters } from "viem"
import type { ChainOptions } from "../../../server/devnet/simulated/chain.ts"
import type { CallSpec, TransactionSpec } from "../../../server/devnet/simulated/pool.ts"
import { type Random, shareOf } from "../../../server/devnet/simulated/random.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"

/** They pay each other. The first three also send and receive tokens. */
export const ACCOUNTS = [1, 2, 3, 0x4000, 0x5000].map(addressOf)

/** The other accounts have the addresses of precompiled contracts, which have no functions. */
export const CONTRACTS = ACCOUNTS.slice(3)

/** The selector of `withdraw(uint256)`. */
export const WITHDRAW = "0x2e1a7d4d"

/** The selector of `getOwners()`. */
const GET_OWNERS = "0xa0e67e2b"

/** What `getOwners()` gives in a block; null if it reverts. */
export const ownersAt = ({ hash }: { readonly hash: string }): ReadonlyArray<string> | null =>
  shareOf(`no owners ${hash}`) < 0.1 ? null : ACCOUNTS.filter((account) => shareOf(`owner ${account} ${hash}`) < 0.4)

const CALL_TYPES = ["CALL", "CALL", "CALL", "DELEGATECALL", "CALLCODE", "CREATE", "SELFDESTRUCT"] as const

const paymentOf = (random: Random) => ({ to: random.pick(ACCOUNTS), value: random.pick([0, 100, 200, 700]) })

const inputOf = (random: Random) =>
  random.chance(0.6) ? `${WITHDRAW}${String(random.between(1, 2)).padStart(64, "0")}` : "0x"

const callsOf = (random: Random, depth: number): ReadonlyArray<CallSpec> =>
  Array.from({ length: random.between(0, depth) }).flatMap(() => {
    const call = { type: random.pick(CALL_TYPES), ...paymentOf(random) }
    if (call.type === "SELFDESTRUCT") return [call]
    const whole = { ...call, input: inputOf(random), reverts: random.chance(0.2), calls: callsOf(random, depth - 1) }
    // Equal calls in one transaction must get different ids.
    return random.chance(0.15) ? [whole, whole] : [whole]
  })

/** The transactions of the next block: payments at any depth, and calls that only look like payments. */
export const nextTransactions = (random: Random): ReadonlyArray<TransactionSpec> =>
  Array.from({ length: random.pick([0, 0, 1, 2]) }, () => ({
    from: random.pick(ACCOUNTS),
    ...paymentOf(random),
    status: random.chance(0.15) ? "reverted" : "success",
    calls: callsOf(random, 2),
  }))

/** Withdrawals, and state below 100 that differs between forks. One call in ten reverts. */
export const CHAIN_WITH_STATE: ChainOptions = {
  withdrawalsOf: (number) => (number % 7 === 0 ? [{ to: ACCOUNTS[number % ACCOUNTS.length]!, gwei: number }] : []),
  state: ({ kind, address, data }, { hash }) => {
    if (data === GET_OWNERS) {
      const owners = ownersAt({ hash }) as ReadonlyArray<Address> | null
      return owners && encodeAbiParameters([{ type: "address[]" }], [owners])
    }
    const share = (what: string) => shareOf(`${what} ${kind} ${address} ${data} ${hash}`)
    return kind === "call" && share("reverts") < 0.1 ? null : BigInt(Math.floor(100 * share("value")))
  },
}
