import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import { ZERO_ADDRESS } from "../values.ts"
import { type ContractCall, inputOf, plainCall } from "./announced.ts"
import { type Arguments, byFunction, readArguments } from "./arguments.ts"
import { EXEC_TRANSACTION, FROM_MODULE, safeCall } from "./safe.ts"

/* The calls inside a call. */

/** MultiSend and MultiSendCallOnly 1.5.0, which take the zero address for the Safe. */
const ZERO_IS_SELF = ["0x218543288004cd07832472d464648173c77d7eb7", "0xa83c336b20401af773b6219ba5027174338d1836"]

/** The addresses of MultiSend and MultiSendCallOnly up to 1.5.0, from the package @safe-global/safe-deployments. */
export const MULTI_SENDS: ReadonlyArray<string> = [
  ...ZERO_IS_SELF,
  "0x8d29be29923b68abfdd21e541b9374737b49cdad",
  "0xa238cbeb142c10ef7ad8442c6d1f9e89e07e7761",
  "0x998739bfdaadde7c933b942a68053933098f9eda",
  "0x0dfcccb95225ffb03c6fbb2559b530c2b7c8a912",
  "0x40a2accbd92bca938b02010e17a5b8929b49130d",
  "0xa1dabef33b3b82c7814b6d82a79e50f4ac44102b",
  "0xf220d3b4dfb23c4ade8c88e526c1353abacbc38f",
  "0x38869bf66a61cf6bdb996a6ae40d5853fd43b526",
  "0x309d0b190fecca8e1d5d8309a16f7e3cb133e885",
  "0x9641d764fc13c8b624c04430c7356c1c7c8102e2",
  "0x0408ef011960d02349d50286d20531229bcef773",
]

/**
 * The hashes of the code of MultiSend and MultiSendCallOnly 1.3.0 and 1.4.1, with zeros where MultiSend holds its own
 * address.
 */
const CODE_HASHES = new Set([
  "0xea3cd4564369cbf8fc26ee65c7f0ba817895866824160662a75f266ef84e45cf",
  "0xa9865ac2d9c7a1591619b188c4d88167b50df6cc0c5327fcbd1c8c75f7c066ad",
  "0xbe8c0a076af4c2555e37ce30e86a260c5d695e7f1f372621e64eb3b8f91afcea",
  "0xecd5bd14a08c5d2122379900b2f272bdf107a7e92423c10dd5fe3254386c9939",
])

export const isMultiSendCode = (address: string, code: string): boolean =>
  CODE_HASHES.has(keccak256(code.toLowerCase().replace(address.slice(2), ZERO_ADDRESS.slice(2)) as Hex))

/** Whether it is a delegate call of `multiSend(bytes)`. What that does depends on the code at `to`. */
export const looksLikeBatch = ({ via, input }: ContractCall): boolean =>
  via === "delegatecall" && input.startsWith("0x8d80ff0a")

/** Hex digits of an entry's operation, receiver, value and length. */
const HEAD = 2 + 40 + 64 + 64

/**
 * Unpacks the calls of a MultiSend batch. Undefined unless the entries end with the batch, because MultiSend would read
 * on in memory.
 */
const entriesOf = ({ to: code, input, through }: ContractCall, safe: string) => {
  const packed = readArguments(input.slice(10), (args) => args.bytes(0))
  if (packed === undefined) return undefined
  const calls: Array<ContractCall> = []
  let at = 2
  const take = (digits: number) => `0x${packed.slice(at, (at += digits))}`
  while (at + HEAD <= packed.length) {
    const operation = take(2)
    const written = take(40)
    const value = BigInt(take(64))
    const to = written === ZERO_ADDRESS && ZERO_IS_SELF.includes(code) ? (through ?? safe) : written
    const via = operation === "0x00" ? "call" : "delegatecall"
    calls.push({ via, to, value, input: take(2 * Number(take(64))), through })
  }
  return at === packed.length ? calls : undefined
}

type Forward = (args: Arguments, call: ContractCall) => ReadonlyArray<ContractCall>

const one: Forward = (args, { to }) => [{ ...plainCall(args.address(0), args.integer(1), args.bytes(2)), through: to }]

const several: Forward = (args, { to }) => {
  const values = args.list(1, (items, i) => items.integer(i))
  const inputs = args.list(2, (items, i) => items.bytes(i))
  return args.list(0, (items, i) => ({
    ...plainCall(items.address(i), values[i] ?? 0n, inputs[i] ?? "0x"),
    through: to,
  }))
}

const ofSafe: Forward = (args, { to }) => [{ ...safeCall(args), through: to }]

const ofManager: Forward = (args, { to }) => [{ ...plainCall(args.address(0), 0n, args.bytes(1)), through: to }]

const IN_MANAGER = { "schedule(address,bytes,uint48)": ofManager }

