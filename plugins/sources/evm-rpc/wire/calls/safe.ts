import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import type { Log } from "../logs.ts"
import { ZERO_ADDRESS } from "../values.ts"
import { type ContractCall, plainCall } from "./announced.ts"
import { type Arguments, hashOfText, readArguments, selectorOf } from "./arguments.ts"

/* A Safe's events do not say what ran, and an input can hold transactions that never ran. So each needs a proof. */

export const BY_OWNERS = ["ExecutionSuccess(bytes32,uint256)", "ExecutionFailure(bytes32,uint256)"]
export const BY_MODULE = ["ExecutionFromModuleSuccess(address)", "ExecutionFromModuleFailure(address)"]

export const EXEC_TRANSACTION =
  "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)"
export const FROM_MODULE = ["", "ReturnData"].map(
  (end) => `execTransactionFromModule${end}(address,uint256,bytes,uint8)`,
)

/**
 * The event with the whole transaction that a Safe's owners have run. Only the singletons for rollups, SafeL2, log it.
 */
const OWNERS_LOG =
  "SafeMultiSigTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes,bytes)"
const MODULE_LOG = "SafeModuleTransaction(address,address,uint256,bytes,uint8)"

const SAFE_TX =
  "SafeTx(address to,uint256 value,bytes data,uint8 operation,uint256 safeTxGas,uint256 baseGas,uint256 gasPrice,address gasToken,address refundReceiver,uint256 nonce)"

/** The slot of a Safe's nonce. Unlike `nonce()`, it can still be read when a transaction has replaced the Safe's code. */
export const NONCE_SLOT = `0x${"5".padStart(64, "0")}`

/**
 * The most Safe transactions that are looked at in one transaction of the chain. `MAX_TRIES` bounds the hashes that are
 * tried.
 */
const MAX_CANDIDATES = 64
const MAX_TRIES = 2048

/** A transaction of the chain. */
export interface Carrier {
  readonly from: string | null
  readonly to: string | null
  readonly input: string
  /** The transaction's logs; empty if they are not known. */
  readonly logs: ReadonlyArray<Log>
}

export interface SafeTransaction {
  readonly call: ContractCall
  readonly gas: ReadonlyArray<bigint>
  readonly gasToken: string
  readonly refundReceiver: string
}

export const safeCall = (args: Arguments, first = 0): ContractCall => ({
  ...plainCall(args.address(first), args.integer(first + 1), args.bytes(first + 2)),
  via: args.integer(first + 3, 8) === 0n ? "call" : "delegatecall",
})

const safeTransaction = (args: Arguments): SafeTransaction => ({
  call: safeCall(args),
  gas: [4, 5, 6].map((i) => args.integer(i)),
  gasToken: args.address(7),
  refundReceiver: args.address(8),
})

const wordsOf = (...values: ReadonlyArray<string | bigint | number>): string =>
  values.map((value) => BigInt(value).toString(16).padStart(64, "0")).join("")

const hashOf = (...values: ReadonlyArray<string | bigint | number>) => keccak256(`0x${wordsOf(...values)}`)

/** The EIP-712 domain of a Safe. Before version 1.3.0 it has no chain, for which `chainId` is null. */
export const domainOf = (safe: string, chainId: number | null): string =>
  chainId === null
    ? hashOf(hashOfText("EIP712Domain(address verifyingContract)"), safe)
    : hashOf(hashOfText("EIP712Domain(uint256 chainId,address verifyingContract)"), chainId, safe)

/** The EIP-712 hash of a transaction's fields, which a hardware wallet shows as the message hash. */
export const messageHashOf = (
  { call, gas, gasToken, refundReceiver }: SafeTransaction,
  nonce: bigint,
  dataHash: string = keccak256(call.input as Hex),
): string => {
  const operation = call.via === "call" ? 0 : 1
  return hashOf(hashOfText(SAFE_TX), call.to, call.value, dataHash, operation, ...gas, gasToken, refundReceiver, nonce)
}

/** The bytes that the owners of a Safe sign. Their hash is the `safeTxHash`. */
export const signedBytesOf = (domain: string, messageHash: string): Hex => `0x1901${wordsOf(domain, messageHash)}`

