import { Console, Effect, Option, Result } from "effect"
import { parseSecretUrl, passwordHint } from "../../../environment/values.ts"
import { failed } from "../../client/command-failed.ts"
import type { Variable } from "../../files/new-files.ts"
import { askText, askUntilAccepted } from "../../terminal/questions.ts"

const NAME = "BLOCKWATCHER_HEARTBEAT_URL"

export const hasHeartbeat = (inFile: ReadonlyMap<string, string>): boolean =>
  Boolean(process.env[NAME] || process.env[`${NAME}_FILE`] || inFile.get(NAME))

/**
 * Checks the form of a heartbeat's URL, and returns its variable. The URL is not requested: the service would start its
 * timer, and raise an alarm before the server runs.
 */
const checked = Effect.fnUntraced(function* (url: string) {
  if (/[\s\p{Cc}]/u.test(url) || Result.isFailure(parseSecretUrl(url)))
    return yield* failed(
      `the heartbeat's URL must begin with http:// or https:// and have no spaces; copy it again${passwordHint(url)}`,
    )
  const variables: ReadonlyArray<Variable> = [{ name: NAME, value: url }]
  return variables
})

/** What to add to `.env` for the heartbeat, from the flag or a question. */
export const chooseHeartbeat = Effect.fnUntraced(function* (
  flag: Option.Option<string>,
  mayAsk: boolean,
  inFile: ReadonlyMap<string, string>,
) {
  if (Option.isSome(flag)) {
    const url = flag.value.trim()
    const variables = yield* checked(url)
    for (const [place, other] of [
      [".env", inFile.get(NAME)],
      ["the environment", process.env[`${NAME}_FILE`] || process.env[NAME]],
    ]) {
      if (other && other !== url)
        return yield* failed(`${place} already has another ${NAME}, so nothing was written; change it there`)
    }
    return inFile.get(NAME) ? [] : variables
  }
  if (!mayAsk || hasHeartbeat(inFile)) return []
  yield* Console.log("The server can ping a service such as Healthchecks.io, which alerts you when the pings stop.")
  return yield* askUntilAccepted(
    askText("The heartbeat's ping URL (hidden; Enter skips)", { isSecret: true, isOptional: true }),
    (url) => (url === "" ? Effect.succeed<ReadonlyArray<Variable>>([]) : checked(url)),
  )
})
