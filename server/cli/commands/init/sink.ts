import { Console, Context, Effect } from "effect"
import { Prompt } from "effect/cli"
import { Resources } from "../../../../core/index.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { offlineEngine, withVariables } from "../../runtime/offline.ts"
import { ask, askText, askUntilAccepted } from "../../terminal/questions.ts"
import { oneLine } from "../../terminal/table.ts"
import { type Destination, DESTINATIONS, isOptional, isSecret } from "./destinations.ts"
import { Variables } from "./variables.ts"

type Settings = Readonly<Record<string, string>>

const definitionOf = (module: string, settings: Settings, variables: Variables) => {
  const valueOf = (key: string, value: string) => (isSecret(key) ? variables.refer(`${module}_${key}`, value) : value)
  const config = Object.entries(settings)
    .filter(([, value]) => value !== "")
    .map(([key, value]) => [
      key,
      key === "urls" ? value.split(/\s*,\s*/).map((url) => valueOf("url", url)) : valueOf(key, value),
    ])
  return {
    id: module,
    module,
    // The others are destinations, for which this is the default.
    ...(module === "log" && { buffer: "DURABLE" }),
    config: { ...(module === "log" && { format: "message" }), ...Object.fromEntries(config) },
  }
}

/** Builds the sink, and lets it check its credentials without posting. */
const check = Effect.fnUntraced(function* (module: string, settings: Settings, variables: Variables) {
  const broken = Object.keys(settings).find((key) => /\p{Cc}/u.test(settings[key]!))
  if (broken !== undefined)
    return yield* new CommandFailed({ reason: `${broken} has a line break or a control character; copy it again` })
  const definition = definitionOf(module, settings, variables)
  const resources = Context.get(yield* withVariables(variables.values)(offlineEngine), Resources)
  yield* resources.putSink(definition)
  const { result, reason } = yield* resources.checkSink(module)
  if (result === "REFUSED") return yield* new CommandFailed({ reason: oneLine(`${module} cannot be used: ${reason}`) })
  if (result === "GOOD") yield* Console.log(`The credentials for ${module} work.`)
  else if (module !== "log") yield* Console.log(oneLine(`The credentials for ${module} were not verified: ${reason}`))
  return { definition, variables }
}, Effect.scoped)

const missingIn = ({ questions }: Destination, settings: Settings) =>
  Object.keys(questions).filter((key) => !settings[key])

/** The ways to set a module up that the given keys leave open. */
const waysOf = (module: string, settings: Settings): ReadonlyArray<Destination> => {
  const all = DESTINATIONS.filter((one) => one.module === module)
  const begun = all.filter(({ questions }) => Object.keys(questions).some((key) => key in settings))
  return begun.length > 0 ? begun : all
}

const askFor = Effect.fnUntraced(function* (ways: ReadonlyArray<Destination>, given: Settings) {
  const choices = ways.map((way) => ({ title: way.title, value: way }))
  const way =
    ways.length === 1 ? ways[0]! : yield* ask(Prompt.Select({ message: "Where should messages go?", choices }))
  const { module, questions } = way
  const settings = { ...given }
  for (const key of missingIn(way, given))
    settings[key] = yield* askText(questions[key]!, { isSecret: isSecret(key), isOptional: isOptional(module, key) })
  return { module, settings }
})

/** A sink that works, from the flags and, where they do not suffice, from questions. A null `module` is asked for. */
export const chooseSink = Effect.fnUntraced(function* (
  module: string | null,
  given: Settings,
  mayAsk: boolean,
  inFile: ReadonlyMap<string, string>,
) {
  const ways = module === null ? DESTINATIONS : waysOf(module, given)
  const needed = (way: Destination) => missingIn(way, given).filter((key) => !isOptional(way.module, key))
  if (module !== null && needed(ways[0]!).length === 0) return yield* check(module, given, new Variables(inFile))
  if (mayAsk) {
    return yield* askUntilAccepted(askFor(ways, given), (answer) =>
      check(answer.module, answer.settings, new Variables(inFile)),
    )
  }
  const flags = ways.map((way) => needed(way).map((key) => `--set ${key}=…`)).map((one) => one.join(" "))
  return yield* new CommandFailed({ reason: `--destination ${module} needs ${flags.join(", or ")}` })
})
