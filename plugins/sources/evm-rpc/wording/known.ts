import { decodeAbiParameters, keccak256, stringToBytes, toFunctionSelector } from "viem/utils"
import { firstFew, formatAmount, formatDuration, type Json } from "../../../../core/plugin/index.ts"
import { plainValue, type Value, valuesOf, ZERO_ADDRESS } from "../../../shared/worded-values.ts"
import { isWord } from "../wire/abi.ts"
import { coinValue, type Context } from "./context.ts"
import type { Decoded } from "./event.ts"
import { ZERO_HASH } from "./roles.ts"
import { declaredCall, roleNamer } from "./vocabulary.ts"

/* What the events and functions of widely used contracts mean. */

const FUNCTIONS = `acceptOwnership() addOwnerWithThreshold(address,uint256) approve(address,uint256) changeAdmin(address)
  changeThreshold(uint256) disableModule(address,address) enableModule(address)
  execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes) grantRole(bytes32,address)
  mint(address,uint256) multicall(bytes[]) pause() removeOwner(address,address,uint256) renounceOwnership()
  revokeRole(bytes32,address) setGuard(address) swapOwner(address,address,address)
  transfer(address,uint256) transferFrom(address,address,uint256) transferOwnership(address) unpause() updateDelay(uint256)
  upgrade(address,address) upgradeAndCall(address,address,bytes) upgradeTo(address) upgradeToAndCall(address,bytes)`

let functions: ReadonlyMap<string, string> | undefined

/** The signature of the well-known function that a lower-case input calls. */
export const functionOfInput = (input: string): string | undefined => {
  functions ??= new Map(FUNCTIONS.split(/\s+/).map((signature) => [toFunctionSelector(signature), signature]))
  return functions.get(input.slice(0, 10))
}

/** What an input calls: a function of the ABI of `contract` or a well-known one, or else the first four bytes. */
export const calledBy = (contract: string, input: string, context: Context): Required<Meaning> => {
  const declared = declaredCall(contract, input, context)
  if (declared !== undefined) return declared
  const [name, types = ""] = functionOfInput(input)?.split(/[()]/) ?? [`function ${input.slice(0, 10)}`]
  const words = types.split(",")
  if (!words.every(isWord) || input.length < 10 + 64 * words.length) return { text: name!, values: [] }
  const values = decodeAbiParameters(
    words.map((type) => ({ type })),
    `0x${input.slice(10, 10 + 64 * words.length)}`,
  ).flatMap((value, i) =>
    valuesOf(`${name} #${i}`, String(value), undefined, context).map(roleNamer(contract, context)),
  )
  return { text: `${name}(${values.map(({ short }) => short).join(", ")})`, values }
}

/** What an event says, and its arguments in their units. */
interface Meaning {
  readonly text: string
  readonly values?: ReadonlyArray<Value>
}

/**
 * Says what one well-known event means. Arguments are taken by position, because contracts name them as they like.
 * `written` has them as the event does.
 */
type Explain = (args: ReadonlyArray<Value>, context: Context, written: ReadonlyArray<Json>) => Meaning | undefined

/** Makes the meaning of an event from a template, in which `{0}` stands for the first argument. */
const saying =
  (text: string) =>
  (args: ReadonlyArray<Value>): Meaning => ({
    text: text.replaceAll(/\{(\d)\}/g, (_, i: string) => args[Number(i)]!.short),
  })

const secondsValue = (value: Value): Value =>
  value.quantity === undefined || value.quantity > 1e12
    ? value
    : plainValue(value.name, formatDuration(Number(value.quantity) * 1000))

const timelockCall: Explain = ([id, index, target, wei, data, predecessor, seconds], context, written) => {
  if (wei!.quantity === undefined) return undefined
  const value = coinValue(wei!.name, `${wei!.quantity}`, context)
  const paying = value.quantity === 0n ? "" : ` with ${value.short}`
  const [address, , input] = written.slice(2)
  const called = calledBy(String(address), String(input), context)
  const what =
    data!.value === "0x" ? `${value.short} to ${target!.short}` : `${called.text} on ${target!.short}${paying}`
  const values = [target!, ...called.values, value, data!, id!, index!]
  if (seconds === undefined) return { text: what, values }
  const delay = secondsValue(seconds)
  const after = predecessor!.value === ZERO_HASH ? plainValue(predecessor!.name, "none") : predecessor!
  return { text: `${what} can run in ${delay.short}`, values: [delay, ...values, after] }
}

/**
 * Words a swap from what the pool gained of each token. It uses base units, because the pool's events do not tell the
 * decimals.
 */
const swap = (amounts: ReadonlyArray<bigint | undefined>, to: Value): Meaning | undefined => {
  const [first = 0n, second = 0n] = amounts
  if (first * second >= 0n) return undefined
  const [paid, got] = first > 0n ? [0, 1] : [1, 0]
  const size = (i: number) => `${formatAmount(amounts[i]! < 0n ? -amounts[i]! : amounts[i]!)} of token${i}`
  return { text: `${size(paid)} in, ${size(got)} out to ${to.short} (base units)` }
}

const net = (into: Value | undefined, out: Value | undefined): bigint => (into?.quantity ?? 0n) - (out?.quantity ?? 0n)

