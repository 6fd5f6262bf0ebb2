import { Schema } from "effect"

/** A command failed, completely or in part. */
export class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", { reason: Schema.String }) {
  override get message() {
    return this.reason
  }
}
