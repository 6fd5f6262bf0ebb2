import { functionSink, type TypedMonitor } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

export const ALICE = "0x1111111111111111111111111111111111111111"
export const BOB = "0x2222222222222222222222222222222222222222"
export const TOKEN = "0x3333333333333333333333333333333333333333"

export const TRANSFERS = {
  network: "eth",
  address: TOKEN,
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
} as const

export const deposits = evmEvent({ ...TRANSFERS, id: "deposits", args: { to: ALICE } })

export const network = (config: object = {}, id = "eth") => ({
  id,
  module: "evm-rpc",
  config: { chain_id: 1, urls: ["env:A_NODE_THAT_IS_NOT_SET"], confirmations: 0, ...config },
})

/** The options of a program with these resources, by default on one EVM network. */
export const programWith = (resources: object = {}) => ({
  plugins: [evmRpc],
  resources: { networks: [network()], ...resources },
})

/** A function sink, with the events of the matches that it holds. */
export const holder = <A>(on: TypedMonitor<A>, policies: object = {}) => {
  const held = new Map<string, unknown>()
  const sink = functionSink({
    id: `${on.id}-holder`,
    on,
    confirmations: 0,
    ...policies,
    deliver: async (event) => {
      if (event.type === "retracted") held.delete(event.match_id)
      else for (const match of event.type === "match" ? [event] : event.matches) held.set(match.id, match.event)
    },
  })
  return { sink, events: () => [...held.values()] as Array<A> }
}
