import { createRequire } from "node:module"
import { type Address, encodeAbiParameters, encodeFunctionData, getAddress, type Hex, pad, parseAbi } from "viem"
import { parseAbiParameters, zeroAddress } from "viem"
import { ACCOUNT, type Anvil } from "./anvil.ts"
import own from "./contracts/Standard.json" with { type: "json" }

/*
 * Contracts as their makers publish them, and ours that are built from them. The Safe packages ask for ethers, which
 * their artifacts do not need, so `overrides` in package.json installs a tiny package in its place.
 */

const require = createRequire(import.meta.url)

export type Artifact = { readonly bytecode: string; readonly abi?: ReadonlyArray<unknown> }

export const openZeppelin = (name: string): Artifact => require(`@openzeppelin/contracts/build/contracts/${name}.json`)

export const SAFE_VERSIONS = ["1.3.0", "1.4.1"] as const
type SafeVersion = (typeof SAFE_VERSIONS)[number]

const safeArtifact = (version: SafeVersion, folder: string, name: string): Artifact => {
  const full = version === "1.3.0" ? `Gnosis${name}` : name
  return require(`safe-${version}/build/artifacts/contracts/${folder}${full}.sol/${full}.json`)
}

export const callData = (signature: string, ...args: ReadonlyArray<unknown>): Hex =>
  encodeFunctionData({ abi: parseAbi([`function ${signature}`] as Array<string>), args })

type Calls = "sendTransaction" | "waitForTransactionReceipt" | "getStorageAt" | "getCode" | "setCode"

/** anvil or Hardhat. */
interface LocalNode {
  readonly client: Pick<Anvil["client"], Calls>
}

/** Deploys and calls contracts from the first account, one block for each transaction. */
export class StandardContracts {
  readonly #node: LocalNode
  readonly #gas: bigint

  /** @param gas the limit of each transaction */
  constructor(node: LocalNode, gas = 10_000_000n) {
    this.#node = node
    this.#gas = gas
  }

  async transact(transaction: { to?: Address; data?: Hex; value?: bigint; account?: Address }, status = "success") {
    const { client } = this.#node
    const { account = ACCOUNT, ...rest } = transaction
    const hash = await client.sendTransaction({
      account,
      gas: this.#gas,
      gasPrice: 2_000_000_000n,
      chain: null,
      ...rest,
    })
    const receipt = await client.waitForTransactionReceipt({ hash, pollingInterval: 5 })
    if (receipt.status !== status)
      throw new Error(`the transaction ${transaction.data?.slice(0, 10)} is ${receipt.status}`)
    return receipt
  }

  async deploy(contract: keyof typeof own | Artifact, types = "", ...args: ReadonlyArray<unknown>): Promise<Address> {
    const { bytecode } = typeof contract === "string" ? own[contract] : contract
    const encoded = types === "" ? "" : encodeAbiParameters(parseAbiParameters(types), args).slice(2)
    return getAddress((await this.transact({ data: (bytecode + encoded) as Hex })).contractAddress!)
  }

  send(to: Address, signature: string, ...args: ReadonlyArray<unknown>) {
    return this.transact({ to, data: callData(signature, ...args) })
  }

  async addressIn(address: Address, slot: Hex): Promise<Address> {
    return getAddress(`0x${(await this.#node.client.getStorageAt({ address, slot }))!.slice(-40)}`)
  }

  /** It has 6 decimals. */
  async token(symbol = "USD"): Promise<Address> {
    const token = await this.deploy("Token")
    await this.send(token, "initialize(string)", symbol)
    return token
  }

  timelock(): Promise<Address> {
    const types = "uint256, address[], address[], address"
    return this.deploy(openZeppelin("TimelockController"), types, 3600n, [ACCOUNT], [ACCOUNT], ACCOUNT)
  }

  safeSingleton(version: SafeVersion): Promise<Address> {
    return this.deploy(safeArtifact(version, "", "Safe"))
  }

  /** Makes the first account the only owner. */
  static readonly SAFE_SETUP = callData(
    "setup(address[],uint256,address,bytes,address,address,uint256,address)",
    [ACCOUNT],
    1n,
    zeroAddress,
    "0x",
    zeroAddress,
    zeroAddress,
    0n,
    zeroAddress,
  )

  async safe(version: SafeVersion): Promise<Address> {
    const singleton = await this.safeSingleton(version)
    const safe = await this.deploy(safeArtifact(version, "proxies/", "SafeProxy"), "address", singleton)
    await this.transact({ to: safe, data: StandardContracts.SAFE_SETUP })
    return safe
  }

  /** The transaction with which Safe's factory deploys a Safe. A call of it returns that Safe's address. */
  async safeCreation() {
    const singleton = await this.safeSingleton("1.4.1")
    const to = await this.deploy(safeArtifact("1.4.1", "proxies/", "SafeProxyFactory"))
    return {
      to,
      data: callData("createProxyWithNonce(address,bytes,uint256)", singleton, StandardContracts.SAFE_SETUP, 0n),
    }
  }

  /** A Safe at an address that the manual names. */
  async safeAt(address: Address): Promise<void> {
    const { client } = this.#node
    const bytecode = await client.getCode({ address: await this.safeSingleton("1.4.1") })
    await client.setCode({ address, bytecode: bytecode! })
    await this.transact({ to: address, data: StandardContracts.SAFE_SETUP })
  }

  /** The owner sends it, which counts as its signature. */
  execute(safe: Address, to: Address, data: Hex, value = 0n) {
    return this.send(
      safe,
      "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
      to,
      value,
      data,
      0,
      0n,
      0n,
      0n,
      zeroAddress,
      zeroAddress,
      `${pad(ACCOUNT)}${"00".repeat(32)}01`,
    )
  }

  /** A proxy of a kind that inspections name. `init` is its first call. */
  async behind(kind: string, implementation: Address, init: Hex): Promise<Address> {
    if (kind === "eip-1967") {
      const types = "address, address, bytes"
      return this.deploy(openZeppelin("TransparentUpgradeableProxy"), types, implementation, ACCOUNT, init)
    }
    if (kind === "beacon") {
      const beacon = await this.deploy(openZeppelin("UpgradeableBeacon"), "address, address", implementation, ACCOUNT)
      return this.deploy(openZeppelin("BeaconProxy"), "address, bytes", beacon, init)
    }
    const name = ({ zeppelinos: "ZeppelinOsProxy", "eip-1822": "Eip1822Proxy", diamond: "Diamond" } as const)[kind]
    const proxy = await (name === undefined ? this.clone(implementation) : this.deploy(name, "address", implementation))
    await this.transact({ to: proxy, data: init })
    return proxy
  }

  async clone(implementation: Address): Promise<Address> {
    const cloner = await this.deploy("Cloner")
    await this.send(cloner, "clone(address)", implementation)
    return this.addressIn(cloner, "0x0")
  }
}
