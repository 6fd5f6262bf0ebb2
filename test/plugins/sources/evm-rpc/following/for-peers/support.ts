import { Effect } from "effect"
import { encodeAbiParameters } from "viem"
import type { SinkEvent } from "../../../../../../core/index.ts"
import evmMempool from "../../../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc, { type EvmFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import type { ChainOptions } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitForBlock } from "../../../../../support/network.ts"
import { openStorage, resourcesOf, runOver } from "../../../../../support/runtime.ts"
import { quick } from "../../driver.ts"
import { assetsOf, countingChain, Receiver } from "../../sampling/watch.ts"

export const GENESIS = 1_700_000_000

export const one = (value: number) => [transfer(1, 2, 3, value)]

/** On both chains, a read gives the number of its block. */
export const READS = { here: assetsOf(addressOf(0)), there: { ...assetsOf(addressOf(0)), network: "base" } }
export const EVENTS = { kind: "event", event: TRANSFER, reads: READS }
export const SAMPLES = { kind: "state", every: 1, reads: READS }

const LISTER = addressOf(9)
const membersAt = (block: number) => encodeAbiParameters([{ type: "uint256[]" }], [block % 3 === 1 ? [0n] : [0n, 1n]])

/** `net` lists the slots to read on `base`. */
export const MEMBERS = {
  ...SAMPLES,
  each: { address: LISTER, function: "function slots() view returns (uint256[])" },
  reads: { there: { network: "base", storage: addressOf(0), slot: "$key", type: "uint256" } },
}

interface Options {
  readonly path?: string
  readonly journalDepth?: number
  readonly functions?: ReadonlyArray<EvmFunction>
  /** Keys for the config of each network. */
  readonly net?: object
  readonly base?: object
}

/** `net` has a block every 12 s, and `base` by default every 2 s. */
export const twoChains = Effect.fnUntraced(function* (options: ChainOptions = {}) {
  const net = countingChain({
    state: ({ address }, { number }) => (address === LISTER ? membersAt(number) : BigInt(number)),
  })
  const base = countingChain({ chainId: 8453, timestampOf: (number) => GENESIS + 2 * number, ...options })
  const [netNode, baseNode] = [yield* simulatedNode(net), yield* simulatedNode(base)]
  const receiver = new Receiver()
  const deliver = (event: SinkEvent) =>
    event.type === "digest"
      ? Effect.forEach(event.matches, (match) => receiver.deliver({ type: "match", ...match }), { discard: true })
      : receiver.deliver(event)
  const networkOf = (id: "net" | "base", config: object = {}) => ({
    id,
    module: "evm-rpc",
    config: {
      ...quick,
      ...(id === "base" && { chain_id: 8453 }),
      ...(!("urls" in config) && { url: (id === "net" ? netNode : baseNode).url }),
      ...config,
    },
  })
  const start = Effect.fnUntraced(function* (
    monitors: ReadonlyArray<any>,
    { path = ":memory:", journalDepth = 1024, functions = [], ...of }: Options = {},
  ) {
    const storage = yield* openStorage(path)
    const runtime = yield* runOver(storage, {
      plugins: [evmRpc, evmMempool, ...functions],
      resources: {
        networks: [{ ...networkOf("net", of.net), journalDepth }, networkOf("base", of.base)],
        sinks: [{ id: "mine", deliver }],
        monitors,
      },
    })
    const resources = resourcesOf(runtime)
    return {
      runtime,
      resources,
      reached: (block: number) => waitForBlock(runtime, storage, "net", block),
      errorOf: (id: string) => Effect.map(resources.monitors, (all) => all.find((one) => one.id === id)!.error),
    }
  })
  /** The two values of each match of a monitor. */
  const pairs = (monitor: string) => receiver.of(monitor).map(({ reads }) => [Number(reads.here), Number(reads.there)])
  return { net, base, netNode, baseNode, receiver, networkOf, start, pairs }
})
