/*
 * Calls that wait in a timelock, a governor, a Zodiac Delay or a Safe's queue, and the queues that list them.
 *
 * A `state` selector with `each: { queue, address }` has one member for each such call. At each sampled block, the queue is
 * given what waited at the sample before, and returns what waits now. The calls are then judged, and the result is stored
 * with the sample. So a restart or a recheck gives the same events without asking again, and a fork continues from the last
 * sample that it shares.
 */
import { type Effect, Schema } from "effect"
import type { Chain, Reading } from "../reading/chain.ts"
import { QueueDetails } from "../selectors/queue-details.ts"
import { ContractCall } from "../wire/calls/announced.ts"
import type { Header } from "../wire/header.ts"

/** The sampled block at which a queue is read. */
export type QueueBlock = Pick<Header, "number" | "hash" | "timestamp">

/**
 * How far a call has come. Each step to another stage but `ready` is told as an update.
 *
 * - `proposed`: it still needs votes or signatures.
 * - `approved`: it has them. A governor's proposal may still have to be queued in a timelock.
 * - `scheduled`: it only waits for its time.
 * - `ready`: its time has come.
 */
export const Stage = Schema.Literals(["proposed", "approved", "scheduled", "ready"])
export type Stage = typeof Stage.Type

/** Why a call waits no more. */
export const Ending = Schema.Literals(["cancelled", "defeated", "expired", "replaced", "run"])
export type Ending = typeof Ending.Type

/** A Safe's transaction as its owners sign it, without its `to`, `value`, `data` and `operation`. Amounts are decimal. */
export const SafeTerms = Schema.Struct({
  safeTxGas: Schema.String,
  baseGas: Schema.String,
  gasPrice: Schema.String,
  gasToken: Schema.String,
  refundReceiver: Schema.String,
  nonce: Schema.String,
})
export type SafeTerms = typeof SafeTerms.Type

/** How the executor comes to make the calls. The judge needs this to run them ahead of time. */
export const Execution = Schema.Union([
  /** The executor makes them one after the other, as a timelock does. */
  Schema.Struct({ by: Schema.Literal("itself") }),
  /** `module` asks the executor for the one call with `execTransactionFromModule`. */
  Schema.Struct({ by: Schema.Literal("module"), module: Schema.String }),
  /** The executor is a Safe, whose owners sign the first call. A second one is the refund. */
  Schema.Struct({ by: Schema.Literal("owners"), terms: SafeTerms }),
])
export type Execution = typeof Execution.Type

/** A call within one queue. */
const QueuedCall = Schema.Struct({
  /** The call's id, which is unique in its queue. It is the `key` of the call's samples and of its alert. */
  id: Schema.String,
  /** The contract that would make the calls: a timelock, also for the proposals of its governor, or a Safe. */
  executor: Schema.String,
  execution: Execution,
  /** The calls as they were scheduled, with batches still packed. Null if they cannot be decoded. */
  calls: Schema.NullOr(Schema.Array(ContractCall)),
  /** Who scheduled or proposed it, if that is known. */
  sender: Schema.NullOr(Schema.String),
  /** Who sent the transaction that scheduled it, if that is not `sender`. */
  relayer: Schema.optionalKey(Schema.NullOr(Schema.String)),
  /** The hash of the transaction that scheduled it, if there is one. */
  transaction: Schema.NullOr(Schema.String),
  /** The hash of the transaction that has run it, if that is known. */
  runIn: Schema.optionalKey(Schema.String),
  /** What names a governor's proposal besides its calls. 0.6.0 did not store it. */
  proposal: Schema.optionalKey(Schema.Struct({ governor: Schema.String, descriptionHash: Schema.String })),
  stage: Stage,
  /** Why the call waits no more. It is set only in the last listing that has the call. */
  ended: Schema.NullOr(Ending),
  /** From when it can run, in seconds since 1970. Null if no time is set yet. */
  runsFrom: Schema.NullOr(Schema.Number),
  /** Until when it can run. Null if it never expires. */
  runsUntil: Schema.NullOr(Schema.Number),
  /**
   * When the call pages. It is `never` while a stranger could have made the call wait, or if it was abandoned, whatever
   * it would do. It is `always` if the queue has a reason of its own. Otherwise the judge decides.
   */
  pages: Schema.Literals(["never", "if_harmful", "always"]),
  /** What only this kind of queue knows. It is checked but not rebuilt, so it keeps the keys that a later release adds. */
  details: Schema.declare<QueueDetails>(Schema.is(QueueDetails), { expected: "the details of a waiting call" }),
})

/** The operations that a Safe's proposal has scheduled in a timelock, also those that have ended. */
export const InTimelock = Schema.Struct({
  queue: Schema.Literals(["timelock", "compound-timelock", "access-manager"]),
  operations: Schema.Array(QueuedCall),
})
export type InTimelock = typeof InTimelock.Type

/** One operation of a timelock, one proposal, or one transaction of a Safe. A batch is one. Addresses are in lower case. */
export const WaitingCall = Schema.Struct({ ...QueuedCall.fields, inTimelock: Schema.optionalKey(InTimelock) })
export type WaitingCall = typeof WaitingCall.Type

/** What a queue is asked at a sampled block. */
export interface QueueRequest {
  readonly chain: Chain
  /** The contract at which the calls wait, in lower case. */
  readonly address: string
  readonly block: QueueBlock
  /** The monitor's last sample on this fork. Null at the first sample. */
  readonly previous: {
    readonly block: QueueBlock
    /** The calls that had not ended there. */
    readonly calls: ReadonlyArray<WaitingCall>
    /** The ids of those that page. */
    readonly paging: ReadonlySet<string>
  } | null
  /** Whether a running network asks. A recheck, backtest or monitor test reads the past, of which a service knows nothing. */
  readonly isLive: boolean
  /** The `trusted` addresses of the selector's `each`, in lower case. */
  readonly trusted: ReadonlySet<string>
  /** Shows a warning on the monitor, or ends it with null. It does nothing unless `isLive`. */
  readonly warn: (problem: string | null) => Effect.Effect<void>
}

/** A kind of place where calls wait. `queues.ts` has them all by name. */
export interface Queue {
  /**
   * Lists the calls that wait at the block, and with `ended` those that have stopped waiting since the last sample. It must
   * return every call of `previous`.
   *
   * A failure means that the nodes did not answer. The sample is then tried again, and the monitor's later samples wait for
   * it. A network that catches up waits too. So a queue that asks anything but the nodes must neither wait long for it nor
   * fail with it: it goes on with the calls of `previous`.
   */
  readonly list: (request: QueueRequest) => Reading<ReadonlyArray<WaitingCall>>
}
