import { Schema, Struct } from "effect"
import { deliveryStates } from "../../actions/store/views.ts"
import { InvalidPosition, NotFound, NotReplayable, Refused } from "../../definitions/error.ts"
import { Confirmations } from "../../model/confirmations.ts"
import { Cursor } from "../../model/cursor.ts"
import { SET_ASIDE_REASONS } from "../../model/set-aside.ts"

/**
 * Something that one server asks of another. Releases with the same tables must understand each other, so an answer may
 * only gain optional fields, and any other change needs a new name. A release with a new migration may change anything.
 */
export interface Operation<I, A, E> {
  readonly name: string
  readonly input: Schema.Codec<I, unknown>
  readonly output: Schema.Codec<A, unknown>
  readonly error: Schema.Codec<E, unknown>
}

export interface OwnerOperation<I, A, E> extends Operation<I, A, E> {
  /** Whether it has changed nothing if it fails with `NotOwner`, so that the next owner may run it. */
  readonly isAtomic: boolean
}

/** Makes a key optional, and also accepts `undefined`, which JavaScript programs may pass despite the types. */
const optional = <S extends Schema.Top>(schema: S) => Schema.optional(schema) as unknown as Schema.optionalKey<S>

const Text = Schema.NullOr(Schema.String)

const Tagged = optional(Schema.NullOr(Schema.Int))

const Waits = Schema.Struct({
  confirmations: Schema.Record(Schema.String, Confirmations),
  depth: Schema.NullOr(Schema.Struct({ latest: Schema.Int, safe: Tagged, finalized: Tagged })),
})

const activity = {
  state: Schema.Literals(["STARTING", "RUNNING", "DRAINING", "INVALIDATING", "PAUSED", "FAILED", "STANDBY"]),
  error: Text,
  waitingFor: Text,
  warning: Text,
  checkpoint: Schema.NullOr(Schema.Struct({ network: Schema.String, cursor: Cursor, updatedAt: Schema.Finite })),
  head: Schema.NullOr(Cursor),
  lagSeconds: Schema.NullOr(Schema.Finite),
  isLate: Schema.Boolean,
  inFlightEvents: Schema.Int,
  waits: optional(Waits),
}

const Network = Schema.Struct({
  id: Schema.String,
  module: Schema.String,
  config: Schema.Record(Schema.String, Schema.Json),
  journalDepth: Schema.NullOr(Schema.Int),
  names: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  explorer: Schema.optionalKey(Schema.String),
  revision: Schema.String,
  ...activity,
  lag: Schema.NullOr(Schema.Int),
  deadLetterCount: Schema.Int,
  errorCode: Text,
})

/** A condition of a network. Its code is any text, because it may be one that only a newer release knows. */
const Condition = Schema.Struct({
  code: Schema.String,
  detail: Schema.optionalKey(Schema.String),
  sink: Schema.optionalKey(Schema.String),
  rollback: Schema.optionalKey(Schema.String),
})

export const NetworkReport = Schema.Struct({
  id: Schema.String,
  /** The epoch of the server's ownership, or 0 while it is still claiming the network. */
  epoch: Schema.Int,
  activity: Schema.Struct({
    ...activity,
    idle: Schema.Boolean,
    isHeadStale: Schema.Boolean,
    conditions: Schema.Array(Condition),
    backlogs: Schema.Array(Schema.Struct({ sink: Schema.String, deliveries: Schema.Int, since: Schema.Finite })),
    orphans: Schema.Array(
      Schema.Struct({ sink: Schema.String, matches: Schema.Int, needOfferRetractions: Schema.Int }),
    ),
    gaps: optional(
      Schema.Array(
        Schema.Struct({
          id: Text,
          from: Schema.Int,
          to: Schema.Int,
          text: Schema.String,
          since: Schema.Finite,
          recent: Schema.Int,
        }),
      ),
    ),
  }),
  monitors: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      revision: Schema.String,
      effectiveFrom: Schema.NullOr(Cursor),
      error: Text,
      isWaiting: optional(Schema.Literal(true)),
      warning: Text,
      warningWithoutSilences: Text,
    }),
  ),
  monitorErrors: Schema.Array(Schema.Struct({ monitor: Schema.String, error: Schema.String })),
  /** The problems of the network's monitors, in the answer to `reportFaults`. */
  problems: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        monitor: Schema.String,
        code: Schema.String,
        subject: Schema.optionalKey(Schema.String),
        text: Schema.String,
        since: Schema.NullOr(Schema.Finite),
        blocks: Schema.optionalKey(Schema.Struct({ from: Schema.Int, to: Schema.Int })),
      }),
    ),
  ),
})

