// resources.ts
import { Config } from "effect"
import { defineNetwork, defineSink } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import webhook from "blockwatcher/plugins/webhook"

const eth = defineNetwork({
  id: "eth",
  module: evmRpc,
  config: { chain_id: 1, url: Config.Redacted("RPC_URL"), confirmations: 12 },
})

const backoffice = defineSink({
  id: "backoffice",
  module: webhook,
  buffer: "DURABLE", // Keep retrying for as long as the receiver is down.
  config: { url: Config.Redacted("WEBHOOK_URL") },
})

export const largeTransfers = evmEvent({
  id: "large-transfers",
  network: eth.id,
  address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48", // USDC, which has 6 decimals
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  predicate: "args.value >= 1000000000000",
  sinks: [backoffice.id],
})

export const resources = { networks: [eth], sinks: [backoffice], monitors: [largeTransfers] }
