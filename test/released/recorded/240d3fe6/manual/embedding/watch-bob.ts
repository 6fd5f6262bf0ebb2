// watch-bob.ts
import { Effect } from "effect"
import { Resources } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"

const toBob = evmEvent({
  id: "to-bob",
  network: "eth",
  address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48",
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  args: { to: "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC" },
  sinks: ["backoffice"],
})

export const watchBob = Effect.gen(function* () {
  const resources = yield* Resources
  yield* resources.putMonitor(toBob)
})