const Kind = Schema.Literals(["match", "retracted"])

const DeadLetter = Schema.Struct({
  id: Schema.String,
  seq: Schema.Int,
  died: Schema.Int,
  network: Schema.String,
  sink: Schema.String,
  monitor: Schema.String,
  matchId: Schema.String,
  life: Schema.Int,
  cursor: Cursor,
  kind: Kind,
  attempts: Schema.Int,
  reason: Schema.String,
  createdAt: Schema.Finite,
  payload: Text,
  ended: Schema.Boolean,
  replayable: Schema.Boolean,
  whyNot: Schema.NullOr(Schema.Union([NotReplayable.fields.code, Schema.Literal("CONFLICT")])),
  warning: optional(Schema.String),
  setAside: optional(
    Schema.Struct({ code: Schema.Literals(Struct.keys(SET_ASIDE_REASONS)), paymentId: Schema.String }),
  ),
})

const letterFilter = {
  sink: optional(Schema.String),
  monitor: optional(Schema.String),
  kind: optional(Kind),
  ended: optional(Schema.Boolean),
}
const page = { first: Schema.Number, after: Text }

export const findOwner = {
  name: "findOwner",
  input: Schema.String,
  output: Schema.Struct({ server: Schema.String, isMoving: Schema.Boolean }),
  error: Schema.Never,
}

/** Waits until a network can spare requests to a node. Null if its source is not running there. */
export const spareRequests = {
  name: "spareRequests",
  input: Schema.Struct({ network: Schema.String, node: Schema.Int, wanted: Schema.Int }),
  output: Schema.NullOr(Schema.Int),
  error: Schema.Never,
}

const Trouble = Schema.Struct({
  cause: Schema.String,
  since: Schema.Finite,
  labels: Schema.Record(Schema.String, Schema.String),
  detail: Text,
})

/** What a server knows about those of these networks that it owns, and about its sinks. */
export const report = {
  name: "report",
  input: Schema.Struct({ networks: Schema.Array(Schema.String) }),
  output: Schema.Struct({
    networks: Schema.Array(NetworkReport),
    failedSinks: Schema.Array(Schema.Struct({ id: Schema.String, error: Text })),
    blockedSinks: Schema.Array(Schema.Struct({ id: Schema.String, error: Text })),
    troubles: Schema.Array(Trouble),
  }),
  error: Schema.Never,
}

/** Like `report`, with only some monitors: those with these ids, or those with problems. */
export const reportMonitors = {
  ...report,
  name: "reportMonitors",
  input: Schema.Struct({
    networks: Schema.Array(Schema.String),
    monitors: Schema.Union([Schema.Array(Schema.String), Schema.Literal("with problems")]),
  }),
}

/** Like `report`, with the monitors that have another problem than a silence. */
export const reportFaults = { ...report, name: "reportFaults", input: Schema.Array(Schema.String) }

/** Applies the stored changes, and restarts a resource if it is FAILED. */
export const applyChanges = {
  name: "applyChanges",
  input: Schema.NullOr(Schema.Struct({ kind: Schema.Literals(["network", "sink"]), id: Schema.String })),
  output: Schema.Void,
  error: Schema.Never,
}

/** Waits for the changes since this reader's last request. */
export const takeActionChanges = {
  name: "takeActionChanges",
  input: Schema.String,
  output: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      store: Schema.String,
      action: Schema.String,
      event: Schema.String,
      state: Schema.Literals(deliveryStates),
      code: Text,
    }),
  ),
  error: Schema.Never,
}

