/* Accounts with the modules of ERC-7579, from their makers' bytecode as Rhinestone's ModuleKit ships it. */
import { readFileSync } from "node:fs"
import { type Address, concat, encodeAbiParameters, getAddress, type Hex, pad, parseAbiParameters } from "viem"
import { zeroAddress, zeroHash } from "viem"
import type { Anvil } from "../anvil.ts"
import { programPath } from "../programs.ts"
import { callData, StandardContracts } from "../standard-contracts.ts"

export const VALIDATOR = 1
export const EXECUTOR = 2

/** The module that the tests install. */
const MODULE: Address = `0x${"75".repeat(20)}`

export const KERNEL_IMPLEMENTATION: Address = `0x${"74".repeat(20)}`
const ROOT_VALIDATOR: Address = `0x${"76".repeat(20)}`
const ENTRY_POINT = "0x0000000071727De22E5E9d8BAf0edAc6f37da032"

/** Code that answers every call with true, which passes as a module of any type. */
const ALWAYS_TRUE = "0x60015f5260205ff3"

const INSTALL = "installModule(uint256,address,bytes)"
const UNINSTALL = "uninstallModule(uint256,address,bytes)"

type Call = readonly [signature: string, ...args: ReadonlyArray<unknown>]

/** An account, and the calls of itself with which it changes `MODULE`. */
export interface ModularAccount {
  readonly address: Address
  readonly install: (type: number) => Call
  readonly uninstall: (type: number) => Call
}

const bytecodeOf = (maker: string, contract: string): Hex => {
  const source = readFileSync(`${programPath("modulekit")}/src/deployment/precompiles/${maker}Precompiles.sol`, "utf8")
  return `0x${new RegExp(`\\b${contract}_BYTECODE =\\s*hex"(\\w+)"`).exec(source)![1]}`
}

const encode = (types: string, ...values: ReadonlyArray<unknown>): Hex =>
  encodeAbiParameters(parseAbiParameters(types), values)

/** Sets up Kernel's implementation. This build is too large for a deployment, so a call runs its constructor. */
const placeKernelCode = async ({ client }: Anvil): Promise<Address> => {
  const address = KERNEL_IMPLEMENTATION
  await client.setCode({ address, bytecode: concat([bytecodeOf("Kernel", "KERNEL"), pad(ENTRY_POINT)]) })
  await client.setCode({ address, bytecode: (await client.call({ to: address })).data! })
  for (const module of [MODULE, ROOT_VALIDATOR]) await client.setCode({ address: module, bytecode: ALWAYS_TRUE })
  return address
}

const kernelAt = (address: Address): ModularAccount => ({
  address,
  install: (type) => [INSTALL, type, MODULE, concat([zeroAddress, encode("bytes, bytes, bytes", "0x", "0x", "0x")])],
  uninstall: (type) => [UNINSTALL, type, MODULE, "0x"],
})

const KERNEL_SETUP = callData(
  "initialize(bytes21,address,bytes,bytes,bytes[])",
  concat(["0x01", ROOT_VALIDATOR]),
  zeroAddress,
  "0x",
  "0x",
  [],
)

/** Deploys a Kernel account through its factory. */
export const deployKernel = async (chain: Anvil): Promise<ModularAccount> => {
  const contracts = new StandardContracts(chain)
  const bytecode = bytecodeOf("Kernel", "KERNEL_FACTORY")
  const factory = await contracts.deploy({ bytecode }, "address", await placeKernelCode(chain))
  const creation = { to: factory, data: callData("createAccount(bytes,bytes32)", KERNEL_SETUP, zeroHash) }
  const { data } = await chain.client.call(creation)
  await contracts.transact(creation)
  return kernelAt(getAddress(`0x${data!.slice(-40)}`))
}

/** Sets up a key's account that delegates to Kernel, as EIP-7702 allows. */
export const delegateToKernel = async (chain: Anvil): Promise<ModularAccount> => {
  const address: Address = `0x${"73".repeat(20)}`
  await chain.client.setCode({ address, bytecode: concat(["0xef0100", await placeKernelCode(chain)]) })
  await new StandardContracts(chain).transact({ to: address, data: KERNEL_SETUP })
  return kernelAt(address)
}

/** Makes the adapter Safe7579 a module and the fallback handler of a Safe. */
export const addSafe7579 = async (chain: Anvil, address: Address): Promise<ModularAccount> => {
  const contracts = new StandardContracts(chain)
  await chain.client.setCode({ address: MODULE, bytecode: ALWAYS_TRUE })
  const adapter = await contracts.deploy({ bytecode: bytecodeOf("Safe7579", "SAFE7579") })
  const initialize = `initializeAccount(${"(address,bytes)[],".repeat(4)}(address,address[],uint8))`
  for (const data of [
    callData("enableModule(address)", adapter),
    callData("setFallbackHandler(address)", adapter),
    callData(initialize, [], [], [], [], [zeroAddress, [], 0]),
  ])
    await contracts.execute(address, address, data)
  const headOfList = pad("0x1", { size: 20 })
  return {
    address,
    install: (type) => [INSTALL, type, MODULE, "0x"],
    uninstall: (type) => [UNINSTALL, type, MODULE, encode("address, bytes", headOfList, "0x")],
  }
}
