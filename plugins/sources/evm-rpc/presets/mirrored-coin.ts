/* Some chains log payments of their coin as the `Transfer` of a token, which a monitor of all tokens would report again. */
import { isListReference, type Overlap, type Repetition } from "../../../../core/plugin/index.ts"
import { knownChain } from "../chains/table.ts"
import { eventsOf } from "../selectors/event.ts"
import type { WatchedEvent } from "../selectors/log-event.ts"
import type { Selector } from "../selectors/selector.ts"
import { ARC_TOKEN, BOOTLOADER, POLYGON_TOKEN, SYSTEM_ADDRESS, ZK_BASE_TOKEN } from "../wire/coin-logs.ts"
import { TRANSFER_TOPIC } from "../wire/token-transfer.ts"

/** Which payments of coin other monitors report: a transaction's own value, also what a Safe logs, or all in traces. */
export type CoinReach = (typeof REACHES)[number]

const REACHES = ["transaction", "safe", "any"] as const

const isOneOf = (addresses: ReadonlyArray<string>) => `address in ['${addresses.join("', '")}']`

const IS_OWN_VALUE =
  "has(transaction.to) && transaction.to == args.to && transaction.from == args.from && transaction.value == args.value"

/** The coin's token contract, if other monitors report the payments that are made through it. */
const coinTokenOf = (chainId: number, reach: CoinReach): string | undefined => {
  if (reach === "transaction") return undefined
  const chain = knownChain(chainId)
  // Celo's token moves the coin without a call of the receiver, so a Safe logs nothing.
  return chain?.family === "polygon" ? POLYGON_TOKEN : reach === "any" ? chain?.celoToken : undefined
}

/** A condition for the `Transfer` logs that are no deposit of their own. With the reach `transaction`, it reads that field. */
export const repeatsCoin = (chainId: number, reach: CoinReach): string => {
  if (reach === "transaction") {
    const ofArc = knownChain(chainId)?.family === "arc" ? `address == '${ARC_TOKEN}' || ` : ""
    return `${ofArc}${isOneOf([ZK_BASE_TOKEN, SYSTEM_ADDRESS])} && (args.from == '${BOOTLOADER}' || ${IS_OWN_VALUE})`
  }
  const own = coinTokenOf(chainId, reach)
  return isOneOf([ZK_BASE_TOKEN, SYSTEM_ADDRESS, ...(own === undefined ? [] : [own])])
}

/** The addresses and lists that a selector names on one side of a payment, such as `to 0x…` or `from list hot`. */
const partiesOf = (side: "from" | "to", written: unknown): ReadonlyArray<string> =>
  isListReference(written)
    ? [`${side} list ${written.list}`]
    : [written].flat().flatMap((one) => (typeof one === "string" ? [`${side} ${one.toLowerCase()}`] : []))

const groupsOf = (reach: CoinReach, parties: ReadonlyArray<string>) => parties.map((party) => `${reach} ${party}`)

/**
 * Returns the overlap of a monitor of the coin, which reports the payments of its own reach and those of the smaller
 * ones.
 */
const reporting = (reach: CoinReach, parties: ReadonlyArray<string>): Overlap => ({
  reports: REACHES.slice(0, REACHES.indexOf(reach) + 1).flatMap((one) => groupsOf(one, parties)),
  repeats: [],
})

/** An address that may log payments of coin on a chain. */
interface Mirror {
  readonly address: string
  /** The least reach with which a monitor of the coin reports some of these payments too. */
  readonly reach: CoinReach
  /** Whether the chain is known to have these logs, now or after a scheduled upgrade. */
  readonly isKnown: boolean
}

const mirrorsOf = (chainId: number): ReadonlyArray<Mirror> => {
  const chain = knownChain(chainId)
  const ofToken = REACHES.flatMap((reach) => {
    const address = coinTokenOf(chainId, reach)
    return address === undefined ? [] : [{ address, reach, isKnown: true }]
  })
  return [
    { address: SYSTEM_ADDRESS, reach: "transaction", isKnown: chain?.coinLogs === "eip-7708" },
    { address: ZK_BASE_TOKEN, reach: "transaction", isKnown: chain?.coinLogs === "zk-stack" },
    ...ofToken.slice(0, 1),
  ]
}

/** The condition with which a predicate leaves out all logs of a mirror. */
const exclusionOf = (mirror: string): string => `address != '${mirror}'`

