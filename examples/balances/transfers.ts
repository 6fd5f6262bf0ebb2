import { evmEvent } from "blockwatcher/plugins/evm-rpc"

/** The transfers of every ERC-20 token. Add `address` to follow one token. A table needs no sink. */
export const transfers = evmEvent({
  id: "transfers",
  network: "local",
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  sinks: [],
})
