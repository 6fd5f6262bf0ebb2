/* Encodes the transactions and batches of a real Safe. */
import { createRequire } from "node:module"
import { type Address, concat, encodePacked, type Hex, pad, size, zeroAddress } from "viem"
import { ACCOUNT } from "./anvil.ts"
import { callData } from "./standard-contracts.ts"

/** The receiver of refunds. */
export const BOB = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

export const artifact = (version: string, folder: string, name: string) =>
  createRequire(import.meta.url)(`safe-${version}/build/artifacts/contracts/${folder}${name}.sol/${name}.json`)

export interface Call {
  readonly to: Address
  readonly value?: bigint
  readonly data?: Hex
  readonly operation?: number
}

/** The owner must be the caller, which counts as its signature. */
export const execution = (
  { to, value = 0n, data = "0x", operation = 0 }: Call,
  owner: Address = ACCOUNT,
  refund?: Address,
) =>
  callData(
    "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
    to,
    value,
    data,
    operation,
    ...(refund === undefined ? [0n, 0n, 0n, zeroAddress, zeroAddress] : [100_000n, 900_000n, 10n ** 6n, refund, BOB]),
    `${pad(owner)}${"00".repeat(32)}01`,
  )

export const batch = (multiSend: Address, calls: ReadonlyArray<Call>, tail: Hex = "0x"): Call => {
  const entries = calls.map(({ to, value = 0n, data = "0x", operation = 0 }) =>
    encodePacked(["uint8", "address", "uint256", "uint256", "bytes"], [operation, to, value, BigInt(size(data)), data]),
  )
  return { to: multiSend, operation: 1, data: callData("multiSend(bytes)", concat([...entries, tail])) }
}
