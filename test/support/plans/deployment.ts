import { type Address, pad, toHex } from "viem"
import { TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import { call, type Call, Chain } from "../../incidents/chain.ts"
import { ACCOUNT, type Anvil } from "../anvil.ts"
import { callData } from "../standard-contracts.ts"
import type { Contents, Pace, Scene } from "./paced-chain.ts"
import type { Traffic } from "./traffic.ts"

export const PACES = {
  Ethereum: { chainId: 1, blockMs: 12_000, usdc: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48", transfers: 3 },
  Arbitrum: { chainId: 42_161, blockMs: 250, usdc: "0xaf88d065e77c8cC2239327C5EDb3A432268e5831", transfers: 1 },
} as const satisfies Record<string, Pace & { readonly usdc: Address; readonly transfers: number }>

export type ChainName = keyof typeof PACES

export const USD = 10n ** 6n

/** Deploys a busy token, and Safes and upgradeable vaults that each hold a million of it. */
export const deployContracts = async (node: Anvil, name: ChainName, counts: Record<"safes" | "vaults", number>) => {
  const chain = new Chain(node)
  const { usdc: token, transfers } = PACES[name]
  const bytecode = await node.client.getCode({ address: await chain.deploy("Token") })
  await node.client.setCode({ address: token, bytecode: bytecode! })
  await chain.send(token, "initialize(string)", "USDC")
  await chain.send(token, "mint(address,uint256)", ACCOUNT, 10n ** 9n * USD)

  const safes: Array<Awaited<ReturnType<Chain["multisig"]>>> = []
  while (safes.length < counts.safes) {
    const safe = await chain.multisig(2, 3)
    await chain.fund(safe.address, 100)
    await chain.send(token, "transfer(address,uint256)", safe.address, 1_000_000n * USD)
    safes.push(safe)
  }
  const vaults: Array<Address> = []
  while (vaults.length < counts.vaults) {
    const vault = await chain.behind("eip-1967", await chain.deploy("Vault", "address", token), callData("asset()"))
    await chain.send(token, "approve(address,uint256)", vault, 1_000_000n * USD)
    await chain.send(vault, "deposit(uint256,address)", 1_000_000n * USD, ACCOUNT)
    vaults.push(vault)
  }

  const stranger = (number: number) => pad(toHex(0x5a0000 + number))
  const usual: Contents = {
    transactions: Array.from({ length: transfers }, () => ({
      to: token.toLowerCase(),
      input: call(token, "transfer(address,uint256)", ACCOUNT, 250n * USD).data!,
    })),
    logs: Array.from({ length: transfers }, (_, i) => ({
      address: token.toLowerCase(),
      topics: [TRANSFER_TOPIC, stranger(i), stranger(i + 1)],
      data: pad(toHex(250n * USD)),
    })),
  }

  /** Mines a call. Chains must play scenes in the order in which they were staged. */
  const stage = async (made: Call): Promise<Scene> => {
    const { blockNumber, from, logs } = await chain.transact(made)
    return {
      number: Number(blockNumber),
      transactions: [{ from, to: made.to.toLowerCase(), input: made.data ?? "0x", value: made.value ?? 0n }],
      logs: logs.map(({ address, topics, data }) => ({ address, topics, data, transaction: 0 })),
    }
  }
  return { url: node.url, base: Number(await node.client.getBlockNumber()), usual, token, safes, vaults, stage }
}

export type Deployment = Awaited<ReturnType<typeof deployContracts>> & {
  /** What strangers add to each block. Without it, blocks are nearly empty. */
  readonly traffic?: Traffic
}
