import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"

/** A call came after `stop`, or was cut short by it. */
export class Stopped extends Schema.TaggedError<Stopped>()("Stopped", {}) {
  override get message() {
    return "the runtime was stopped, so this call did not finish; repeat it after the next start"
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
