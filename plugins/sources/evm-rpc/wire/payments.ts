/*
 * The payments that logs and transfers of coin stand for. One payment of coin can show in a trace, in a log of the chain
 * and in a log of a Safe, and all of them must give it one id.
 *
 * Every rule and address here is frozen with that id, because ledgers store it. So nothing comes from the table of known
 * chains, which grows: a token that later became the coin would have all its payments credited again by a backfill.
 */
import { type Payment, paymentOf } from "../../../shared/payment.ts"
import { ARC_TOKEN, BOOTLOADER, POLYGON_TOKEN, SYSTEM_ADDRESS, WEI_PER_ARC_UNIT, ZK_BASE_TOKEN } from "./coin-logs.ts"
import { type Log, transactionHashOf } from "./logs.ts"
import { TRANSFER_TOPIC } from "./token-transfer.ts"
import { DEPLOYER } from "./transactions.ts"
import { HASH_LENGTH, isWordHex } from "./values.ts"

/** Who pays what to whom. */
export type Movement = Pick<Payment, "asset" | "from" | "to" | "amount">

/** The topic of `SafeReceived(address indexed sender, uint256 value)`. */
export const SAFE_RECEIVED_TOPIC = "0x3d0ce9bfc3ed7d6862dbb28b2dea94561fe714a1b4d019aa8af39730d1ad7c3d"

/** The topic of the `Deposit` with which Polygon's token pays out bridged coin. It indexes a token and the receiver. */
const BRIDGED_TOPIC = "0x4e2ca0515ed1aef1395f66b5303bb5d6f1bf9d61a353fa53f73f8ac9973fa9f6"

/** Turns a `Transfer` log into the payment of coin that it records, as a trace shows it; null if it records none. */
type CoinLog = (logged: Movement) => Movement | null

const asCoin = (logged: Movement): Movement => ({ ...logged, asset: null })

/**
 * The ZK Stack also logs fees and their refunds. It logs the value of a creation in two steps through its deployer, and
 * neither names both parties.
 */
const ofZkStack: CoinLog = (logged) =>
  [logged.from, logged.to].some((party) => party === BOOTLOADER || party === DEPLOYER) ? null : asCoin(logged)

/** Polygon's token is paid by its caller, and passes the coin on. So a trace and a Safe name the token as the sender. */
const ofPolygon: CoinLog = (logged) => asCoin({ ...logged, from: POLYGON_TOKEN })

const ofArc: CoinLog = (logged) => asCoin({ ...logged, amount: logged.amount * WEI_PER_ARC_UNIT })

/**
 * The emitters whose `Transfer` stands for the coin: on the chains with these ids, or else on all. The tokens of Polygon,
 * Arc and Celo log only the payments that are made through their contracts.
 */
const COIN_LOGS = new Map<string, { readonly chains?: ReadonlyArray<number>; readonly read: CoinLog }>([
  [SYSTEM_ADDRESS, { read: asCoin }],
  [ZK_BASE_TOKEN, { read: ofZkStack }],
  [POLYGON_TOKEN, { chains: [137, 80_002], read: ofPolygon }],
  [ARC_TOKEN, { chains: [5042, 5_042_002], read: ofArc }],
  // CELO's token, on Celo and Celo Sepolia, and on Alfajores.
  ["0x471ece3750da237f93b8e339c536989b8978a438", { chains: [42_220, 11_142_220], read: asCoin }],
  ["0xf194afdf50b03e69bd7d057c1aa9e10c9954e4c9", { chains: [44_787], read: asCoin }],
])

/** Whether the transfers of the token with this lower-case address stand for the coin on some chain. */
export const logsCoin = (address: string): boolean => COIN_LOGS.has(address)

/** Whether logs with this first topic and this number of topics can pay. The `Transfer` of an NFT has one or four. */
export const canPay = (topic0: string | null | undefined, topics: number): boolean =>
  topics === 3 ? topic0 === TRANSFER_TOPIC || topic0 === BRIDGED_TOPIC : topics === 2 && topic0 === SAFE_RECEIVED_TOPIC

/** What a log pays, or null. It is read without a monitor's ABI, so that all monitors agree. */
export const movementIn = (
  chainId: number,
  { address, topics, data }: Pick<Log, "address" | "topics" | "data">,
): Movement | null => {
  const topic0 = topics[0]?.toLowerCase()
  const word = data.slice(0, HASH_LENGTH)
  if (!canPay(topic0, topics.length) || !isWordHex(word) || !topics.every(isWordHex)) return null
  const [from, to] = topics.slice(1).map((topic) => `0x${topic.slice(-40).toLowerCase()}`) as [string, string?]
  const amount = BigInt(word)
  // Any contract can log `SafeReceived`, but only about itself.
  if (to === undefined) return { asset: null, from, to: address, amount }
  const logged = { asset: address, from, to, amount }
  const coin = COIN_LOGS.get(address)
  const isCoin = coin !== undefined && (coin.chains?.includes(chainId) ?? true)
  if (topic0 === BRIDGED_TOPIC && !(isCoin && address === POLYGON_TOKEN)) return null
  return isCoin ? coin.read(logged) : logged
}

/** Where a payment is made. */
interface Place {
  readonly chainId: number
  readonly blockHash: string
  readonly transaction: string | null
  /** How many equal payments precede it in its transaction, or in its block if it has no transaction. */
  readonly equalBefore: number
}

/** Completes a payment. Its block is part of its id only if it has no transaction, and so cannot be mined again. */
export const paymentAt = (movement: Movement, { chainId, blockHash, transaction, equalBefore }: Place) =>
  paymentOf(
    { ...movement, chain: `eip155:${chainId}`, transaction },
    movement.from,
    equalBefore,
    ...(transaction === null ? [blockHash] : []),
  )

/** Returns a function that tells how often it got the same values before. */
export const counter = () => {
  const counts = new Map<string, number>()
  return (...values: ReadonlyArray<unknown>): number => {
    const key = values.join()
    const before = counts.get(key) ?? 0
    counts.set(key, before + 1)
    return before
  }
}

/** Equal for the logs of one emitter in one transaction. */
const keyOf = (log: Log) => `${log.block} ${transactionHashOf(log)} ${log.address}`

export type PaymentOfLog = (log: Log) => Payment | null

/**
 * Returns a function that gives the payment of one of these logs, and does no work until it is called. Equal payments
 * are numbered in the order of `logs`, and apart for each emitter, since two emitters record the same coin.
 */
export const paymentsOfLogs = (chainId: number, logs: ReadonlyArray<Log>): PaymentOfLog => {
  let byEmitter: ReadonlyMap<string, ReadonlyArray<Log>> | undefined
  const payments = new Map<Log, Payment | null>()
  return (wanted) => {
    if (!payments.has(wanted)) {
      const place = { chainId, blockHash: wanted.blockHash, transaction: transactionHashOf(wanted) }
      const count = counter()
      for (const log of (byEmitter ??= Map.groupBy(logs, keyOf)).get(keyOf(wanted))!) {
        const moved = movementIn(chainId, log)
        payments.set(log, moved && paymentAt(moved, { ...place, equalBefore: count(...Object.values(moved)) }))
      }
    }
    return payments.get(wanted)!
  }
}
