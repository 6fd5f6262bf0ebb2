import { Schema } from "effect"
import { replaceMessage } from "../../core/base/for-server.ts"

/** The local devnet could not be started; `reason` says what to do. */
export class DevnetError extends Schema.TaggedError<DevnetError>()("DevnetError", {
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return `devnet: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