/** The call with which a Safe pays `payment` for the gas of a transaction. */
export const refundOf = ({ gasToken }: SafeTransaction, receiver: string, payment: bigint): ContractCall => ({
  ...(gasToken === ZERO_ADDRESS
    ? plainCall(receiver, payment, "0x")
    : plainCall(gasToken, 0n, selectorOf("transfer(address,uint256)") + wordsOf(receiver, payment))),
  via: "refund",
})

/** Finds what Safes ran in one transaction of the chain. */
export class Executions {
  readonly #carrier: Carrier
  readonly #logs: ReadonlyMap<string | undefined, ReadonlyArray<Log>>
  #candidates: ReadonlyArray<readonly [SafeTransaction, dataHash: string]> | undefined
  #tries = 0

  constructor(carrier: Carrier) {
    this.#carrier = carrier
    this.#logs = Map.groupBy(carrier.logs, ({ topics }) => topics[0]?.toLowerCase())
  }

  /** The data of these events, of one Safe or of all. */
  #logged(events: ReadonlyArray<string>, safe?: string): ReadonlyArray<string> {
    return events
      .flatMap((event) => this.#logs.get(hashOfText(event)) ?? [])
      .filter(({ address }) => safe === undefined || address === safe)
      .map(({ data }) => data.slice(2).toLowerCase())
  }

  #isSentTo(safe: string, functions: ReadonlyArray<string>): boolean {
    const { to, input } = this.#carrier
    return to === safe && functions.some((signature) => input.startsWith(selectorOf(signature)))
  }

  /** The call that a module made through a Safe. It has no hash, so it is known only if it was the only one. */
  ofModule(safe: string): ContractCall | undefined {
    if (this.#logged(BY_MODULE, safe).length !== 1) return undefined
    if (this.#isSentTo(safe, FROM_MODULE)) return readArguments(this.#carrier.input.slice(10), safeCall)
    const logged = this.#logged([MODULE_LOG], safe)
    return logged.length === 1 ? readArguments(logged[0]!, (args) => safeCall(args, 1)) : undefined
  }

  /** The transaction that was sent straight to the Safe, if it ran no other. */
  direct(safe: string): SafeTransaction | undefined {
    return this.#isSentTo(safe, [EXEC_TRANSACTION]) && this.#logged(BY_OWNERS, safe).length === 1
      ? readArguments(this.#carrier.input.slice(10), safeTransaction)
      : undefined
  }

  /** What looks like a Safe transaction, anywhere in the input or in a log. */
  get candidates() {
    const { input } = this.#carrier
    return (this.#candidates ??= [
      ...this.#logged([OWNERS_LOG]),
      ...input
        .matchAll(new RegExp(selectorOf(EXEC_TRANSACTION).slice(2), "g"))
        .take(MAX_CANDIDATES)
        .map(({ index }) => input.slice(index + 8)),
    ]
      .slice(0, MAX_CANDIDATES)
      .flatMap((digits) => readArguments(digits, safeTransaction) ?? [])
      .map((one) => [one, keccak256(one.call.input as Hex)] as const))
  }

  /** The candidate that has the hash which the Safe logged, with some nonce below `nextNonce`. */
  withHash(safe: string, hash: string, chainId: number, nextNonce: bigint): SafeTransaction | undefined {
    const domains = [domainOf(safe, chainId), domainOf(safe, null)]
    for (let nonce = nextNonce - 1n; nonce >= 0n && this.candidates.length > 0; nonce--)
      for (const [candidate, dataHash] of this.candidates) {
        if (++this.#tries > MAX_TRIES) return undefined
        const message = messageHashOf(candidate, nonce, dataHash)
        if (domains.some((domain) => keccak256(signedBytesOf(domain, message)) === hash)) return candidate
      }
    return undefined
  }

  /** A transaction's call, and its refund of `payment`. */
  callsOf(transaction: SafeTransaction, payment: bigint): ReadonlyArray<ContractCall> {
    const { call, refundReceiver } = transaction
    if (payment === 0n) return [call]
    const receiver = refundReceiver === ZERO_ADDRESS ? (this.#carrier.from ?? ZERO_ADDRESS) : refundReceiver
    return [call, refundOf(transaction, receiver, payment)]
  }
}