/** Names the bits that are set in a mask of pause switches, as EigenLayer has them. */
const switchesIn = (bits: bigint): string => {
  const on = [...bits.toString(2)].toReversed().flatMap((bit, i) => (bit === "1" ? [`${i}`] : []))
  return on.length === 256 ? "everything" : `the switch${on.length === 1 ? "" : "es"} ${firstFew(on, 8)}`
}

/**
 * Words a pause event that logs a mask of switches. Other contracts log a time in that place, so here the argument's
 * name counts.
 */
const pauseOf =
  (some: (switches: string) => string, none: string): Explain =>
  ([account, status]) =>
    /^(?:switches|newPausedStatus)$/.test(status!.name)
      ? { text: `${account!.short} ${status!.quantity ? some(switchesIn(status!.quantity)) : none}` }
      : undefined

const EVENTS: Readonly<Record<string, Explain>> = {
  "OwnershipTransferred(address,address)": (args) =>
    saying(
      args[1]!.value.includes(ZERO_ADDRESS)
        ? "{0} gave up ownership, and nobody has it now"
        : "the owner is now {1}, was {0}",
    )(args),
  "OwnershipTransferStarted(address,address)": saying("{0} offers ownership to {1}"),
  "OwnershipTransferRequested(address,address)": saying("{0} offers ownership to {1}"),
  "LogSetOwner(address)": saying("the owner is now {0}"),
  "NewAdmin(address)": saying("the admin is now {0}"),
  "NewAdmin(address,address)": saying("the admin is now {1}, was {0}"),
  "NewImplementation(address,address)": saying("the implementation is now {1}, was {0}"),
  "AddressSet(string,address,address)": saying("the address is now {1}, was {2}"),
  "RoleGranted(uint64,address,uint32,uint48,bool)": saying("{1} got the role {0}"),
  "RoleRevoked(uint64,address)": saying("{1} lost the role {0}"),
  "ChangedMasterCopy(address)": saying("its code was replaced by {0}"),
  "RoleGranted(bytes32,address,address)": saying("{1} got the role {0} from {2}"),
  "RoleRevoked(bytes32,address,address)": saying("{2} took the role {0} from {1}"),
  "RoleAdminChanged(bytes32,bytes32,bytes32)": saying("the role {0} is now managed by {2}, was {1}"),
  "MinterAdded(address)": saying("{0} is now a minter"),
  "MinterRemoved(address)": saying("{0} is no longer a minter"),
  "PauserAdded(address)": saying("{0} is now a pauser"),
  "PauserRemoved(address)": saying("{0} is no longer a pauser"),
  "Upgraded(address)": saying("the implementation is now {0}"),
  "BeaconUpgraded(address)": saying("the beacon is now {0}"),
  "AdminChanged(address,address)": saying("the admin is now {1}, was {0}"),
  "Paused(address)": saying("{0} paused it"),
  "Unpaused(address)": saying("{0} ended the pause"),
  "Paused(address,uint256)": pauseOf((switches) => `paused ${switches}`, "paused nothing"),
  "Unpaused(address,uint256)": pauseOf((switches) => `left ${switches} paused`, "ended the pause"),
  "ApprovalForAll(address,address,bool)": (args) =>
    saying(`{0} ${args[2]!.value === "true" ? "lets" : "no longer lets"} {1} move all its tokens`)(args),
  "AddedOwner(address)": saying("{0} is now an owner"),
  "RemovedOwner(address)": saying("{0} is no longer an owner"),
  "ChangedThreshold(uint256)": saying("the threshold is now {0}"),
  "ExecutionSuccess(bytes32,uint256)": saying("Safe transaction {0} was executed"),
  "ExecutionFailure(bytes32,uint256)": saying("Safe transaction {0} failed"),
  "CallScheduled(bytes32,uint256,address,uint256,bytes,bytes32,uint256)": timelockCall,
  "CallExecuted(bytes32,uint256,address,uint256,bytes)": timelockCall,
  "MinDelayChange(uint256,uint256)": (args) => {
    const values = args.map(secondsValue)
    return { text: `the delay is now ${values[1]!.short}, was ${values[0]!.short}`, values }
  },
  "Swap(address,address,int256,int256,uint160,uint128,int24)": ([, to, first, second]) =>
    swap([first!.quantity, second!.quantity], to!),
  "Swap(address,uint256,uint256,uint256,uint256,address)": ([, in0, in1, out0, out1, to]) =>
    swap([net(in0, out0), net(in1, out1)], to!),
}

/** What a well-known event means; undefined for any other. */
export const meaningOf = (log: Decoded, args: ReadonlyArray<Value>, context: Context): Meaning | undefined =>
  EVENTS[log.signature]?.(args, context, Object.values(log.args))

const TOKEN_EVENTS = ["Transfer(address,address,uint256)", "Approval(address,address,uint256)"]

let events: ReadonlyMap<string, string> | undefined

/** The signature of the well-known event with this first topic. */
export const eventOfTopic = (topic: string): string | undefined => {
  events ??= new Map([...TOKEN_EVENTS, ...Object.keys(EVENTS)].map((one) => [keccak256(stringToBytes(one)), one]))
  return events.get(topic)
}
