import { Effect } from "effect"
import type { Abi, Address, Hex } from "viem"
import artifacts from "./contract/Protocol.json" with { type: "json" }
import { TOKEN_ABI, TOKEN_ADDRESS } from "./token.ts"
import type { Wallet } from "./wallet.ts"

/** The node's seventh account, which sends nothing else, and the first contract that it creates and owns. */
const CREATOR: Address = "0x976EA74026E726554dB657fA54763abd0C3a0aa9"
export const RESERVE_ADDRESS: Address = "0x7ef8E99980Da5bcEDcF7C10f41E55f759F6A174B"

export const RESERVE_ABI = artifacts.Reserve.abi as Abi

/**
 * What the reserve holds, in units of 10^-6. It is below a large transfer, so that only the reserve's own monitor
 * reports the theft.
 */
const FUNDS = 500_000n * 10n ** 6n

/** Deploys the contract that the demo's theft empties, and lets a holder fund it. The node must mine by itself. */
export const deployReserve = (wallet: Wallet, holder: Address) =>
  Effect.asVoid(
    wallet.attempt(async (client) => {
      const bytecode = artifacts.Reserve.bytecode as Hex
      await client.deployContract({ account: CREATOR, abi: RESERVE_ABI, bytecode, args: [TOKEN_ADDRESS] })
      const transfer = { functionName: "transfer", args: [RESERVE_ADDRESS, FUNDS] }
      const hash = await client.writeContract({ account: holder, address: TOKEN_ADDRESS, abi: TOKEN_ABI, ...transfer })
      await client.waitForTransactionReceipt({ hash, pollingInterval: 50 })
    }),
  )
