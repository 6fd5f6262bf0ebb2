import type { Effect } from "effect"
import type { Message } from "../model/message.ts"
import type { Match } from "../model/sink-event.ts"

export interface MessageOptions {
  /** Whether a reorganisation has removed the matches. */
  readonly retracted?: boolean
  /** Whether they were made up to test a sink. */
  readonly test?: boolean
}

/** Renders matches for people, with the definitions as they are now. Nothing is rendered until it is asked for. */
export interface Messages {
  /**
   * The message of one match, or of the members of a gate's digest. It never fails: without its monitor, network or
   * source plugin, a match still gets a plain message.
   */
  readonly of: (matches: ReadonlyArray<Match>, options?: MessageOptions) => Effect.Effect<Message>
}
