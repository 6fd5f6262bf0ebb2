import { Effect, Result } from "effect"
import { problemsText } from "../../model/problem.ts"
import { DEPOSITS, type WatchDefinition, type WatchedAddress } from "../../model/watch.ts"
import type { PresetValues } from "../../plugin/contract/preset.ts"
import {
  type Candidate,
  distinct,
  generate,
  type Generator,
  presetsFor,
  type Subject,
} from "../presets/offers/offers.ts"
import type { InspectionView, PresetView, Suggestion } from "../presets/presets.ts"
import { type Choices, choicesOf } from "./choices.ts"

/* Chooses the presets of a watched address, as `add --yes` does. */

/** The wider limits that were chosen against noise, by preset. */
type Widened = Readonly<Record<string, PresetValues>>

/** The values that a preset gets: the user's, or else those that were widened against noise. */
export const valuesFor = (preset: string, choices: Choices, widened: Widened): PresetValues =>
  choices[preset] ? choices[preset].values : (widened[preset] ?? {})

/** The presets that an address gets without a choice. */
export const usualSuggestions = ({ suggestions }: InspectionView): ReadonlyArray<Suggestion> =>
  suggestions.filter(({ preset, missing, optIn }) => missing.length === 0 && !optIn && preset.name !== DEPOSITS)

/** The monitors of each chosen preset, and why some choices are refused. One preset's refusal affects no other. */
export const candidatesOf = Effect.fnUntraced(function* (
  subject: Subject<Generator>,
  presets: ReadonlyArray<PresetView>,
  choices: Choices,
  widened: Widened = {},
) {
  const { suggestions, kinds } = subject.inspection
  const usual = usualSuggestions(subject.inspection)
  const candidates: Array<Candidate> = []
  const refusals = new Map<string, string>()
  for (const preset of presets.filter(({ name }) => name !== DEPOSITS)) {
    const { name } = preset
    const choice = choices[name]
    const fit = suggestions.find((one) => one.preset.name === name)
    if (!(choice === undefined ? usual.some((one) => one === fit) : choice && (choice.isOwn || fit !== undefined)))
      continue
    const values = valuesFor(name, choices, widened)
    const generated = yield* generate(subject, name, values).pipe(
      Effect.map(Result.succeed),
      Effect.catchTag("Refused", ({ problems }) => Effect.succeed(Result.fail(problemsText(problems)))),
    )
    if (Result.isFailure(generated)) refusals.set(name, generated.failure)
    else if (fit === undefined && kinds.includes("account") && generated.success[0]?.warning)
      refusals.set(name, `it needs a contract, but ${generated.success[0].warning}`)
    else candidates.push({ preset, missing: [], values, isAsked: choice !== undefined, monitors: generated.success })
  }
  return { candidates, refusals }
})

export const refusalText = ([preset, reason]: readonly [string, string]): string =>
  `the preset ${preset} is refused: ${reason}`

/**
 * The monitors that an inspected address of a watch would get. It stores nothing and runs no backtest, so the server may
 * later widen or drop those of a candidate that `mayBeNoise`.
 */
export const previewMonitors = Effect.fnUntraced(function* (
  subject: Subject,
  watch: Pick<WatchDefinition, "presets">,
  address: Pick<WatchedAddress, "presets">,
) {
  const { candidates, refusals } = yield* candidatesOf(subject, yield* presetsFor(subject), choicesOf(watch, address))
  const monitors = distinct(candidates.flatMap((candidate) => candidate.monitors))
  return { candidates, monitors, refusals: Array.from(refusals, refusalText) }
})
