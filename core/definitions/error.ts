import { Schema } from "effect"
import { replaceMessage } from "../base/replace-message.ts"
import { Cursor } from "../model/cursor.ts"
import { firstFew } from "../base/text.ts"
import { Problem, problemsText } from "../model/problem.ts"

/** A resource was refused; nothing was changed. Holds the first 20 problems, and a count of the rest. */
export class Refused extends Schema.TaggedError<Refused>()("Refused", {
  resource: Schema.String,
  problems: Schema.Array(Problem),
}) {
  override get message() {
    return `${this.resource} was refused: ${problemsText(this.problems)}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The change conflicts with the current state, such as a newer revision or a resource in use. Nothing was changed. */
export class Conflict extends Schema.TaggedError<Conflict>()("Conflict", {
  reason: Schema.String,
  /** Set for the conflicts that a client can offer to settle. */
  conflict: Schema.optionalKey(Schema.Literals(["ID_TAKEN", "STALE_REVISION", "BACKLOG"])),
  /** With BACKLOG: what a deletion with `discard` would drop, such as `keeps 3 dead letters`. */
  backlog: Schema.optionalKey(Schema.String),
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Refuses a put whose `ifRevision` is not the stored revision. An empty one asks for a new resource. */
export const revisionConflict = (resource: string, stored: string | undefined, ifRevision: string): Conflict => {
  if (ifRevision === "") return new Conflict({ reason: `${resource} already exists`, conflict: "ID_TAKEN" })
  const is = stored === undefined ? "does not exist" : `is at revision ${stored}`
  return new Conflict({ reason: `${resource} ${is}, not at ${ifRevision}`, conflict: "STALE_REVISION" })
}

/** A resource does not exist. `known` lists those that do, where that helps. */
export class NotFound extends Schema.TaggedError<NotFound>()("NotFound", {
  resource: Schema.String,
  known: Schema.optional(Schema.Array(Schema.String)),
  /** What to do about it, where that is not obvious. */
  advice: Schema.optionalKey(Schema.String),
}) {
  override get message() {
    const fact = `${this.resource} does not exist`
    if (this.advice !== undefined) return `${fact}; ${this.advice}`
    return this.known === undefined ? fact : `${fact}; ${whichExist(this.known)}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

const MAX_NAMES = 20

/** Lists the resources that exist, for the error about one that does not. */
export const whichExist = (known: ReadonlyArray<string>): string =>
  known.length === 0 ? "there is none" : `there are ${firstFew(known, MAX_NAMES, (name) => `"${name}"`)}`

/** Why a dead letter cannot be replayed, by error code. */
export const noReplayReasons = {
  RETRACTED: "its match was retracted, so the receiver must no longer get it; discard the dead letter",
  NO_REPLAY_RETRACTED: "it is a retraction; resend all dead retractions of its sink instead",
  NO_REPLAY_PAYLOAD: "its payload was not kept; discard it, and backfill its monitor to that sink",
} as const

/** A dead letter cannot be sent again; it is kept. */
export class NotReplayable extends Schema.TaggedError<NotReplayable>()("NotReplayable", {
  id: Schema.String,
  code: Schema.Literals(["RETRACTED", "NO_REPLAY_RETRACTED", "NO_REPLAY_PAYLOAD"]),
}) {
  override get message() {
    return `dead letter "${this.id}" cannot be replayed: ${noReplayReasons[this.code]}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Items that the subscriber has not seen yet were trimmed, or the database was restored. */
export class StalePosition extends Schema.TaggedError<StalePosition>()("StalePosition", {
  /** The position after the gap. Pass it as `after` to go on without the missing items. */
  oldest: Schema.String,
  /** The networks that have a gap. A subscription with `strict: false` is not told them. */
  networks: Schema.optionalKey(Schema.Array(Schema.String)),
  /** After a restore: forget each network's matches after the cursor. `position` is the one to store with that. */
  resets: Schema.optionalKey(
    Schema.Array(Schema.Struct({ network: Schema.String, after: Cursor, position: Schema.String })),
  ),
  /** Where to continue after the resets, without a gap. */
  resume: Schema.optionalKey(Schema.String),
}) {
  override get message() {
    if (this.resume !== undefined)
      return (
        "the database was restored from a backup, or some blocks must be read again. For each of `error.resets`, undo your " +
        "matches of its network whose cursor is after its `after`. Then continue with `after: error.resume`"
      )
    return (
      "the feed no longer keeps some items that you have not read, because they were pruned, their network was " +
      "deleted or the database was restored. To accept the gap and read the items that are kept, continue with `after: error.oldest`"
    )
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A position or page cursor that is not from this feed, or is for a different `network` argument. */
export class InvalidPosition extends Schema.TaggedError<InvalidPosition>()("InvalidPosition", {
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
