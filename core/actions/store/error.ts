import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"

/**
 * Why a transaction failed.
 * - `conflict`: it conflicted with another one, and its input must be read again.
 * - `locked`, `away`: the database was busy or unavailable.
 * - `refused`: it is invalid and would fail again.
 */
export type Failure = "conflict" | "locked" | "away" | "refused"

/** An operation on a store's database failed. Nothing was written. */
export class StoreFailed extends Schema.TaggedError<StoreFailed>()("StoreFailed", {
  store: Schema.String,
  operation: Schema.String,
  failure: Schema.Literals(["conflict", "locked", "away", "refused"]),
  reason: Schema.String,
  cause: Schema.Defect(),
}) {
  override get message() {
    return `event store ${this.store}: ${this.operation}: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The database cannot hold events. `reason` says what happened, `advice` what to do. */
export class EventStoreUnusable extends Schema.TaggedError<EventStoreUnusable>()("EventStoreUnusable", {
  store: Schema.String,
  reason: Schema.String,
  advice: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return `event store ${this.store} cannot be used: ${this.reason}. ${this.advice}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

export type EventTablesError = EventStoreUnusable | StoreFailed
