import { createRequire } from "node:module"
import { Effect } from "effect"
import { type Address, concat, type Hex, keccak256, parseEther, parseUnits, toHex, zeroAddress } from "viem"
import { type PrivateKeyAccount, privateKeyToAccount } from "viem/accounts"
import { type Anvil, anvil } from "../support/anvil.ts"
import { DAY } from "../support/constants.ts"
import standIns from "../support/contracts/Incidents.json" with { type: "json" }
import { callData, openZeppelin, StandardContracts } from "../support/standard-contracts.ts"

export const BLOCK_SECONDS = 12

export interface Call {
  readonly to: Address
  readonly data?: Hex
  readonly value?: bigint
}

export interface Transaction extends Call {
  readonly from: Address
  readonly reverts?: boolean
}

export const call = (to: Address, signature: string, ...args: ReadonlyArray<unknown>): Call => ({
  to,
  data: callData(signature, ...args),
})

export const pay = (to: Address, ether: number): Call => ({ to, value: parseEther(ether.toFixed(9)) })

/** Lets a puppet make these calls. */
export const through = (puppet: Address, ...calls: ReadonlyArray<Call>): Call =>
  call(
    puppet,
    "run((address,uint256,bytes)[])",
    calls.map(({ to, value = 0n, data = "0x" }) => [to, value, data]),
  )

export const by = (from: Address, made: Call): Transaction => ({ from, ...made })

/** The calls of an `Asset`, in whole tokens. */
export const tokenAt = (address: Address, decimals: number) => {
  const units = (amount: number) => parseUnits(String(amount), decimals)
  const withAmount = (name: string) => (party: Address, amount: number) =>
    call(address, `${name}(address,uint256)`, party, units(amount))
  const between = (name: string) => (from: Address, to: Address, amount: number) =>
    call(address, `${name}(address,address,uint256)`, from, to, units(amount))
  return {
    address,
    units,
    mint: withAmount("mint"),
    burn: withAmount("burn"),
    transfer: withAmount("transfer"),
    approve: withAmount("approve"),
    approveAll: (spender: Address) => call(address, "approve(address,uint256)", spender, 2n ** 256n - 1n),
    transferFrom: between("transferFrom"),
    move: between("move"),
  }
}
export type Token = ReturnType<typeof tokenAt>

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"
const SAFE_PROXY = "safe-1.3.0/build/artifacts/contracts/proxies/GnosisSafeProxy.sol/GnosisSafeProxy.json"
const SAFE_TRANSACTION = "address,uint256,bytes,uint8,uint256,uint256,uint256,address,address"

/** A chain with a made-up clock. Until `stopMining`, each transaction is mined at once. */
export class Chain extends StandardContracts {
  readonly url: string
  readonly client: Anvil["client"]
  #keys = 0

  constructor(node: Anvil) {
    super(node)
    this.url = node.url
    this.client = node.client
  }

  #newKey(): PrivateKeyAccount {
    return privateKeyToAccount(keccak256(toHex(`account ${this.#keys++}`)))
  }

  async fund(address: Address, ether: number): Promise<Address> {
    await this.client.setBalance({ address, value: parseEther(String(ether)) })
    return address
  }

  /** An account that nobody else uses. */
  wallet(ether = 10): Promise<Address> {
    return this.fund(this.#newKey().address, ether)
  }

  standIn(name: keyof typeof standIns, types = "", ...args: ReadonlyArray<unknown>): Promise<Address> {
    return this.deploy(standIns[name], types, ...args)
  }

  /** A token, of which a stranger holds all that he has not paid to `holders`. */
  async asset(symbol: string, decimals: number, supply: number, holders: Readonly<Record<Address, number>> = {}) {
    const token = tokenAt(await this.standIn("Asset", "string, uint8", symbol, decimals), decimals)
    const account = await this.wallet()
    await this.transact(token.mint(account, supply))
    for (const [holder, amount] of Object.entries(holders))
      await this.transact({ account, ...token.transfer(holder as Address, amount) })
    return token
  }

  /** OpenZeppelin's transparent proxy, and the ProxyAdmin that it creates. */
  async proxy(implementation: Address, owner: Address) {
    const artifact = openZeppelin("TransparentUpgradeableProxy")
    const address = await this.deploy(artifact, "address, address, bytes", implementation, owner, through(owner).data)
    return { address, admin: await this.addressIn(address, ADMIN_SLOT) }
  }

  /** A real Safe. Anybody can send what `signed` returns, in the order in which it was signed. */
  async multisig(threshold: number, of: number) {
    const keys = Array.from({ length: of }, () => this.#newKey()).toSorted((a, b) =>
      Number(BigInt(a.address) - BigInt(b.address)),
    )
    const singleton = await this.safeSingleton("1.3.0")
    const address = await this.deploy(createRequire(import.meta.url)(SAFE_PROXY), "address", singleton)
    const owners = keys.map((key) => key.address)
    const setup = "setup(address[],uint256,address,bytes,address,address,uint256,address)"
    await this.send(address, setup, owners, threshold, zeroAddress, "0x", zeroAddress, zeroAddress, 0, zeroAddress)
    let nonce = 0
    const signed = async ({ to, value = 0n, data = "0x" }: Call, operation: "call" | "delegate" = "call") => {
      const args = [to, value, data, operation === "call" ? 0 : 1, 0, 0, 0, zeroAddress, zeroAddress]
      const asked = call(address, `getTransactionHash(${SAFE_TRANSACTION},uint256)`, ...args, nonce++)
      const hash = (await this.client.call(asked)).data!
      const signatures = await Promise.all(keys.slice(0, threshold).map((key) => key.sign({ hash })))
      return call(address, `execTransaction(${SAFE_TRANSACTION},bytes)`, ...args, concat(signatures))
    }
    return { address, singleton, signed }
  }

  async stopMining(): Promise<void> {
    await this.client.setAutomine(false)
  }

  /** Mines a block at this time, in seconds. Throws unless each transaction ends as it says. */
  async mineAt(time: number, transactions: ReadonlyArray<Transaction> = []): Promise<void> {
    const request = (method: string, ...params: ReadonlyArray<unknown>) =>
      this.client.request<any>({ method, params }) as Promise<any>
    const sent = new Map<Hex, Transaction>()
    for (const transaction of transactions) {
      const { from, to, data, value = 0n } = transaction
      const fields = { from, to, data, value: toHex(value), gas: toHex(1_000_000), gasPrice: toHex(20e9) }
      sent.set(await request("eth_sendTransaction", fields), transaction)
    }
    await request("evm_mine", time)
    if (sent.size === 0) return
    for (const { transactionHash, status } of await request("eth_getBlockReceipts", "latest"))
      if ((status === "0x0") === (sent.get(transactionHash)!.reverts ?? false)) sent.delete(transactionHash)
    for (const { to, data } of sent.values()) throw new Error(`the call ${data?.slice(0, 10)} of ${to} went wrong`)
  }
}

/** A midnight, thirty days after the contracts were deployed. */
export const START = Date.UTC(2025, 0, 31) / 1000

/** Like a full node, it has only the state of the newest blocks. */
export const KEPT_STATES = 128

const FLAGS = `--auto-impersonate --order fifo --prune-history ${KEPT_STATES} --timestamp ${START - 30 * DAY}`

export const startChain = Effect.map(anvil(FLAGS.split(" ")), (node) => new Chain(node))
