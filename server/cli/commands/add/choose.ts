import { Console, Effect } from "effect"
import { Prompt } from "effect/cli"
import type { PresetParameter, PresetValues } from "../../../../core/plugin/for-server.ts"
import {
  askedCandidate,
  type Candidate,
  distinct,
  isDue,
  makeOffers,
  type Offer,
  type OfferedMonitor,
  presetsFor,
  type Subject,
  suggestedCandidates,
  takesMany,
} from "../../../../core/alarms/for-server.ts"
import { CommandFailed, failed } from "../../client/command-failed.ts"
import { ask, askText, askUntilAccepted } from "../../terminal/questions.ts"
import { oneLine, table } from "../../terminal/table.ts"
import { makeProgressLine } from "../backtest/progress.ts"
import type { WatchSeed } from "../watch/file.ts"
import { type Chosen, missingFlags, section } from "./report.ts"
import { derivedBy } from "./watched.ts"

export interface Choice extends Subject {
  readonly mayAsk: boolean
  readonly watches: ReadonlyArray<WatchSeed>
}

const askValues = Effect.fnUntraced(function* (preset: string, missing: ReadonlyArray<PresetParameter>) {
  const values: Record<string, string> = {}
  for (const { name, description } of missing) values[name] = yield* askText(`${preset}: ${description}`)
  return values
})

const generateAsking = (
  choice: Choice,
  name: string,
  missing: ReadonlyArray<PresetParameter>,
  given: PresetValues = {},
) => askUntilAccepted(askValues(name, missing), (values) => askedCandidate(choice, name, { ...given, ...values }))

const statusOf = ({ missing, fired, monitors, widened, leftOut }: Offer): string => {
  if (missing.length > 0) return `depends on ${missing.map(({ name }) => name).join(" and ")}`
  if (fired === null) return "already in the seeds"
  if (leftOut !== null) return `${fired}, so it is left out`
  if (widened !== null) return `${fired}, with a wider limit`
  return monitors.some(({ state }) => state === "improved") ? `${fired}, once it is updated` : fired
}

const showOffers = Effect.fnUntraced(function* (choice: Choice, candidates: ReadonlyArray<Candidate>) {
  const { offers, notes } = yield* Effect.scoped(
    Effect.flatMap(makeProgressLine, ({ show }) => makeOffers(choice, candidates, show)),
  )
  const rows = offers.map((offer) => [offer.preset.name, statusOf(offer)])
  if (rows.length > 0)
    yield* Console.log(["", table(["preset", "would have fired"], rows), ...notes.map(oneLine)].join("\n"))
  return offers
})

const checkFit = Effect.fnUntraced(function* ({ inspection }: Choice, { preset: { name }, monitors }: Candidate) {
  const warning = monitors[0]?.warning ?? null
  if (warning === null) return
  if (inspection.kinds.includes("account"))
    return yield* failed(`${name} needs a contract: ${warning}; check the address and --network`)
  yield* Console.log(`Warning: ${warning}, so ${name} may never fire.`)
})

/** The monitors of the preset that the user named. */
export const chooseNamed = Effect.fnUntraced(function* (choice: Choice, name: string, given: PresetValues) {
  const parameters = (yield* presetsFor(choice)).find((preset) => preset.name === name)?.parameters ?? []
  const missing = parameters.filter((one) => one.required === true && !given[one.name])
  const candidate = yield* askedCandidate(choice, name, given).pipe(
    Effect.catchTag("Refused", (cause) => {
      if (missing.length === 0) return new CommandFailed({ cause, reason: cause.message })
      const isAnswerable = cause.problems.every(({ path }) => missing.some((one) => one.name === path))
      if (choice.mayAsk && isAnswerable) return generateAsking(choice, name, missing, given)
      return new CommandFailed({ cause, reason: `${cause.message}; give ${missingFlags(missing)}` })
    }),
  )
  yield* checkFit(choice, candidate)
  const offers = yield* showOffers(choice, [candidate])
  return { offers, monitors: distinct(offers[0]!.monitors) } satisfies Chosen
})

