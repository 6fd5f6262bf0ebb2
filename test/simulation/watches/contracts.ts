/* The contracts of the cast on a simulated chain: what their transactions log, and what they answer. */
import { encodeAbiParameters, pad, parseAbiParameters, toEventSelector, toFunctionSelector, toHex } from "viem"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import type { TransactionSpec } from "../../../server/devnet/simulated/pool.ts"
import { TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import type { LogSpec, StateQuestion } from "../../../server/devnet/simulated/view.ts"
import { type Asset, COIN, type Holder, holderAt, MAJOR, MINOR, SIGNER, STRANGER, TOTAL_ASSETS, USDC } from "./cast.ts"

export const BLOCK_SECONDS = 12

export interface Payment {
  readonly asset: Asset
  readonly from: string
  readonly to: string
  readonly value: bigint
}

export interface Transaction {
  /** The wallet that executes it. Without one, the stranger sends it, and uses an approval or a flaw. */
  readonly executor?: Holder | undefined
  readonly payments: ReadonlyArray<Payment>
  /** A Safe gets a further owner, or another contract a new one. */
  readonly takeover?: { readonly of: Holder; readonly owner: string; readonly isAnnounced: boolean }
}

interface State {
  readonly balances: Map<string, bigint>
  /** The owners that each contract has got since its first. */
  readonly owners: Map<string, ReadonlyArray<string>>
}

const EVENTS = {
  executed: toEventSelector("ExecutionSuccess(bytes32,uint256)"),
  received: toEventSelector("SafeReceived(address,uint256)"),
  addedOwner: toEventSelector("AddedOwner(address)"),
  newOwner: toEventSelector("OwnershipTransferred(address,address)"),
}

const TOKENS = [...MAJOR, ...MINOR].filter(({ address }) => address !== null)

const tokenAt = (address: string) => TOKENS.find((token) => token.address === address)

/** Returns an address's code. It only pushes the topics of its events, which is what inspections look for. */
export const codeAt = (address: string): string => {
  const { kind = tokenAt(address) ? "token" : "account" } = holderAt(address) ?? {}
  const topics = {
    account: [],
    safe: [EVENTS.executed, EVENTS.received, EVENTS.addedOwner],
    escrow: [EVENTS.newOwner],
    vault: [EVENTS.newOwner, TRANSFER_TOPIC],
    token: [TRANSFER_TOPIC],
  }[kind]
  return `0x${topics.map((topic) => `7f${topic.slice(2)}`).join("")}`
}

const keyOf = (address: string, { symbol }: Asset) => `${address} ${symbol}`

const balanceIn = (state: State, address: string, asset: Asset) => state.balances.get(keyOf(address, asset)) ?? 0n

const ownersIn = (state: State, address: string) => [SIGNER, ...(state.owners.get(address) ?? [])]

const encode = (types: string, ...values: ReadonlyArray<unknown>): string =>
  encodeAbiParameters(parseAbiParameters(types), values)

type Getter = (state: State, address: string, argument: string) => bigint | string

const bySelector = (getters: Record<string, Getter>) =>
  new Map(Object.entries(getters).map(([signature, getter]) => [toFunctionSelector(signature) as string, getter]))

const owner: Getter = (state, address) => BigInt(ownersIn(state, address).at(-1)!)
const totalAssets: Getter = (state, address) => balanceIn(state, address, TOTAL_ASSETS)

const GETTERS = {
  account: bySelector({}),
  safe: bySelector({
    "VERSION()": () => encode("string", "1.4.1"),
    "getThreshold()": () => 1n,
    "getOwners()": (state, address) => encode("address[]", ownersIn(state, address).toReversed()),
    "getModulesPaginated(address,uint256)": () => encode("address[], address", [], toHex(1, { size: 20 })),
  }),
  escrow: bySelector({ "owner()": owner }),
  // A share is always worth one unit, so only the total shows a loss.
  vault: bySelector({
    "owner()": owner,
    "symbol()": () => encode("string", "vUSDC"),
    "decimals()": () => 6n,
    "asset()": () => BigInt(USDC.address!),
    "totalAssets()": totalAssets,
    "totalSupply()": totalAssets,
    "convertToAssets(uint256)": (_, __, shares) => BigInt(`0x${shares}`),
    "balanceOf(address)": () => 0n,
    "allowance(address,address)": () => 0n,
  }),
  token: bySelector({
    "symbol()": (_, address) => encode("string", tokenAt(address)!.symbol),
    "decimals()": (_, address) => BigInt(tokenAt(address)!.decimals),
    "totalSupply()": (_, address) => 10n ** BigInt(10 + tokenAt(address)!.decimals),
    "balanceOf(address)": (state, address, holder) => balanceIn(state, `0x${holder.slice(24)}`, tokenAt(address)!),
    "allowance(address,address)": () => 0n,
  }),
}

const answer = (state: State, { kind, address, data }: StateQuestion): bigint | string | null => {
  if (kind === "balance") return balanceIn(state, address, COIN)
  if (kind === "code") return BigInt(codeAt(address).length / 2 - 1)
  if (kind !== "call") return 0n
  const type = holderAt(address)?.kind ?? (tokenAt(address) ? "token" : "account")
  if (type === "account") return "0x"
  return GETTERS[type].get(data.slice(0, 10))?.(state, address, data.slice(10, 74)) ?? null
}

const word = (value: string | bigint): string => pad(typeof value === "string" ? (value as "0x") : toHex(value))

const logsOf = ({ executor, payments, takeover }: Transaction, before: State): ReadonlyArray<LogSpec> => {
  const logs: Array<LogSpec> = []
  const log = (address: string, [topic, ...indexed]: ReadonlyArray<string>, value?: bigint) =>
    logs.push({ address, topics: [topic!, ...indexed.map(word)], data: value === undefined ? "0x" : word(value) })
  for (const { asset, from, to, value } of payments) {
    if (asset.address !== null) log(asset.address, [TRANSFER_TOPIC, from, to], value)
    if (asset === COIN && holderAt(to)?.kind === "safe") log(to, [EVENTS.received, from], value)
  }
  if (takeover?.isAnnounced) {
    const { kind, address } = takeover.of
    if (kind === "safe") log(address, [EVENTS.addedOwner, takeover.owner])
    else log(address, [EVENTS.newOwner, ownersIn(before, address).at(-1)!, takeover.owner])
  }
  if (executor?.kind === "safe") log(executor.address, [EVENTS.executed, "0x01"], 0n)
  return logs
}

const specOf = ({ executor, payments, takeover }: Transaction): TransactionSpec => {
  const from = executor === undefined ? STRANGER : executor.kind === "safe" ? SIGNER : executor.address
  const coin = payments.find(({ asset }) => asset === COIN)
  if (coin?.from === from) return { from, to: coin.to, value: coin.value }
  if (coin !== undefined) return { from, to: coin.from, input: "0x01", calls: [{ to: coin.to, value: coin.value }] }
  const called = executor?.kind === "safe" ? executor : takeover?.of
  return { from, to: called?.address ?? payments[0]!.asset.address ?? STRANGER, input: "0x01" }
}

/** Returns the state after a transaction, or null if a holder cannot pay it. The stranger always can. */
const stateAfter = (before: State, { payments, takeover }: Transaction): State | null => {
  const state = { balances: new Map(before.balances), owners: new Map(before.owners) }
  for (const { asset, from, to, value } of payments) {
    if (from !== STRANGER && balanceIn(state, from, asset) < value) return null
    if (from !== STRANGER) state.balances.set(keyOf(from, asset), balanceIn(state, from, asset) - value)
    state.balances.set(keyOf(to, asset), balanceIn(state, to, asset) + value)
  }
  if (takeover)
    state.owners.set(takeover.of.address, [...ownersIn(state, takeover.of.address).slice(1), takeover.owner])
  return state
}

/** A chain whose blocks execute the cast's transactions. */
export class Contracts {
  readonly chain: SimulatedChain
  readonly #blocks = new Map<string, { readonly state: State; readonly transactions: ReadonlyArray<Transaction> }>()
  /** The time of the block that is being mined. */
  #time: number

  /** @param genesis the time of block 0 in seconds */
  constructor(genesis: number) {
    this.#time = genesis
    this.chain = new SimulatedChain({
      timestampOf: () => this.#time,
      state: (question, { hash }) => answer(this.#blocks.get(hash)!.state, question),
    })
    this.#blocks.set(this.chain.head.hash, { state: { balances: new Map(), owners: new Map() }, transactions: [] })
  }

  get #state(): State {
    return this.#blocks.get(this.chain.head.hash)!.state
  }

  balanceOf({ address }: Holder, asset: Asset): bigint {
    return balanceIn(this.#state, address, asset)
  }

  /** Mines a block with those of the transactions that can be paid. */
  mine(time: number, candidates: ReadonlyArray<Transaction>): void {
    this.#time = time
    let state = this.#state
    const [transactions, logs]: [Array<Transaction>, Array<LogSpec>] = [[], []]
    for (const one of candidates) {
      const after = stateAfter(state, one)
      if (after === null) continue
      logs.push(...logsOf(one, state).map((log) => ({ ...log, transaction: transactions.length })))
      transactions.push(one)
      state = after
    }
    // The chain gives each further log a transaction of its own, so these stand for other people's.
    const others = logs.slice(transactions.length).map(() => ({ to: STRANGER }))
    this.chain.mine(1, logs, [...transactions.map(specOf), ...others])
    this.#blocks.set(this.chain.head.hash, { state, transactions })
  }

  /** Replaces the newest blocks. The new ones have the same transactions, or none. */
  fork(depth: number, keepsTransactions: boolean): void {
    for (const { hash, timestamp } of this.chain.reorg(depth, { length: 0 }))
      this.mine(timestamp, keepsTransactions ? this.#blocks.get(hash)!.transactions : [])
  }
}
