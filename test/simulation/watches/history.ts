/* Reads from the final chain what has happened to the cast. It knows nothing of the script or the runtime. */
import { toEventSelector, toFunctionSelector } from "viem"
import { canonicalTransfers } from "../../../server/devnet/simulated/calls.ts"
import { stateAt } from "../../../server/devnet/simulated/state.ts"
import { TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import type { ChainView, SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import { type Asset, COIN, type Holder, holderAt, HOLDERS, MAJOR, MINOR, TOTAL_ASSETS } from "./cast.ts"

const EXECUTED = toEventSelector("ExecutionSuccess(bytes32,uint256)")
const [BALANCE_OF, TOTAL, OWNERS, OWNER] = ["balanceOf(address)", "totalAssets()", "getOwners()", "owner()"].map(
  toFunctionSelector,
) as [string, string, string, string]

/** A payment. Its sender or receiver is undefined if that is not of the cast. */
export interface Transfer {
  readonly time: number
  /** The same for all transfers of one transaction. */
  readonly transaction: string
  readonly asset: Asset
  readonly from: Holder | undefined
  readonly to: Holder | undefined
  /** In whole coins or tokens. */
  readonly value: number
  /** The wallet that executed its transaction. */
  readonly executor: Holder | undefined
}

const call = (block: SimulatedBlock, address: string, data: string) => stateAt(block, { kind: "call", address, data })

const balanceAfter = (block: SimulatedBlock, { address }: Holder, asset: Asset): number => {
  const units =
    asset === COIN
      ? stateAt(block, { kind: "balance", address, data: "" })
      : asset === TOTAL_ASSETS
        ? call(block, address, TOTAL)
        : call(block, asset.address!, BALANCE_OF + address.slice(2).padStart(64, "0"))
  return Number(units) / 10 ** asset.decimals
}

const transfersIn = (chain: ChainView, block: SimulatedBlock): ReadonlyArray<Transfer> => {
  const transferOf = (index: number, asset: Asset, from: string, to: string, units: bigint) => {
    const execution = block.logs.find((log) => log.transaction === index && log.topics[0] === EXECUTED)
    return {
      time: block.timestamp,
      transaction: `${block.number} ${index}`,
      asset,
      from: holderAt(`0x${from.slice(-40)}`),
      to: holderAt(`0x${to.slice(-40)}`),
      value: Number(units) / 10 ** asset.decimals,
      executor: holderAt(execution?.address ?? block.transactions[index]!.from!),
    }
  }
  const ofTokens = block.logs.flatMap(({ address, topics: [topic, from, to], data, transaction }) => {
    const asset = [...MAJOR, ...MINOR].find((one) => one.address === address)
    return topic === TRANSFER_TOPIC && asset ? [transferOf(transaction!, asset, from!, to!, BigInt(data))] : []
  })
  const ofCoin = canonicalTransfers(chain, block.number, block.number).map(({ index, from, to, value }) =>
    transferOf(index, COIN, from!, to, value),
  )
  // A vault's total logs nothing, so its change stands for a transfer.
  const ofVaults = HOLDERS.filter(({ kind }) => kind === "vault").flatMap((vault) => {
    const [before, after] = [chain.at(block.number - 1)!, block].map((one) => balanceAfter(one, vault, TOTAL_ASSETS))
    const [from, to] = after! < before! ? [vault, undefined] : [undefined, vault]
    const change = { time: block.timestamp, transaction: "", asset: TOTAL_ASSETS, executor: undefined }
    return after === before ? [] : [{ ...change, from, to, value: Math.abs(after! - before!) }]
  })
  return [...ofCoin, ...ofTokens, ...ofVaults]
}

export class History {
  readonly transfers: ReadonlyArray<Transfer>
  /** The times of the blocks. */
  readonly times: ReadonlyArray<number>
  readonly #chain: ChainView
  readonly #busyBlocks: ReadonlyArray<SimulatedBlock>

  constructor(chain: ChainView) {
    this.#chain = chain
    this.#busyBlocks = chain.fromGenesis.filter(({ transactions }) => transactions.length > 0)
    this.times = chain.fromGenesis.map(({ timestamp }) => timestamp)
    this.transfers = this.#busyBlocks.flatMap((block) => transfersIn(chain, block))
  }

  /** The balance at a time, in whole coins or tokens. */
  balance(holder: Holder, asset: Asset, time: number): number {
    const block = this.#busyBlocks.findLast(({ timestamp }) => timestamp <= time)
    return block === undefined ? 0 : balanceAfter(block, holder, asset)
  }

  /** The transfers of an asset after one time and up to another. */
  between(asset: Asset, after: number, upTo: number): ReadonlyArray<Transfer> {
    return this.transfers.filter((one) => one.asset === asset && one.time > after && one.time <= upTo)
  }

  /** The time of each change of a holder's owners. One block can have several changes that log an event. */
  takeovers({ kind, address }: Holder): ReadonlyArray<number> {
    const ownersAfter = (block: SimulatedBlock) => call(block, address, kind === "safe" ? OWNERS : OWNER)
    return this.#busyBlocks.flatMap((block) => {
      if (ownersAfter(block) === ownersAfter(this.#chain.at(block.number - 1)!)) return []
      const changes = block.transactions.filter(({ to }) => to === address)
      return changes.map(() => block.timestamp)
    })
  }
}