/** Finds the preset that each value is meant for. A limit means something else in each, so it must be clear which. */
const valuesByPreset = Effect.fnUntraced(function* (choice: Choice, given: PresetValues) {
  const fitting = choice.inspection.suggestions.map(({ preset }) => preset)
  const all = yield* presetsFor(choice)
  const byPreset = new Map<string, PresetValues>()
  for (const [key, value] of Object.entries(given)) {
    const having = fitting.filter(({ parameters }) => parameters.some(({ name }) => name === key))
    // Addresses can make a preset fit, such as tokens that were not found.
    const takers = having.length > 0 ? having : all.filter((preset) => takesMany(preset, key))
    if (takers.length === 0) {
      const known = new Set(fitting.flatMap(({ parameters }) => parameters.map(({ name }) => name)))
      return yield* failed(
        `--set ${key}: no preset that fits has this value; they have ${[...known].join(", ") || "none"}`,
      )
    }
    if (takers.length > 1 && !takers.every((preset) => takesMany(preset, key)))
      return yield* failed(`--set ${key} could be for ${takers.map(({ name }) => name).join(" or ")}; give --preset`)
    for (const { name } of takers) byPreset.set(name, { ...byPreset.get(name), [key]: value })
  }
  return byPreset
})

const isAdvisable = (monitor: OfferedMonitor): boolean => isDue(monitor) && !monitor.isNoise

/**
 * The monitors of an offer to go on with: those that the user picked, or else those that exist already. Noise is taken
 * only if the preset was picked for nothing else.
 */
const monitorsOf = ({ monitors }: Offer, isPicked: boolean): ReadonlyArray<OfferedMonitor> => {
  if (isPicked) return monitors.some(isAdvisable) ? monitors.filter(({ isNoise }) => !isNoise) : monitors
  return monitors.filter(({ state }) => state !== "new").map((one) => (isDue(one) ? { ...one, state: "exists" } : one))
}

const pick = (offers: ReadonlyArray<Offer>) =>
  ask(
    Prompt.MultiSelect({
      message: "Which presets? Space chooses, Enter continues",
      maxPerPage: 24,
      choices: offers.map((offer) => ({
        title: offer.preset.name,
        description: offer.preset.description,
        value: offer,
        selected: offer.monitors.some(isAdvisable),
        disabled: offer.missing.length === 0 && !offer.monitors.some(isDue),
      })),
    }),
  )

/**
 * Leaves out the new monitors that a watch already derives, and says so. Those of a preset that the user asked for
 * stay.
 */
const withoutDerived = Effect.fnUntraced(function* (choice: Choice, candidates: ReadonlyArray<Candidate>) {
  const unasked = candidates.flatMap(({ isAsked, monitors }) => (isAsked ? [] : monitors))
  const fresh = unasked.filter(({ state }) => state === "new")
  const derived = yield* derivedBy(choice, choice.watches, fresh)
  const covered = fresh.filter(({ definition }) => derived.has(definition.id))
  for (const [watch, own] of Map.groupBy(covered, ({ definition }) => derived.get(definition.id))) {
    const titles = new Set(own.map(({ definition }) => definition.title))
    const advice = "Change them in the watch. To get files in their place, give --preset."
    yield* Console.log(`\n${section(`Left out, because the watch ${watch} has them`, [...titles, advice])[0]}`)
  }
  return candidates.flatMap((candidate) => {
    const monitors = candidate.monitors.filter((monitor) => !covered.includes(monitor))
    return monitors.length === 0 && candidate.monitors.length > 0 ? [] : [{ ...candidate, monitors }]
  })
})

/** The monitors that the user takes of those that fit; with `yes`, all that need no further value and are no noise. */
export const chooseSuggested = Effect.fnUntraced(function* (choice: Choice, yes: boolean, given: PresetValues) {
  const fitting = yield* suggestedCandidates(choice, yield* valuesByPreset(choice, given))
  if (fitting.length === 0) return yield* failed("no preset fits; name one with --preset")
  const candidates = yield* withoutDerived(choice, fitting)
  if (candidates.length === 0) return { offers: [], monitors: [] } satisfies Chosen
  for (const candidate of candidates.filter(({ isAsked }) => isAsked)) yield* checkFit(choice, candidate)
  const offered = yield* showOffers(choice, candidates)
  if (!choice.mayAsk && !yes)
    return yield* failed(
      "there is no terminal to ask; give --yes for all that need no further value, or --preset NAME for one",
    )
  const picked = choice.mayAsk
    ? yield* Effect.andThen(Console.log(""), pick(offered))
    : offered.filter(({ monitors }) => monitors.some(isAdvisable))
  const incomplete = picked.filter(({ missing }) => missing.length > 0)
  const answered = yield* Effect.forEach(incomplete, ({ preset, missing }) =>
    generateAsking(choice, preset.name, missing),
  )
  const completed = yield* showOffers(choice, answered)
  const offers = [...offered.filter((offer) => !incomplete.includes(offer)), ...completed]
  const monitors = offers.flatMap((offer) => monitorsOf(offer, picked.includes(offer) || completed.includes(offer)))
  return { offers, monitors: distinct(monitors) } satisfies Chosen
})
