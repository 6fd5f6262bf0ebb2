/* What a sample stores besides the answers of nodes: the notes of each reading, and the listing of a queue. */
import { Schema } from "effect"
import { stringify } from "viem/utils"
import { type Format, format, formatFinder, jsonFormat, textSchema } from "../../../shared/stored.ts"
import type { WatchedQueue } from "../selectors/queue.ts"
import { ANSWERS, AnswersByKey, Digits, Loss, SampleBlock } from "../stored.ts"
import { Listing } from "../queues/listing.ts"
import type { MemberAnswers, Sample } from "./sample.ts"

const Amount = Schema.BigIntFromString
const Address = Schema.NullOr(Schema.String)
const Reading = Schema.Struct({ block: SampleBlock, answers: AnswersByKey })

/** The transaction that caused a change. */
export const Cause = Schema.Struct({
  transaction: Schema.Struct({ hash: Schema.String, from: Address, to: Address, certain: Schema.Boolean }),
  outflow: Schema.NullOr(Schema.Struct({ to: Schema.String, value: Amount })),
  /** The block of the transaction. It is missing in causes that release 0.4.0 stored. */
  block: Schema.optionalKey(Schema.Number),
})
export type Cause = typeof Cause.Type

/** What a token has logged as minted by transfers, as issued, and as burned. */
const Minted = textSchema(
  /^\d+,\d+,\d+$/,
  Schema.Record(Schema.Literals(["transfers", "issues", "burns"]), Schema.BigInt),
  {
    decode: (text) => {
      const [transfers, issues, burns] = text.split(",").map(BigInt)
      return { transfers: transfers!, issues: issues!, burns: burns! }
    },
    encode: ({ transfers, issues, burns }) => `${transfers},${issues},${burns}`,
  },
)

/** One asset that the holder got in return. */
const Returned = Schema.Struct({
  /** The token's address, or null for the chain's coin. */
  token: Schema.NullOr(Schema.String),
  value: Amount,
  symbol: Schema.NullOr(Schema.String),
  decimals: Schema.NullOr(Schema.Number),
  verified: Schema.Boolean,
})

/** What a contract's events say about one change of a read. */
export const Announcement = Schema.Struct({
  /** The name of the last of the events, or null if there was none. */
  name: Schema.NullOr(Schema.String),
  /** Whether their arguments hold what is new in the value. */
  complete: Schema.Boolean,
})
export type Announcement = typeof Announcement.Type

/** What a balance sent to one wallet of its watch between two samples. Times are in seconds. */
export const InternalTransfer = Schema.Struct({
  /** The block of the sample before the transfer, and the sender's balance there. */
  block: SampleBlock,
  balance: Amount,
  /** The time of the sample after the transfer. */
  time: Schema.Number,
  receiver: Schema.String,
  /** The amounts that the watch's wallets still hold, by the key of each holding. They do not count as a fall. */
  held: Schema.Record(Schema.String, Schema.mutableKey(Amount)),
  /** The amount that has since left the watch's wallets, and the time at which the last of it left. */
  left: Schema.mutableKey(Amount),
  leftAt: Schema.mutableKey(Schema.Number),
})
export type InternalTransfer = typeof InternalTransfer.Type

/** The losses that belong to a wallet's funds at one reading. `carried-losses.ts` explains how they move. */
export const CarriedLosses = Schema.Struct({
  /** The losses of the balance together with `sent`, oldest first. */
  losses: Schema.Array(Loss),
  /** What went to the watch's wallets and to trusted receivers in the last step. It takes its share of the losses along. */
  sent: Digits,
  /** The times of the handovers that the wallet has taken within its window, by their ids. */
  taken: Schema.Record(Schema.String, Schema.Number),
  /** The time of the wallet's last internal transfer, in or out. Until it has one, these losses repeat its own peaks. */
  movedAt: Schema.NullOr(Schema.Number),
})
export type CarriedLosses = typeof CarriedLosses.Type

/**
 * The formats of the notes. `request` is the key of a request, and `since` the block of the reading before. `trusted` and
 * `events` are checksums, so that a note no longer applies after an edit of the monitor.
 */
export const NOTES = {
  /** The part of a fall that went to trusted receivers. */
  trusted: format("trusted {request} {since} {trusted}", Amount),
  cause: jsonFormat("cause {request} {since} {trusted}", Cause),
  returned: jsonFormat("returned {request} {since} {trusted}", Schema.Array(Returned)),
  minted: format("minted {request} {since} {trusted}", Minted),
  /** The reading at the block in which the contract was deployed. */
  deployment: jsonFormat("deployed {request} {since} {trusted}", Reading),
  announcement: jsonFormat("announced {events} {request} {since} {trusted}", Announcement),
  /** The announcement of the change that led to a value, however long ago that was. */
  lastAnnouncement: jsonFormat("last announced {events} {request}", Announcement),
  /** The last reading in which a read had a value. */
  lastValue: jsonFormat("last {request}", Reading),
  /** Each earlier balance that is not regained, what has gone to trusted receivers since, its block and its time. */
  peaks: jsonFormat(
    "peaks {request} {trusted}",
    Schema.Array(Schema.Tuple([Amount, Amount, SampleBlock, Schema.Number])),
  ),
  transfers: jsonFormat("moves {request}", Schema.Array(InternalTransfer)),
  losses: jsonFormat("losses {request}", CarriedLosses, JSON.stringify),
  /** The calls that wait in a queue. This note belongs to the whole sample. */
  listing: jsonFormat("queue {name} {address}", Listing, stringify),
}

/** The parts of a note's key. */
type Subject<Part extends string> = NoInfer<Parameters<Format<unknown, Part>["key"]>[0]>

export const hasNote = <Value, Part extends string>(
  { answers }: MemberAnswers,
  note: Format<Value, Part>,
  subject: Subject<Part>,
): boolean => note.key(subject) in answers

/** Returns a reading's note. It is undefined if none was written, and null if that was written. */
export const readNote = <Value, Part extends string>(
  { answers }: MemberAnswers,
  note: Format<Value, Part>,
  subject: Subject<Part>,
): Value | null | undefined => {
  const text = answers[note.key(subject)]
  return text == null ? text : note.decode(text)
}

export const writeNote = <Value, Part extends string>(
  { answers }: MemberAnswers,
  note: Format<Value, Part>,
  subject: Subject<Part>,
  value: NoInfer<Value> | null,
): void => {
  answers[note.key(subject)] = value === null ? null : note.encode(value)
}

export const encodeListing = (queue: WatchedQueue, listing: Listing) =>
  [NOTES.listing.key(queue), NOTES.listing.encode(listing)] as const

/** Returns a sample's listing, or null if that is of another queue, as after an edit of `each`. */
export const decodeListing = (queue: WatchedQueue, stored: Sample["listing"]): Listing | null =>
  stored?.[0] === NOTES.listing.key(queue) ? NOTES.listing.decode(stored[1]!) : null

const noteOf = formatFinder(NOTES)

const checkEntry = (key: string, text: string | null) => {
  if (text === null || noteOf(key)?.decode(text) !== undefined) return
  if (!/^0x[\da-f]*$/i.test(text)) throw new Error(`the stored answer to "${key}" is not hex`)
}

/** Decodes all that a stored sample holds, and throws if any of it is damaged. */
export const checkSample = (stored: string): void => {
  const [, members, listing] = ANSWERS.sample.decode(stored)
  for (const [, answers] of members) for (const key in answers) checkEntry(key, answers[key]!)
  if (listing !== undefined) checkEntry(...listing)
}
