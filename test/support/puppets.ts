/* Contracts that do as a test tells them. */
import { Effect } from "effect"
import {
  type Abi,
  type Address,
  encodeDeployData,
  encodeFunctionData,
  getAddress,
  type Hex,
  pad,
  parseAbi,
  toEventSelector,
  toHex,
} from "viem"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, type Anvil } from "./anvil.ts"
import artifacts from "./contracts/Puppet.json" with { type: "json" }

const abi: Abi = parseAbi([
  "constructor(string, uint8)",
  "function write((bytes32[], bytes)[])",
  "function pay(address, uint256)",
  "function fail(bytes)",
])

const TOPIC = toEventSelector(TRANSFER)

export const startPuppets = ({ client }: Anvil) => {
  const mined = (to: Address | null, data: Hex, value = 0n) =>
    Effect.promise(async () => {
      const hash = await client.sendTransaction({ account: ACCOUNT, to, data, value, gas: 10_000_000n })
      return client.waitForTransactionReceipt({ hash, pollingInterval: 10 })
    })
  const send = (to: Address, data: Hex, value?: bigint) =>
    Effect.map(mined(to, data, value), ({ transactionHash }) => transactionHash)
  return {
    send,
    deploy: (...args: [symbol: string, decimals: number]) =>
      Effect.map(
        mined(null, encodeDeployData({ abi, bytecode: artifacts.Puppet.bytecode as Hex, args })),
        ({ contractAddress }) => getAddress(contractAddress!),
      ),
    act: (puppet: Address, functionName: string, args: ReadonlyArray<unknown>, value?: bigint) =>
      send(puppet, encodeFunctionData({ abi, functionName, args }), value),
    /** A log for `write`. */
    transfer: (from: Address, to: Address, value: bigint) => [[TOPIC, pad(from), pad(to)], toHex(value, { size: 32 })],
  }
}
