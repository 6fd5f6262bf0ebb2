/*
 * What servers say to each other. Releases with the same tables must understand each other: unknown fields are ignored,
 * a new field must be optional, and any other change needs a new topic.
 */
import { Schema } from "effect"

export interface Message<Request, Answer> {
  readonly topic: string
  readonly request: Schema.Codec<Request>
  readonly answer: Schema.Codec<Answer>
}

const NetworkReport = Schema.Struct({
  id: Schema.String,
  load: Schema.Finite,
  /** How well the server can run this network, as one of the numbers in `FITNESS`. */
  fitness: Schema.Finite,
  /** Whether it must not be moved for its load. */
  pinned: Schema.Boolean,
})
export type NetworkReport = typeof NetworkReport.Type

const Report = Schema.Struct({
  holder: Schema.String,
  since: Schema.Finite,
  draining: Schema.Boolean,
  /** Whether it has its database session. */
  present: Schema.Boolean,
  /** The servers that answer it. */
  reaches: Schema.Array(Schema.String),
  /** The networks that it runs or stands by for. */
  networks: Schema.Array(NetworkReport),
})
export type Report = typeof Report.Type

/** Why a request was not carried out. */
const Refusal = Schema.Struct({
  /** A move that is refused as `between_owners` will soon be possible, and so is tried again. */
  code: Schema.Literals(["between_owners", "other"]),
  reason: Schema.String,
})
export type Refusal = typeof Refusal.Type

export const refusalFor = (reason: string): Refusal => ({ code: "other", reason })

export const BETWEEN_OWNERS: Refusal = { code: "between_owners", reason: "it is changing its owner; try again" }

/** Null if the request was carried out. */
const Outcome = Schema.NullOr(Refusal)

export const GetReport = { topic: "cluster.report.v1", request: Schema.Struct({}), answer: Report }

/** Says that the sender's report or leases have changed. */
export const Changed = {
  topic: "cluster.changed.v1",
  request: Schema.Struct({ address: Schema.String }),
  answer: Schema.Null,
}

/** Asks whether a server would take a network, before its owner stops it. */
export const Prepare = {
  topic: "cluster.prepare.v1",
  request: Schema.Struct({ network: Schema.String, pin: Schema.Boolean }),
  answer: Outcome,
}

/** Asks a server to claim a network. It answers when it owns it. */
export const Claim = { topic: "cluster.claim.v1", request: Schema.Struct({ network: Schema.String }), answer: Outcome }

/** Asks the owner to move a network. It answers when the other server owns it. */
export const Move = {
  topic: "cluster.move.v1",
  request: Schema.Struct({ network: Schema.String, to: Schema.String, pin: Schema.Boolean }),
  answer: Outcome,
}

export const Drain = {
  topic: "cluster.drain.v1",
  request: Schema.Struct({ draining: Schema.Boolean }),
  answer: Outcome,
}
