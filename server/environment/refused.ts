import { Schema } from "effect"
import { replaceMessage } from "../../core/base/for-server.ts"

/** Lists all invalid variables, without secrets. */
export class EnvironmentRefused extends Schema.TaggedError<EnvironmentRefused>()("EnvironmentRefused", {
  problems: Schema.Array(Schema.String),
}) {
  override get message() {
    return ["the environment was refused:", ...this.problems.map((problem) => `  ${problem}`)].join("\n")
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
