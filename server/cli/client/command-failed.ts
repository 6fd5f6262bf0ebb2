import { Schema } from "effect"
import { replaceMessage } from "../../../core/base/for-server.ts"
import { Problem } from "../../../core/model/for-server.ts"

/** A command failed, completely or in part. */
export class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", {
  reason: Schema.String,
  /** The code of the server's error. */
  code: Schema.optionalKey(Schema.String),
  /** The problems for which the server refused the input. */
  problems: Schema.optionalKey(Schema.Array(Problem)),
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

export const failed = (reason: string) => new CommandFailed({ reason })

export const unexpectedData = (url: string) =>
  new CommandFailed({ reason: `${url} returned unexpected data; does the server run the same version?` })
