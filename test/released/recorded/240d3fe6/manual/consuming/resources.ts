// resources.ts
import { Config } from "effect"
import { defineNetwork } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

export const local = defineNetwork({
  id: "local",
  module: evmRpc,
  config: { chain_id: 31337, url: Config.Redacted("RPC_URL"), start: 1, confirmations: 0 },
})

export const transfers = evmEvent({
  id: "transfers",
  network: local.id,
  address: "0x5FbDB2315678afecb367f032d93F642f64180aa3", // your token
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  sinks: [], // The feed gets every match, even without a sink.
})
