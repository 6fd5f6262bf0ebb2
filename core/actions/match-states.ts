import { type Effect, Schema } from "effect"
import type { MatchState } from "../storage/events.ts"

/** The database that holds the matches could not be read. */
export class MatchStateUnavailable extends Schema.TaggedError<MatchStateUnavailable>()("MatchStateUnavailable", {
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return `the state of a match cannot be read: ${this.reason}`
  }
}

/** The current state of matches. Events may arrive in any order, so an action should act on this state. */
export interface MatchStates {
  /** Null if the match was pruned or never existed. */
  readonly state: (matchId: string) => Effect.Effect<MatchState | null, MatchStateUnavailable>
}
