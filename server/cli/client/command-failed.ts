import { Schema } from "effect"

/** A command failed, completely or in part. */
export class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", {
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
}

export const failed = (reason: string) => new CommandFailed({ reason })
