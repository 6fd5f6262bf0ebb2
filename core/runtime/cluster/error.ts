import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"

/** A request to another server got no answer. */
export class Unreachable extends Schema.TaggedError<Unreachable>()("Unreachable", {
  /** For example `server 10.0.0.2:4100` or `the owner of network "base"`. */
  target: Schema.String,
  /** False if the request certainly was not carried out, so that it is safe to send again. */
  sent: Schema.Boolean,
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.sent
      ? `${this.target} did not answer, and may have carried out the request: ${this.reason}`
      : `${this.target} cannot be reached: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
