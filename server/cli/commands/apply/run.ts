import { Console, Effect, type Option } from "effect"
import { Prompt } from "effect/cli"
import { formatCount } from "../../../../core/base/for-server.ts"
import { ignoredWhilePruning, mayHoldSeeds } from "../../../../core/definitions/for-server.ts"
import { UPLOAD_HEADER } from "../../../http/upload.ts"
import { readAddress } from "../../client/address.ts"
import { ask as send } from "../../client/ask.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { print } from "../../client/command.ts"
import { ask, canAsk } from "../../terminal/questions.ts"
import { readFolder, refused } from "./folder.ts"
import { APPLY, countOf, type Plan, planLines, summaryOf } from "./plan.ts"

interface ApplyOptions {
  readonly url: Option.Option<string>
  readonly json: boolean
  readonly directory: string
  readonly dryRun: boolean
  readonly prune: boolean
  readonly pruneLists: boolean
  readonly yes: boolean
}

const explained = (directory: string, error: CommandFailed): CommandFailed => {
  if (error.problems !== undefined) return refused(directory, error.problems)
  if (error.code !== "REQUEST_ENTITY_TOO_LARGE") return error
  const reason = `${error.reason}: a larger folder needs an admin token, and a proxy must pass the header ${UPLOAD_HEADER}`
  return new CommandFailed({ reason, cause: error })
}

const confirm = Effect.fnUntraced(function* (deletions: number, json: boolean) {
  const what = `${formatCount(deletions)} ${deletions === 1 ? "resource" : "resources"}`
  if (json || !canAsk(false)) {
    return yield* new CommandFailed({ reason: `nothing was changed: pass --yes to confirm the deletion of ${what}` })
  }
  if (yield* ask(Prompt.Confirm({ message: `Delete ${what}?`, initial: false }))) return
  return yield* new CommandFailed({ reason: "cancelled; nothing was changed" })
})

export const runApply = Effect.fnUntraced(function* (options: ApplyOptions) {
  const { url, json, directory, dryRun, prune, pruneLists, yes } = options
  const address = yield* readAddress(url)
  const { content, ignored } = yield* readFolder(directory)

  const request = (more: { readonly dryRun?: boolean; readonly ifPlan?: string }) =>
    send(address, APPLY, { ...content, prune, pruneLists, ...more }, { [UPLOAD_HEADER]: "seeds" }).pipe(
      Effect.mapError((error) => explained(directory, error)),
      Effect.map(({ applySeeds: plan }): Plan => {
        return { ...plan, warnings: [...ignored.map(({ message }) => message), ...plan.warnings] }
      }),
    )

  const show = (plan: Plan, applied: boolean) => {
    const summary = summaryOf(plan, applied ? "done" : "planned")
    return print(json, { applied, ...plan }, [...planLines(plan), summary].join("\n"))
  }

  if (!dryRun && !prune && !pruneLists) return yield* show(yield* request({}), true)

  const plan = yield* request({ dryRun: true })
  const deletions = countOf(plan, "DELETE")
  const stray = deletions === 0 ? [] : ignored.map(({ path }) => path).filter(mayHoldSeeds)
  if (stray.length > 0) return yield* refused(directory, stray.map(ignoredWhilePruning))
  if (dryRun) return yield* show(plan, false)
  if (deletions === 0 || yes) return yield* show(yield* request({ ifPlan: plan.id }), true)

  yield* show(plan, false)
  yield* confirm(deletions, json)
  yield* Console.log(summaryOf(yield* request({ ifPlan: plan.id }), "done"))
})
