import { type Address, getContractAddress, type Hex, parseEventLogs, type TransactionReceipt } from "viem"
import type { Random } from "../../../../../../../server/devnet/simulated/random.ts"
import { addressOf } from "../../../../../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, type Anvil } from "../../../../../../support/anvil.ts"
import { ACTOR, dataOf, type Step, treeOf } from "./trees.ts"

/*
 * Mines call trees, and finds what they moved from balances and receipts alone. Nothing here reads a trace, or uses the
 * product's code.
 */

/** Addresses are in lower case. */
export interface Movement {
  readonly via: string
  readonly from: string
  readonly to: string
  readonly value: bigint
}

export interface MinedTree {
  readonly tree: Step
  readonly hash: Hex
  /** What the transaction paid, and what its contracts logged that they paid to others. */
  readonly logged: ReadonlyArray<Movement>
}

export interface MinedBlock {
  readonly number: number
  readonly trees: ReadonlyArray<MinedTree>
  /** The change of each balance that the block can have touched, without fees and burnt coin. */
  readonly changes: ReadonlyMap<string, bigint>
}

const TREES_PER_BLOCK = 9
const ACTORS_PER_BLOCK = 6
const GAS = 15_000_000n

/** The zero address is also the miner, whose balance changes by fees. */
const PAYEES = [0xd001, 0xd002, 0].map(addressOf) as ReadonlyArray<Address>

const lower = (address: string): string => address.toLowerCase()

const add = (sums: Map<string, bigint>, address: string, amount: bigint) =>
  sums.set(lower(address), (sums.get(lower(address)) ?? 0n) + amount)

/** What each address gains by these movements. */
export const netOf = (movements: ReadonlyArray<Movement>): ReadonlyMap<string, bigint> => {
  const sums = new Map<string, bigint>()
  for (const { from, to, value } of movements) {
    add(sums, from, -value)
    add(sums, to, value)
  }
  return sums
}

const loggedIn = (tree: Step, { status, from, to, contractAddress, logs }: TransactionReceipt) => {
  const own = { via: "transaction", from, to: to ?? contractAddress!, value: BigInt(tree.value!) }
  const inner = parseEventLogs({ abi: ACTOR, logs }).map(({ eventName, address, args }) => ({
    via: eventName === "Paid" ? "call" : "selfdestruct",
    from: address,
    ...args,
  }))
  return (status === "success" ? [own, ...inner] : [])
    .map((one) => ({ ...one, from: lower(one.from), to: lower(one.to) }))
    .filter((one) => one.value > 0n && one.from !== one.to)
}

const changesIn = async (
  { client }: Anvil,
  blockNumber: bigint,
  receipts: ReadonlyArray<TransactionReceipt>,
  logged: ReadonlyMap<string, bigint>,
  cast: ReadonlyArray<Address>,
) => {
  const { miner, baseFeePerGas } = await client.getBlock({ blockNumber })
  const logs = receipts.flatMap((receipt) => receipt.logs)
  const changes = new Map<string, bigint>()
  const touched = [ACCOUNT, miner, ...cast, ...logged.keys(), ...logs.map(({ address }) => address)]
  for (const address of new Set(touched.map(lower)) as Set<Address>) {
    const before = await client.getBalance({ address, blockNumber: blockNumber - 1n })
    add(changes, address, (await client.getBalance({ address, blockNumber })) - before)
  }
  for (const { from, gasUsed, effectiveGasPrice } of receipts) {
    add(changes, from, gasUsed * effectiveGasPrice)
    add(changes, miner, -gasUsed * (effectiveGasPrice - baseFeePerGas!))
  }
  // A contract that is deleted burns what it sends to itself, and what it receives later in that transaction.
  for (const { address } of parseEventLogs({ abi: ACTOR, eventName: "Destructs", logs })) {
    const burnt = (logged.get(lower(address)) ?? 0n) - changes.get(lower(address))!
    if (burnt > 0n && (await client.getCode({ address, blockNumber })) === undefined) add(changes, address, burnt)
  }
  return changes
}

/** Mines `count` random trees on a new node that does not mine by itself. */
export const mineTrees = async (node: Anvil, random: Random, count: number): Promise<ReadonlyArray<MinedBlock>> => {
  const blocks: Array<MinedBlock> = []
  let nonce = 0
  let earlier: ReadonlyArray<Address> = []
  for (let done = 0; done < count; done += TREES_PER_BLOCK) {
    // Before Cancun, contracts do not survive for long.
    const fresh = Array.from({ length: ACTORS_PER_BLOCK }, (_, i) =>
      getContractAddress({ from: ACCOUNT, nonce: BigInt(nonce + i) }),
    )
    const cast = { actors: [...fresh, ...earlier.slice(-2)], payees: PAYEES }
    earlier = fresh
    const trees = [
      ...fresh.map((): Step => ({ op: "create", value: random.between(2, 12), steps: [] })),
      ...Array.from({ length: Math.min(TREES_PER_BLOCK, count - done) }, () => treeOf(random, cast)),
    ]
    const hashes: Array<Hex> = []
    for (const tree of trees) {
      const call = { to: tree.to as Address | undefined, value: BigInt(tree.value!), data: dataOf(tree) }
      hashes.push(await node.client.sendTransaction({ account: ACCOUNT, ...call, nonce: nonce++, gas: GAS }))
    }
    await node.mine(1)
    const receipts = await Promise.all(hashes.map((hash) => node.client.getTransactionReceipt({ hash })))
    const mined = trees.map((tree, i) => ({ tree, hash: hashes[i]!, logged: loggedIn(tree, receipts[i]!) }))
    const { blockNumber } = receipts[0]!
    const logged = netOf(mined.flatMap((one) => one.logged))
    const changes = await changesIn(node, blockNumber, receipts, logged, [...cast.actors, ...PAYEES])
    blocks.push({ number: Number(blockNumber), trees: mined, changes })
  }
  return blocks
}
