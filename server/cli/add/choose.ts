import { Console, Effect } from "effect"
import { Prompt } from "effect/cli"
import type { GeneratedMonitor, InspectionView, Resources, Suggestion } from "../../../core/index.ts"
import type { PresetParameter, PresetValues } from "../../../core/plugin/preset.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { table } from "../client/table.ts"
import { ask, askText, askUntilAccepted } from "../questions.ts"
import { countMatches } from "./counts.ts"

export interface Choice {
  readonly resources: Resources["Service"]
  readonly inspection: InspectionView
  /** The source plugin of the network. Others have presets of the same names. */
  readonly module: string
  readonly mayAsk: boolean
  /** Whether the seeds have a monitor of this id. */
  readonly exists: (monitor: GeneratedMonitor) => boolean
}

interface Chosen {
  readonly name: string
  readonly monitors: ReadonlyArray<GeneratedMonitor>
}

const HEADING = ["preset", "would have fired"]

const askValues = Effect.fnUntraced(function* (preset: string, missing: ReadonlyArray<PresetParameter>) {
  const values: Record<string, string> = {}
  for (const { name, description } of missing) values[name] = yield* askText(`${preset}: ${description}`)
  return values
})

const generateAsking = (
  { resources, inspection }: Choice,
  name: string,
  missing: ReadonlyArray<PresetParameter>,
  given: PresetValues = {},
) =>
  askUntilAccepted(askValues(name, missing), (values) =>
    resources.generateMonitors(inspection, name, { ...given, ...values }),
  )

const showCounts = Effect.fnUntraced(function* ({ resources }: Choice, chosen: ReadonlyArray<Chosen>) {
  if (chosen.length === 0) return
  const counts = yield* countMatches(
    resources,
    chosen.flatMap(({ monitors }) => monitors),
  )
  const rows = chosen.map(({ name, monitors }) => [name, counts.of(monitors)])
  yield* Console.log(["", table(HEADING, rows), ...counts.notes].join("\n"))
})

const setFlags = (missing: ReadonlyArray<PresetParameter>): string =>
  missing.map(({ name }) => `--set ${name}=…`).join(" ")

/** The monitors of the preset that the user named. */
export const chooseNamed = Effect.fnUntraced(function* (choice: Choice, name: string, given: PresetValues) {
  const { resources, inspection, module } = choice
  const presets = yield* resources.presets
  const parameters = presets.find((preset) => preset.name === name && preset.module === module)?.parameters ?? []
  const missing = parameters.filter((one) => one.required === true && !given[one.name])
  const monitors = yield* resources.generateMonitors(inspection, name, given).pipe(
    Effect.catchTag("Refused", (cause) => {
      if (missing.length === 0) return new CommandFailed({ cause, reason: cause.message })
      const isAnswerable = cause.problems.every(({ path }) => missing.some((one) => one.name === path))
      if (choice.mayAsk && isAnswerable) return generateAsking(choice, name, missing, given)
      return new CommandFailed({ cause, reason: `${cause.message}; give ${setFlags(missing)}` })
    }),
  )
  const warning = monitors[0]?.warning ?? null
  if (warning !== null && inspection.kinds.includes("account"))
    return yield* new CommandFailed({ reason: `${name} needs a contract: ${warning}; check the address and --network` })
  if (warning !== null) yield* Console.log(`Warning: ${warning}, so ${name} may never fire.`)
  if (!monitors.every(choice.exists)) yield* showCounts(choice, [{ name, monitors }])
  return monitors
})

/** The monitors that the user takes of those that fit; with `yes`, all that need no further value. */
export const chooseSuggested = Effect.fnUntraced(function* (choice: Choice, yes: boolean) {
  const { resources, inspection, exists } = choice
  const { suggestions } = inspection
  if (suggestions.length === 0) return yield* new CommandFailed({ reason: "no preset fits; name one with --preset" })
  const ready = suggestions.flatMap(({ monitors }) => monitors)
  const counts = yield* countMatches(
    resources,
    ready.filter((monitor) => !exists(monitor)),
  )
  const isWritten = ({ monitors }: Suggestion) => monitors.length > 0 && monitors.every(exists)
  const rows = suggestions.map((suggestion) => {
    const { preset, missing, monitors } = suggestion
    if (missing.length > 0) return [preset.name, `depends on ${missing.map(({ name }) => name).join(" and ")}`]
    return [preset.name, isWritten(suggestion) ? "already in the seeds" : counts.of(monitors.filter((m) => !exists(m)))]
  })

  yield* Console.log(["", table(HEADING, rows), ...counts.notes].join("\n"))

  if (!choice.mayAsk) {
    const others = suggestions
      .filter(({ missing }) => missing.length > 0)
      .map(({ preset, missing }) => `For ${preset.name}, repeat this with --preset ${preset.name} ${setFlags(missing)}`)
    for (const line of others) yield* Console.log(line)
    if (yes) return ready
    return yield* new CommandFailed({
      reason: "there is no terminal to ask; give --yes for all that need no further value, or --preset NAME for one",
    })
  }

  yield* Console.log("")
  const picked = yield* ask(
    Prompt.MultiSelect({
      message: "Which presets? Space chooses, Enter continues",
      maxPerPage: 18,
      choices: suggestions.map((suggestion) => ({
        title: suggestion.preset.name,
        description: suggestion.preset.description,
        value: suggestion,
        selected: suggestion.missing.length === 0,
        disabled: isWritten(suggestion),
      })),
    }),
  )
  const completed: Array<Chosen> = []
  for (const { preset, missing } of picked.filter((one) => one.missing.length > 0))
    completed.push({ name: preset.name, monitors: yield* generateAsking(choice, preset.name, missing) })
  yield* showCounts(choice, completed)
  return [...picked, ...completed].flatMap(({ monitors }) => monitors)
})