/** Finds the function that schedules a call in an AccessManager. */
export const schedulesInManager = byFunction(IN_MANAGER)

const SCHEDULING = {
  ...IN_MANAGER,
  "schedule(address,uint256,bytes,bytes32,bytes32,uint256)": one,
  "scheduleBatch(address[],uint256[],bytes[],bytes32,bytes32,uint256)": several,
}

const RUNNING = {
  "execute(address,uint256,bytes,bytes32,bytes32)": one,
  "executeBatch(address[],uint256[],bytes[],bytes32,bytes32)": several,
}

const ofCompound: Forward = (args) => [
  plainCall(args.address(0), args.integer(1), inputOf(args.bytes(2), args.bytes(3))),
]

/** Makes a function that returns the calls which one of these functions hands to a queue, as the queue would make them. */
const handedOverBy = (functions: Readonly<Record<string, Forward>>) => {
  const forwardOf = byFunction(functions)
  return (call: ContractCall): ReadonlyArray<ContractCall> => {
    const forward = call.via === "call" ? forwardOf(call.input)?.[1] : undefined
    return innerCalls(call, forward).map((inner) => ({ ...inner, through: null }))
  }
}

/** Returns the calls that a call schedules in the timelock or AccessManager at its `to`. */
export const scheduledBy = handedOverBy({
  ...SCHEDULING,
  "queueTransaction(address,uint256,string,bytes,uint256)": ofCompound,
})

/** Returns the calls that a call asks the queue at its `to` to run, once they have waited there. */
export const runBy = handedOverBy({
  ...RUNNING,
  "executeTransaction(address,uint256,string,bytes,uint256)": ofCompound,
  "execute(address[],uint256[],bytes[],bytes32)": several,
  "execute(address,bytes)": ofManager,
})

const MULTICALL = "multicall(bytes[])"

/** Finds the functions that ask a contract for further calls, now or later. */
export const forwarderOf = byFunction<Forward>({
  ...Object.fromEntries([EXEC_TRANSACTION, ...FROM_MODULE].map((signature) => [signature, ofSafe])),
  ...SCHEDULING,
  ...RUNNING,
  "execute(address,uint256,bytes)": one,
  "executeCall(address,bytes)": ofManager,
  "relay(address,uint256,bytes)": one,
  [MULTICALL]: (args, { to }) => args.list(0, (items, i) => ({ ...plainCall(to, 0n, items.bytes(i)), through: to })),
})

/** How many levels of nested calls are unpacked. A deeper call is listed as it is. */
const MAX_DEPTH = 4

/** Estimates the size of calls. Each takes at least a word besides its input. */
const sizeOf = (calls: ReadonlyArray<ContractCall>) => calls.reduce((size, { input }) => size + 64 + input.length, 0)

const innerCalls = (call: ContractCall, forward: Forward | undefined): ReadonlyArray<ContractCall> => {
  const inner = (forward && readArguments(call.input.slice(10), (args) => forward(args, call))) ?? []
  // Many offsets can point at the same bytes.
  return sizeOf(inner) > call.input.length ? [] : inner
}

/**
 * Returns the calls directly inside a call, each with the contract that makes it as its `through`. Whatever looks like a
 * batch is taken for one.
 */
export const partsOf = (call: ContractCall, caller: string): ReadonlyArray<ContractCall> => {
  if (call.via !== "call") return (looksLikeBatch(call) && entriesOf(call, caller)) || []
  const [signature, forward] = forwarderOf(call.input) ?? []
  const inner = innerCalls(call, forward)
  // The calls inside a `multicall` keep their sender.
  return signature === MULTICALL ? inner.map((part) => ({ ...part, through: call.through })) : inner
}

/**
 * Replaces each batch by its calls, and adds after a call those that it asks for. What is malformed or too deep stays
 * as it is.
 *
 * @param multiSends the addresses that are known to have MultiSend's code
 */
export const unpack = (
  calls: ReadonlyArray<ContractCall>,
  caller: string,
  multiSends: ReadonlySet<string>,
  depth = 0,
): ReadonlyArray<ContractCall> =>
  calls.flatMap((call) => {
    if (depth === MAX_DEPTH) return [call]
    const entries = looksLikeBatch(call) && multiSends.has(call.to) ? entriesOf(call, caller) : undefined
    if (entries !== undefined) return unpack(entries, caller, multiSends, depth + 1)
    const forward = call.via === "call" ? forwarderOf(call.input)?.[1] : undefined
    return [call, ...unpack(innerCalls(call, forward), caller, multiSends, depth + 1)]
  })

/** Unpacks calls without reading any code, by taking the target of each outermost batch for a MultiSend. */
export const unpackPresumed = (calls: ReadonlyArray<ContractCall>, caller: string): ReadonlyArray<ContractCall> =>
  unpack(calls, caller, new Set([...MULTI_SENDS, ...unpack(calls, caller, new Set()).map(({ to }) => to)]))
