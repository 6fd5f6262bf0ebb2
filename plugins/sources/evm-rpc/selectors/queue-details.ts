/* The JSON of a waiting call's `details`, in stored samples and in events. `QUEUE_DETAILS` says which keys an event shows. */
import { Schema, Struct } from "effect"
import { ContractCall } from "../wire/calls/announced.ts"
import { CallVerdict } from "./verdict.ts"

const Text = Schema.NullOr(Schema.String)
const Texts = Schema.Array(Schema.String)
const Flag = Schema.NullOr(Schema.Boolean)
const Token = Schema.Struct({ symbol: Text, name: Text, decimals: Schema.NullOr(Schema.Number) })

/** A call as a message shows it. */
export const ShownCall = Schema.Struct({ ...ContractCall.fields, value: Schema.String, token: Token })

/** A hash that a proposal approves. Without `safe`, no queue that is read has its proposal. */
const Approval = Schema.Struct({
  hash: Schema.String,
  safe: Text,
  calls: Schema.NullOr(Schema.Array(ShownCall)),
  verdict: Schema.NullOr(CallVerdict),
  harmful: Schema.Boolean,
})
export type Approval = typeof Approval.Type

/** The details that every listed proposal to a Safe has. */
const SafeDetails = Schema.Struct({
  nonce: Schema.String,
  /** The Safe's next nonce. */
  safe_nonce: Schema.String,
  /** This hash and the next two are computed from the proposal's fields, and not taken from the service. */
  safe_tx_hash: Schema.String,
  domain_hash: Schema.String,
  message_hash: Schema.String,
  /** The hash that the service gave, if it differs. Signatures of that hash do not count. */
  claimed_hash: Text,
  /** The owners whose signatures were verified. */
  signers: Texts,
  threshold: Schema.String,
  /** The targets of delegate calls, except Safe's libraries and `trusted` contracts. */
  delegates: Texts,
  /** Whether the gas refund could take a fifth of the Safe's balance. The largest refund is the last of the calls. */
  refund_drains: Schema.Boolean,
})
export type SafeDetails = typeof SafeDetails.Type & QueueDetails

/** The details of a call in any queue. Each key is optional, because a stored call does not name its kind of queue. */
export const QueueDetails = Schema.Struct({
  ...SafeDetails.fields,
  approves: Schema.NullOr(Schema.Array(Approval)),
  /** An owner that is itself a Safe, and whose own queue has a signed proposal to approve this one. */
  approver: Text,
  /** The IDs of the operations that a Safe's proposal has scheduled in a timelock, which is then the `executor`. */
  operations: Schema.NullOr(Texts),
  /** Set if a Safe's proposal was executed, but its call failed. */
  has_failed: Flag,
  /** Set if a Safe's proposal only executes a call that already has an alert in another queue. */
  runs_announced: Flag,
  /** Set if the call counts as cancelled or replaced, but the logs that would show its execution could not be read. */
  may_have_run: Flag,
  /** The hashes of the calls in a Compound timelock. */
  hashes: Texts,
  title: Schema.String,
  /** The end of a governor's vote, as a block number or a Unix time, depending on the governor. */
  vote_end: Schema.String,
  /** Who may run an operation of an AccessManager. No other call has a caller. */
  caller: Text,
}).mapFields(Struct.map(Schema.optionalKey))
export type QueueDetails = typeof QueueDetails.Type
