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
  safe_nonce: Schema.String,
  safe_tx_hash: Schema.String,
  domain_hash: Schema.String,
  message_hash: Schema.String,
  claimed_hash: Text,
  signers: Texts,
  threshold: Schema.String,
  delegates: Texts,
  refund_drains: Schema.Boolean,
})
export type SafeDetails = typeof SafeDetails.Type & QueueDetails

/** The details of a call in any queue. Each key is optional, because a stored call does not name its kind of queue. */
export const QueueDetails = Schema.Struct({
  ...SafeDetails.fields,
  approves: Schema.NullOr(Schema.Array(Approval)),
  approver: Text,
  operations: Schema.NullOr(Texts),
  has_failed: Flag,
  runs_announced: Flag,
  may_have_run: Flag,
  hashes: Texts,
  title: Schema.String,
  vote_end: Schema.String,
  /** Who may run an operation of an AccessManager. No other call has a caller. */
  caller: Text,
}).mapFields(Struct.map(Schema.optionalKey))
export type QueueDetails = typeof QueueDetails.Type
