// activity.ts
import { Effect, Stream } from "effect"
import { Feed } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { local, transfers } from "./resources.ts"

// List it in `resources.monitors` too.
export const approvals = evmEvent({
  id: "approvals",
  network: local.id,
  address: "0x5FbDB2315678afecb367f032d93F642f64180aa3",
  event: "event Approval(address indexed owner, address indexed spender, uint256 value)",
  sinks: [],
})

export const activity = Feed.stream([transfers, approvals], { from: "beginning" }).pipe(
  Stream.runForEach((item) =>
    Effect.log(item.type, item.monitor === "transfers" ? item.event.args.to : item.event.args.spender),
  ),
)
