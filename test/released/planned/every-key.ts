import { FACTORY } from "../chain.ts"

/** Seed files with the key and the kind of queue that 0.7.0 added. */
export const plannedSeeds = (url: string) => ({
  "networks/planned.json": {
    id: "planned",
    module: "evm-rpc",
    config: { chain_id: 31_337, url: "env:URL", abi_services: false, safe_service: { queue_url: url } },
  },
  "monitors/planned.json": {
    id: "queue-access-manager",
    network: "planned",
    selector: { kind: "state", every: "30s", each: { queue: "access-manager", address: FACTORY } },
    predicate: "has(waiting.details.caller) && !has(waiting.ended)",
    gate: { type: "edge", by: "key" },
  },
})
