import { optionalInteger } from "./optional.ts"
import { MalformedAnswer, readAddress, readObject, show } from "./values.ts"

/** Coin that the consensus layer pays to a validator's address. */
export interface Withdrawal {
  readonly to: string
  /** In wei. */
  readonly value: bigint
}

const WEI_PER_GWEI = 1_000_000_000n

/** Gnosis and Chiado list withdrawals too, but pay them in the token GNO. */
const PAID_IN_TOKENS: ReadonlySet<number | null> = new Set([100, 10_200])

/** Reads the withdrawals of a block. Throws `MalformedAnswer`. */
export const readWithdrawals = (block: unknown, chainId: number | null): ReadonlyArray<Withdrawal> => {
  if (PAID_IN_TOKENS.has(chainId)) return []
  const listed = readObject(block, "a block")["withdrawals"] ?? []
  if (!Array.isArray(listed)) throw new MalformedAnswer("the withdrawals of a block should be a list")
  return listed.map((one) => {
    const { address, amount } = readObject(one, "a withdrawal")
    const gwei = optionalInteger(amount)
    if (gwei === null)
      throw new MalformedAnswer(`the amount of a withdrawal should be an integer, but is ${show(amount)}`)
    return { to: readAddress(address, "the address of a withdrawal"), value: gwei * WEI_PER_GWEI }
  })
}
