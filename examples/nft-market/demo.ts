/* Runs main.ts on a simulated chain, whose market sells a token every three seconds. It needs a checkout. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { encodeAbiParameters, pad, toEventSelector, toHex } from "viem"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { SimulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer721 } from "../../server/devnet/simulated/transfer.ts"

const [COLLECTION, MARKET] = [101, 102]
const SOLD = toEventSelector("Sold(uint256,address,uint256,string)")

const chain = new SimulatedChain({ chainId: 31337 })
let token = 0

const sellNextToken = () => {
  token++
  const buyer = 1_000 + (token % 5)
  const sale = {
    address: addressOf(MARKET),
    topics: [SOLD, pad(toHex(token)), pad(toHex(buyer))],
    data: encodeAbiParameters([{ type: "uint256" }, { type: "string" }], [BigInt(100 * token), "Thank you!"]),
  }
  chain.mine(1, [transfer721(COLLECTION, 0, buyer, token), sale])
}

sellNextToken()
setInterval(sellNextToken, 3_000)
const node = await SimulatedNode.start(chain)
Object.assign(process.env, { RPC_URL: node.url, COLLECTION: addressOf(COLLECTION), MARKET: addressOf(MARKET) })

// The chain is new at each start, so the databases must be too.
const folder = mkdtempSync(join(tmpdir(), "nft-market-"))
process.chdir(folder)
process.on("exit", () => rmSync(folder, { recursive: true }))

await import("./main.ts")
