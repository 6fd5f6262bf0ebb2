/* The monitors need no sink, because the feed has every match. */
import { Config } from "effect"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"

/** The mints and transfers of one ERC-721 collection. */
export const transfers = evmEvent({
  id: "transfers",
  network: "local",
  address: Config.String("COLLECTION"),
  event: "event Transfer(address indexed from, address indexed to, uint256 indexed tokenId)",
  sinks: [],
})

/** The sales of the collection's market, which logs each after its transfer. The buyer writes the note. */
export const sales = evmEvent({
  id: "sales",
  network: "local",
  address: Config.String("MARKET"),
  event: "event Sold(uint256 indexed tokenId, address indexed buyer, uint256 price, string note)",
  sinks: [],
})

export const monitors = [transfers, sales]