const atomic = { isAtomic: true, error: NotFound }
const stepwise = { isAtomic: false, error: NotFound }

export const pauseNetwork = { ...atomic, name: "pauseNetwork", input: Schema.Null, output: Network }

export const resumeNetwork = {
  ...pauseNetwork,
  name: "resumeNetwork",
  input: Schema.Struct({ endJournalGap: Schema.Boolean }),
}

export const rewindNetwork = {
  ...atomic,
  name: "rewindNetwork",
  input: Schema.Struct({
    to: Schema.Struct({ primary: Schema.Number, secondary: Schema.Number }),
    moveStart: optional(Schema.Boolean),
  }),
  output: Network,
}

export const dismissSkippedBlocks = {
  ...atomic,
  name: "dismissSkippedBlocks",
  input: Schema.Struct({ id: Schema.String, from: Schema.Number, to: Schema.Number }),
  output: Schema.Boolean,
}

export const recheckNetwork = {
  ...atomic,
  name: "recheckNetwork",
  input: Schema.Struct({
    last: optional(Schema.Union([Schema.Number, Schema.String])),
    from: optional(Schema.Number),
    to: optional(Schema.Number),
    since: optional(Schema.Number),
    until: optional(Schema.Number),
  }),
  output: Schema.Struct({
    from: Schema.Int,
    to: Schema.Int,
    checked: Schema.Int,
    found: Schema.Int,
    unchecked: Schema.Array(Schema.Struct({ from: Schema.Int, to: Schema.Int, monitor: Text, reason: Schema.String })),
    monitors: Schema.Array(Schema.Struct({ id: Schema.String, checkedFrom: Schema.NullOr(Schema.Int) })),
  }),
  error: Schema.Union([NotFound, Refused]),
}

export const deleteNetwork = {
  ...atomic,
  name: "deleteNetwork",
  input: Schema.Struct({ discard: optional(Schema.Boolean) }),
  output: Schema.Void,
}

/** Deletes a monitor with its backlog. */
export const discardMonitor = { ...atomic, name: "discardMonitor", input: Schema.String, output: Schema.Void }

export const deadLetters = {
  ...atomic,
  name: "deadLetters",
  input: Schema.Struct({ ...letterFilter, ...page }),
  output: Schema.Struct({
    items: Schema.Array(Schema.Struct({ cursor: Schema.String, node: DeadLetter })),
    hasNextPage: Schema.Boolean,
    endCursor: Text,
    totalCount: Schema.Int,
  }),
  error: Schema.Union([NotFound, InvalidPosition]),
}

export const replayDeadLetter = {
  ...stepwise,
  name: "replayDeadLetter",
  input: Schema.Struct({ id: Schema.String, sendUnjudged: Schema.Boolean }),
  output: Schema.Struct({
    delivered: Schema.Boolean,
    deadLetter: Schema.NullOr(DeadLetter),
    warning: optional(Schema.String),
  }),
  error: Schema.Union([NotFound, NotReplayable]),
}

const selection = { ...letterFilter, group: optional(Schema.String) }

export const replaySelection = {
  ...stepwise,
  name: "replaySelection",
  input: Schema.Struct({
    ...selection,
    ...page,
    sendUnjudged: optional(Schema.Boolean),
    recipient: optional(Schema.String),
    paymentId: optional(Schema.String),
  }),
  output: Schema.Struct({
    delivered: Schema.Int,
    matched: optional(Schema.Int),
    unmatched: optional(Schema.Int),
    failed: Schema.Int,
    skipped: Schema.Int,
    whySkipped: Schema.Array(Schema.String),
    endCursor: Text,
  }),
  error: Schema.Union([NotFound, InvalidPosition]),
}

export const discardDeadLetter = { ...atomic, name: "discardDeadLetter", input: Schema.String, output: Schema.Void }

export const discardSelection = {
  ...stepwise,
  name: "discardSelection",
  input: Schema.Struct({ ...selection, first: optional(Schema.Number), until: optional(Schema.Date) }),
  output: Schema.Int,
}

export const offerRetractions = { ...stepwise, name: "offerRetractions", input: Schema.String, output: Schema.Int }
