/* All that `evm-rpc` stores. What a sample holds besides its answers is declared in `sampling/notes.ts`. */
import { Schema } from "effect"
import { UNAUDITED_KEY } from "../../../core/plugin/index.ts"
import { BlockNumberText, format, jsonFormat } from "../../shared/stored.ts"
import { FACTORY_KEY_PREFIX } from "./selectors/factory.ts"
import { BlockTrace } from "./reading/traces/parsing/block-trace.ts"

const Time = Schema.NullOr(Schema.Number)
const Text = Schema.NullOr(Schema.String)

/** An integer that stays decimal text. */
export const Digits = Schema.String.check(Schema.isPattern(/^-?\d+$/))

export const SampleBlock = Schema.Struct({ number: Schema.Number, hash: Schema.String, timestamp: Time })
export type SampleBlock = typeof SampleBlock.Type

/** The key of a request, and its answer. */
const Answer = Schema.Tuple([Schema.String, Text])

export const AnswersByKey = Schema.Record(Schema.String, Text)

/** A member's key, its answers, and their block if that is older than the sample's. */
const Member = Schema.Tuple([Schema.String, AnswersByKey, Schema.NullOr(SampleBlock)])

/** The time of a sample's block, its members, and what has listed them. */
const Sample = Schema.Tuple([Time, Schema.Array(Member), Schema.optionalKey(Answer)])

/** A change of one read that a sample after a gap has reported. */
export const GapChange = Schema.Struct({
  /** The block of the sample before the gap. */
  after: Schema.Number,
  /** The contract in lower case, and the names of the events with which it announces such a change. */
  address: Schema.String,
  events: Schema.Array(Schema.String),
  isList: Schema.Boolean,
  /** The single values that the read had before and after, in lower case. */
  from: Schema.Array(Schema.String),
  to: Schema.Array(Schema.String),
})
export type GapChange = typeof GapChange.Type

/** How much of a wallet's funds has left the watch since a sample, less what was deposited from outside since. */
export const Loss = Schema.Struct({
  amount: Digits,
  /** The sample before the loss, which may be that of another wallet, and the time of the sample after it. */
  block: SampleBlock,
  time: Schema.Number,
})
export type Loss = typeof Loss.Type

/** Losses that one wallet passes to another. */
export const Share = Schema.Struct({
  /** The keys of the two holdings. */
  from: Schema.String,
  into: Schema.String,
  /** The funds that went with the losses. It is zero for losses that are handed back. */
  amount: Digits,
  /** The balance that the sender has kept. */
  kept: Digits,
  losses: Schema.Array(Loss),
})
export type Share = typeof Share.Type

/** The events, or the sample, of one monitor in one block, whose reads are put off and which are emitted late. */
export const Deferral = Schema.Struct({
  interest: Schema.String,
  revision: Schema.NullOr(Schema.String),
  /** The cursor of the first event, so that the record commits with the part of the batch that passes it. */
  cursor: Schema.Struct({ primary: Schema.Number, secondary: Schema.Number }),
  hash: Schema.String,
  /** The number of events. */
  size: Schema.Number,
})
export type Deferral = typeof Deferral.Type

/** The value of a field of a deferred event. */
export type StoredField =
  | null
  | boolean
  | number
  | string
  | ReadonlyArray<StoredField>
  | { readonly int: string }
  | { readonly form?: string | undefined; readonly fields: ReadonlyArray<readonly [string, StoredField]> }

const StoredField: Schema.Codec<StoredField> = Schema.suspend(() =>
  Schema.Union([
    Text,
    Schema.Boolean,
    Schema.Number,
    Schema.Array(StoredField),
    Schema.Struct({ int: Digits }),
    Schema.Struct({
      form: Schema.optional(Schema.String),
      fields: Schema.Array(Schema.Tuple([Schema.String, StoredField])),
    }),
  ]),
)

/**
 * A deferred event's position, index, time and fields, which are null if they do not decode. Since release 0.4.0, the first
 * event also has the checksum of its selector.
 */
const DeferredEvent = Schema.Tuple([Schema.Number, Schema.Number, Time, StoredField, Schema.optionalKey(Schema.String)])

/** The formats of the stored answers, each of which belongs to one block. */
export const ANSWERS = {
  sample: jsonFormat("state:{interest}", Sample, JSON.stringify),
  /** Marks the block before which a monitor's samples are those of an earlier watch. */
  watchStart: format("state begins:{interest}", Schema.String),
  /** The last block of a gap, or -1 after a rollback of the whole gap. */
  gap: format("gap", BlockNumberText),
  gapChanges: jsonFormat("gap-changes:{monitorOfEvents}", Schema.Array(GapChange)),
  /** The losses that one wallet passed on in a step. */
  handover: jsonFormat("handover:{sender}", Schema.Struct({ time: Schema.Number, shares: Schema.Array(Share) })),
  /** The reads of all events of a block. */
  eventReads: jsonFormat("event-reads", Schema.Array(Answer), JSON.stringify),
  trace: jsonFormat("checked-trace", BlockTrace),
  /** The frames that release b9a265bb stored as the node showed them. They count only if no node traces their block again. */
  uncheckedTrace: jsonFormat("trace", BlockTrace),
  deferredEvents: jsonFormat(
    "deferred:{interest}:{position}",
    Schema.Array(DeferredEvent).check(Schema.isMinLength(1)),
    JSON.stringify,
  ),
  deferralPage: jsonFormat("deferred {revision}", Schema.Array(Deferral), JSON.stringify),
}

/** The formats of the records, which commit with a batch and are undone by a rollback. */
export const RECORDS = {
  /** A deferral's interest, revision, block hash, position and size. */
  deferral: jsonFormat(
    "deferred",
    Schema.Tuple([Schema.String, Text, Schema.String, Schema.Number, Schema.Number]),
    JSON.stringify,
  ),
  /** A tag such as `finalized` that a node has reported. */
  knownTag: format("known tags", Schema.String),
  /** The name of a factory's child, or a mark of how far the factory is read. */
  factory: format(`${FACTORY_KEY_PREFIX}{checksum}`, Schema.String),
  /** Where the audit stands. Its cursor lies just before the first block that is owed. */
  auditPosition: format(UNAUDITED_KEY, Schema.Literal("receipts")),
  /** Says that the audit's position is being stored. No rollback removes it. */
  auditBegun: format("audit", Schema.Literal("begun")),
}
