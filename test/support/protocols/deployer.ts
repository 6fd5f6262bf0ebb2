import { readFileSync } from "node:fs"
import { Effect } from "effect"
import { type Abi, type Address, encodeDeployData, encodeFunctionData, getAddress, type Hex } from "viem"
import type { TransactionReceipt } from "viem"
import { ACCOUNT, type Anvil } from "../anvil.ts"
import { respond, startReceiver } from "../receiver.ts"
import { StandardContracts } from "../standard-contracts.ts"

/** A compiled contract. */
export interface Compiled {
  readonly abi: Abi
  readonly bytecode: string
  /** The places in the bytecode that need the address of a library, in bytes, by source file and library. */
  readonly linkReferences?: Readonly<Record<string, Readonly<Record<string, ReadonlyArray<{ start: number }>>>>>
}

/** Reads an artifact of Hardhat or of Foundry. */
export const readArtifact = (path: string): Compiled => {
  const { abi, bytecode, linkReferences } = JSON.parse(readFileSync(path, "utf8"))
  return typeof bytecode === "string" ? { abi, bytecode, linkReferences } : { abi, bytecode: bytecode.object }
}

/** A deployed contract. Each transaction gets a block of its own, and throws if it reverts. */
export interface Contract {
  readonly address: Address
  /** Encodes a call, for a timelock or a Safe to run. */
  readonly encode: (name: string, ...args: ReadonlyArray<unknown>) => Hex
  readonly read: <A = Address>(name: string, ...args: ReadonlyArray<unknown>) => Promise<A>
  /** Sends a transaction from `ACCOUNT`, which deploys everything and is the admin of every protocol. */
  readonly send: (name: string, ...args: ReadonlyArray<unknown>) => Promise<TransactionReceipt>
  readonly sendAs: (account: Address, name: string, ...args: ReadonlyArray<unknown>) => Promise<TransactionReceipt>
}

/** Three further accounts that anvil knows and has funded. They have no rights in any protocol. */
export const USERS = [
  "0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
  "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC",
  "0x90F79bf6EB2c4f870365E785982E1f101E93b906",
] as const

/** Deploys contracts on anvil, and keeps their ABIs for `startSourcify`. */
export class Deployer {
  readonly chain: Anvil
  readonly contracts: StandardContracts
  /** The ABI of each verified contract, by its checksummed address. */
  readonly abis = new Map<string, Abi>()

  constructor(chain: Anvil) {
    this.chain = chain
    this.contracts = new StandardContracts(chain, 15_000_000n)
  }

  async deploy({ abi, bytecode }: Compiled, ...args: ReadonlyArray<unknown>): Promise<Contract> {
    const data = encodeDeployData({ abi, bytecode: bytecode as Hex, args })
    const { contractAddress } = await this.contracts.transact({ data })
    return this.at(getAddress(contractAddress!), abi)
  }

  /**
   * Returns a contract that another one has created. A proxy is called with the `abi` of its implementation, but is
   * verified with its own.
   */
  at(address: Address, abi: Abi, verifiedAbi = abi): Contract {
    this.abis.set(address, verifiedAbi)
    const encode: Contract["encode"] = (functionName, ...args) => encodeFunctionData({ abi, functionName, args })
    const sendAs: Contract["sendAs"] = (account, name, ...args) =>
      this.contracts.transact({ account, to: address, data: encode(name, ...args) }).catch((cause: unknown) => {
        throw new Error(`${name} failed on ${address}`, { cause })
      })
    return {
      address,
      encode,
      read: <A>(functionName: string, ...args: ReadonlyArray<unknown>) =>
        this.chain.client.readContract({ address, abi, functionName, args }) as Promise<A>,
      send: (name, ...args) => sendAs(ACCOUNT, name, ...args),
      sendAs,
    }
  }
}

/** Starts a mock of Sourcify that knows the deployer's contracts. Returns the URL for `abi_services.sourcify_url`. */
export const startSourcify = Effect.fnUntraced(function* ({ abis }: Deployer) {
  const sourcify = yield* startReceiver()
  sourcify.always(({ path }) => {
    const address = /^\/v2\/contract\/31337\/(0x[\da-f]{40})\?/i.exec(path)?.[1]
    const abi = address === undefined ? undefined : abis.get(getAddress(address))
    const contract = { chainId: "31337", address }
    return abi === undefined
      ? respond(404, { body: JSON.stringify({ ...contract, match: null }) })
      : respond(200, { body: JSON.stringify({ ...contract, match: "exact_match", abi }) })
  })
  return sourcify.origin
})
