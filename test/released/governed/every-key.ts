import { parseAbi } from "viem"
import { FACTORY, RECIPIENT, SENDER, TOKEN } from "../chain.ts"
import { ABI } from "./resources.ts"

const QUEUES = ["timelock", "compound-timelock", "zodiac-delay", "safe", "governor"]

/** Seed files with the keys that 0.6.0 added to networks, monitors and watches. */
export const governedSeeds = (url: string) => ({
  "networks/queues.json": {
    id: "queues",
    module: "evm-rpc",
    config: {
      chain_id: 31_337,
      url: "env:URL",
      abi_services: false,
      safe_service: { url, api_key: "env:SIGNING_SECRET" },
    },
  },
  "monitors/queues.json": QUEUES.map((queue) => ({
    id: `queue-${queue}`,
    network: "queues",
    selector: { kind: "state", every: "30s", each: { queue, address: FACTORY } },
    predicate: "waiting.stage == 'ready' && !has(waiting.ended)",
    gate: { type: "edge", by: "key" },
  })),
  "abis/Pool.json": { abi: parseAbi(ABI) },
  "watches/governed.json": {
    id: "governed",
    presets: { "safe-queued": { trusted: [RECIPIENT] }, "funds-leaving": { exclude: [TOKEN] } },
    addresses: [
      { network: "queues", address: SENDER, abi: { file: "abis/Pool.json" } },
      {
        network: "queues",
        address: FACTORY,
        abi: ABI,
        presets: { "setting-changed": { page: ["FeeSet"], also: ["Tuned"], ignore: ["oracle"] } },
      },
    ],
  },
})
