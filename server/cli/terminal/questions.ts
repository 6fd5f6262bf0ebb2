import { Console, Effect, Redacted } from "effect"
import { Flag, Prompt } from "effect/cli"
import { CommandFailed } from "../client/command-failed.ts"
import { oneLine } from "./table.ts"

/* What commands ask, and the flags that answer instead. */

/** A flag without a value, which is off unless it is given. */
export const switchOf = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const yesFlag = (description: string) =>
  Flag.Boolean("yes").pipe(Flag.withAlias("y"), Flag.withDescription(description), Flag.withDefault(false))

export const setFlag = (description: string) =>
  Flag.String("set").pipe(Flag.withMetavar("KEY=VALUE"), Flag.withDescription(description), Flag.atLeast(0))

/** The values of `--set`. Errors quote none, because they may be secrets. */
export const readSettings = Effect.fnUntraced(function* (written: ReadonlyArray<string>) {
  const settings = new Map<string, string>()
  for (const setting of written) {
    const [, key, value] = /^\s*([\w-]+)\s*=(.*)$/s.exec(setting) ?? []
    if (key === undefined) return yield* new CommandFailed({ reason: "write each --set as KEY=VALUE" })
    if (settings.has(key)) return yield* new CommandFailed({ reason: `--set has ${key} twice; give it once` })
    settings.set(key, value!.trim())
  }
  return Object.fromEntries(settings)
})

export const canAsk = (yes: boolean): boolean => !yes && process.stdin.isTTY && process.stdout.isTTY

/**
 * Asks a question. Ctrl-C fails the command, and changes nothing, because all questions come before the first write.
 */
export const ask = <A>(prompt: Prompt.Prompt<A>) =>
  Effect.catchTag(prompt, "QuitError", () =>
    Effect.andThen(Console.log(""), new CommandFailed({ reason: "cancelled; nothing was written" })),
  )

export const askText = (message: string, { isSecret = false, isOptional = false } = {}) => {
  const validate = (text: string) =>
    isOptional || text.trim() !== "" ? Effect.succeed(text.trim()) : Effect.fail("An answer is needed; Ctrl-C cancels")
  return ask(
    isSecret
      ? Prompt.map(Prompt.Password({ message, validate }), Redacted.value)
      : Prompt.String({ message, validate }),
  )
}

/** Asks until `use` accepts the answer, and says each time why it did not. */
export const askUntilAccepted = Effect.fnUntraced(function* <Answer, A, E, R, R2>(
  question: Effect.Effect<Answer, CommandFailed, R>,
  use: (answer: Answer) => Effect.Effect<A, E & { readonly message: string }, R2>,
) {
  while (true) {
    const result = yield* Effect.result(use(yield* question))
    if (result._tag === "Success") return result.success
    yield* Console.log(`  ${oneLine(result.failure.message)}`)
  }
})
