import { knownChain } from "../chains/table.ts"
import { hasEntries } from "./header.ts"
import { MalformedAnswer, optionalInteger, readAddress, readObject, show } from "./values.ts"

/** Coin that the consensus layer pays to a validator's address. */
export interface Withdrawal {
  readonly to: string
  /** The amount, in wei. */
  readonly value: bigint
}

const WEI_PER_GWEI = 1_000_000_000n

/** The OP Stack pays its fees to this address, and begins each block with a transaction of this type. */
const OP_STACK = { miner: "0x4200000000000000000000000000000000000011", type: 0x7e } as const

/** Whether a block is one of the OP Stack. Since Isthmus, its `withdrawalsRoot` is the storage root of the bridge. */
const isOpStack = ({ miner, transactions }: Readonly<Record<string, unknown>>): boolean =>
  miner === OP_STACK.miner || (Array.isArray(transactions) && Number(transactions[0]?.type) === OP_STACK.type)

/** Reads the withdrawals of a block. Throws `MalformedAnswer`. */
export const readWithdrawals = (answer: unknown, chainId: number | null): ReadonlyArray<Withdrawal> => {
  const family = knownChain(chainId)?.family
  // Gnosis pays them in the token GNO, and not in its coin.
  if (family === "gnosis") return []
  const block = readObject(answer, "a block")
  const listed = block["withdrawals"] ?? []
  if (!Array.isArray(listed)) throw new MalformedAnswer("the withdrawals of a block should be a list")
  // An empty list is wrong only where the root is known to be that of the withdrawals.
  const isOmitted = listed.length === 0 && (listed !== block["withdrawals"] || family === "ethereum")
  if (isOmitted && hasEntries(block["withdrawalsRoot"]) && !isOpStack(block))
    throw new MalformedAnswer(
      `block ${Number(block["number"])} lists no withdrawals, but its withdrawalsRoot says that it has some; add another node to urls`,
    )
  return listed.map((one) => {
    const { address, amount } = readObject(one, "a withdrawal")
    const gwei = optionalInteger(amount)
    if (gwei === null)
      throw new MalformedAnswer(`the amount of a withdrawal should be an integer, but is ${show(amount)}`)
    return { to: readAddress(address, "the address of a withdrawal"), value: gwei * WEI_PER_GWEI }
  })
}