const reasonFor = (mirror: string): string =>
  `${mirror === SYSTEM_ADDRESS ? "on a chain with EIP-7708, " : ""}${mirror} logs payments of coin as a Transfer; ` +
  `add \`${exclusionOf(mirror)}\` to this monitor's predicate, or list your tokens under address. ` +
  'With include: ["payment"] in both monitors, receive and Action.whileStanding count such a payment once'

/** Matches a predicate that reads `address` or `token`, and so may choose its tokens in a way that only a match can show. */
const CHOOSES_TOKENS = /(?<![.\w])(?:address|token)\b/

/** Whether the text of a predicate shows that it lets some logs of a mirror through. If not, a match can still show it. */
const visiblyPasses = (predicate: string, mirror: string): boolean => {
  const lowerCase = predicate.toLowerCase()
  if (lowerCase.includes(exclusionOf(mirror))) return false
  const isOfPreset = predicate.includes(`'${ZK_BASE_TOKEN}', '${SYSTEM_ADDRESS}'`)
  if (!isOfPreset) return !CHOOSES_TOKENS.test(predicate)
  return !lowerCase.includes(mirror) || predicate.includes(IS_OWN_VALUE)
}

const repetitionOf = (
  { address, reach, isKnown }: Mirror,
  parties: ReadonlyArray<string>,
  predicate: string,
): Repetition => {
  // A predicate that compares a mirror's logs with their transaction, as the preset's does, keeps only what contracts pay.
  const omitsOwnValue = predicate.toLowerCase().includes(address) && /\btransaction\./.test(predicate)
  return {
    groups: groupsOf(omitsOwnValue && reach === "transaction" ? "safe" : reach, parties),
    field: "address",
    value: address,
    isExpected: isKnown && visiblyPasses(predicate, address),
    reason: reasonFor(address),
  }
}

const isTokenTransfer = ({ topic0, topics }: WatchedEvent): boolean => topic0 === TRANSFER_TOPIC && topics === 3

/**
 * How a monitor overlaps with others. A monitor of the transfers of all tokens repeats the payments of a monitor of the
 * coin, if both name the same address or list as the receiver, or as the sender.
 */
export const coinOverlapOf = (selector: Selector, chainId: number, predicate: string | null): Overlap | undefined => {
  if (selector.kind === "native_transfer")
    return reporting(selector.depth, [...partiesOf("from", selector.from), ...partiesOf("to", selector.to)])
  if (selector.kind !== "event") return undefined
  if (selector.address !== undefined) {
    // Only the text is searched, since parsing the events of every monitor would slow a large network's start.
    const isOfSafe = /\bSafeReceived\s*\(/.test(String(selector.event))
    return isOfSafe ? reporting("safe", partiesOf("to", selector.address)) : undefined
  }
  const [from, to] =
    eventsOf(selector, [])
      .find(isTokenTransfer)
      ?.parameters.filter(({ indexed }) => indexed) ?? []
  if (from === undefined || to === undefined) return undefined
  const parties = [...partiesOf("from", selector.args?.[from.name]), ...partiesOf("to", selector.args?.[to.name])]
  if (parties.length === 0) return undefined
  return { reports: [], repeats: mirrorsOf(chainId).map((mirror) => repetitionOf(mirror, parties, predicate ?? "")) }
}

/**
 * Warns of a monitor of the preset `deposits` that reports every payment of coin as a token's, where no fault says so.
 * The monitor of the coin that was written with it may run on another network or server.
 */
export const coinAsTokenWarnings = (
  selector: Selector,
  chainId: number,
  monitor?: { readonly id: string; readonly predicate: string | null; readonly isRepetitionHandled?: boolean },
): ReadonlyArray<string> => {
  if (monitor?.id.endsWith("-deposits-tokens") !== true || monitor.isRepetitionHandled || "address" in selector)
    return []
  const chain = knownChain(chainId)
  const mirror = chain?.coinLogs === "zk-stack" ? ZK_BASE_TOKEN : chain?.family === "arc" ? SYSTEM_ADDRESS : undefined
  if (mirror === undefined || monitor.predicate?.toLowerCase().includes(mirror) === true) return []
  return [`a ledger that also hears of the coin from another monitor counts it twice: ${reasonFor(mirror)}`]
}
