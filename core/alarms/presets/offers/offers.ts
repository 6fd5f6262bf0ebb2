/*
 * Decides which monitors `add` and the console offer for an address. A preset's default limit may fire all day on a
 * busy contract and drown the real alarms, so its monitors are first tried on recent blocks.
 *
 * 1. Generate the candidates: each preset's monitors, with the given values or else those of its existing monitors.
 * 2. Count how often the new and improved ones would have fired.
 * 3. If a new preset is noisy, count its wider limits too, and take the first that is quiet enough.
 * 4. Mark as noise what still floods. A preset that the user asked for, an essential one and `deposits` stay as they
 *    are.
 *
 * For example, a preset has the wider limits 25 % and 100 %. If it would have fired every hour with its default, but
 * only once in a week with 25 %, it is offered with 25 % and a sentence that says why.
 */
import { Effect, Predicate, Record } from "effect"
import type { BacktestProgress } from "../../../history/backtest/items.ts"
import { DEPOSITS } from "../../../model/watch.ts"
import type { PresetAdvice, PresetParameter, PresetValues } from "../../../plugin/contract/preset.ts"
import { type GeneratedMonitor, type InspectionView, itemsOf, MAX_ADDRESSES, type PresetView } from "../presets.ts"
import { countRecent, type Counts, NOT_COUNTED } from "../recent-counts.ts"
import type { Resources } from "../../../services/resources.ts"
import { type Existing, place, type PlacedMonitor, withFreeId } from "./existing.ts"
import { hasLevels, withFormerLimits } from "./former-limits.ts"
import { floods, isBrief, isNoisy } from "./noise.ts"
import { withoutGap, withoutOverlaps } from "./overlaps.ts"

/** What it takes to generate monitors, and to count their past matches. */
export type Generator = Pick<Resources["Service"], "generateMonitors" | "advise" | "backtest">

export interface Subject<R = Resources["Service"]> {
  readonly resources: R
  readonly inspection: InspectionView
  readonly existing: Existing
}

/** A preset's monitors, before they are counted. */
export interface Candidate {
  readonly preset: PresetView
  /** The parameters that still need a value. */
  readonly missing: ReadonlyArray<PresetParameter>
  /** The preset's values that were given, now or earlier, or chosen against noise. */
  readonly values: PresetValues
  /** Whether the user named it or gave it a value, so that it is taken as it is. */
  readonly isAsked: boolean
  readonly monitors: ReadonlyArray<PlacedMonitor>
}

export interface OfferedMonitor extends PlacedMonitor {
  /** How often the monitor would have fired, such as `3 times in 7 d`. Null if it exists already. */
  readonly fired: string | null
  /** Whether it is not taken by default: it would fire all the time, or its preset must be asked for. */
  readonly isNoise: boolean
  /** False if the node did not serve its past blocks. */
  readonly isCounted: boolean
  /** Whether the node served too few blocks to show that it is quiet. */
  readonly isBrief?: boolean
}

export interface Offer extends Candidate {
  readonly monitors: ReadonlyArray<OfferedMonitor>
  /** How often the preset's monitors would have fired together. */
  readonly fired: string | null
  /** A sentence that says why its limit is wider than the default. */
  readonly widened: string | null
  /** A sentence that says which monitors are noise. */
  readonly leftOut: string | null
  readonly advice: PresetAdvice | null
}

export interface Offers {
  readonly offers: ReadonlyArray<Offer>
  readonly notes: ReadonlyArray<string>
}

export const valuesText = (values: PresetValues): string =>
  Record.collect(values, (name, value) => `${name}=${value}`).join(" ")

const idOf = ({ definition }: PlacedMonitor): string => definition.id

export const takesMany = ({ parameters }: PresetView, name: string): boolean =>
  parameters.some((one) => one.name === name && one.many)

/** The monitors of one preset with exactly these values. */
export const generate = Effect.fnUntraced(function* (
  subject: Subject<Generator>,
  preset: string,
  written: PresetValues,
) {
  const { inspection, existing } = subject
  const from = { preset, address: inspection.address, values: Record.filter(written, (value) => value !== "") }
  const siblings = new Map<string, GeneratedMonitor>()
  // `existing` can have thousands of monitors, so it is not copied.
  const taken = { get: (id: string) => siblings.get(id) ?? existing.get(id) }
  const monitors: Array<PlacedMonitor> = []
  for (const generated of yield* withFormerLimits(subject, preset, written)) {
    const monitor = withFreeId(withoutGap(generated, monitors.at(-1), existing), taken)
    siblings.set(monitor.definition.id, monitor)
    monitors.push(place(monitor, from, existing))
  }
  return yield* withoutOverlaps(monitors, existing)
})

/** The values of the monitors that a preset has generated for this address, by their ids. */
const earlierValues = ({ existing, inspection }: Subject, preset: string): ReadonlyMap<string, PresetValues> =>
  new Map(
    [...existing].flatMap(([id, { origin, definition }]) =>
      origin?.preset === preset && origin.address === inspection.address && definition["network"] === inspection.network
        ? [[id, origin.values] as const]
        : [],
    ),
  )

/** The lists of addresses that the existing versions of these monitors have in common. */
const recoveredValues = (
  { existing }: Subject,
  preset: PresetView,
  monitors: ReadonlyArray<PlacedMonitor>,
): PresetValues => {
  const selectors = monitors.flatMap((monitor) => existing.get(idOf(monitor))?.definition["selector"] ?? [])
  const entries = preset.parameters.flatMap(({ name, inSelector }) => {
    if (inSelector === undefined) return []
    const [first = [], ...others] = selectors.map((selector) => {
      const listed = inSelector.reduce<unknown>(
        (at, key) => (Predicate.hasProperty(at, key) ? at[key] : null),
        selector,
      )
      return [listed].flat().filter(Predicate.isString)
    })
    const common = first.filter((address) => others.every((list) => list.includes(address)))
    // Somebody may have added more by hand than a value can have.
    return common.length === 0 || common.length > MAX_ADDRESSES ? [] : [[name, common.join(",")]]
  })
  return Object.fromEntries(entries)
}

/**
 * Adds to a candidate the existing monitors of its preset that it lacks, generated again from their own earlier values.
 * An example is the monitor of one token.
 */
const withEarlier = Effect.fnUntraced(function* (subject: Subject, candidate: Candidate, given: PresetValues) {
  const { preset } = candidate
  const earlier = earlierValues(subject, preset.name)
  const lists = Record.filter(given, (_, name) => takesMany(preset, name))
  const rest = [...earlier].filter(([id]) => !candidate.monitors.some((monitor) => idOf(monitor) === id))
  const monitors = [...candidate.monitors]
  for (const group of Map.groupBy(rest, ([, values]) => valuesText(values)).values()) {
    const again = yield* generate(subject, preset.name, { ...group[0]![1], ...lists }).pipe(
      Effect.catchTag("Refused", () => Effect.succeed([])),
    )
    monitors.push(...again.filter((monitor) => group.some(([id]) => id === idOf(monitor))))
  }
  return { ...candidate, monitors } satisfies Candidate
})

/** The presets of the inspected address's source. */
export const presetsFor = Effect.fnUntraced(function* ({ resources, inspection }: Subject) {
  const module = (yield* resources.networks).find(({ id }) => id === inspection.network)?.module
  return (yield* resources.presets).filter((preset) => preset.module === module)
})

/** One preset with the given values, and otherwise those that its monitors already have. A blank value removes one. */
export const askedCandidate = Effect.fnUntraced(function* (subject: Subject, name: string, given: PresetValues) {
  const first = yield* generate(subject, name, given)
  const preset = (yield* presetsFor(subject)).find((one) => one.name === name)!
  const earlier = earlierValues(subject, name)
  // An edited file keeps the values of its time, so those of the others are newer.
  const isEdited = (id: string) => Number(subject.existing.get(id)!.origin!.isEdited)
  const [known] = first
    .map(idOf)
    .filter((id) => earlier.has(id))
    .toSorted((a, b) => isEdited(a) - isEdited(b))
  const written = { ...(known === undefined ? recoveredValues(subject, preset, first) : earlier.get(known)), ...given }
  const monitors = Record.size(written) === Record.size(given) ? first : yield* generate(subject, name, written)
  const values = Record.filter(written, (value) => value !== "")
  return yield* withEarlier(subject, { preset, missing: [], values, isAsked: true, monitors }, given)
})

/** The presets that fit, and those that were given values. */
export const suggestedCandidates = Effect.fnUntraced(function* (
  subject: Subject,
  given: ReadonlyMap<string, PresetValues> = new Map(),
) {
  const candidates: Array<Candidate> = []
  for (const preset of yield* presetsFor(subject)) {
    const values = given.get(preset.name)
    const missing = subject.inspection.suggestions.find((one) => one.preset.name === preset.name)?.missing
    if (values !== undefined || missing?.length === 0)
      candidates.push({ ...(yield* askedCandidate(subject, preset.name, values ?? {})), isAsked: values !== undefined })
    else {
      const empty = { preset, missing: missing ?? [], values: {}, isAsked: false, monitors: [] }
      const candidate = yield* withEarlier(subject, empty, {})
      if (candidate.monitors.length > 0) candidates.push({ ...candidate, missing: [] })
      else if (missing !== undefined) candidates.push(candidate)
    }
  }
  return candidates
})

/** Keeps the first monitor of each id, because two presets may generate the same monitor. */
export const distinct = <M extends PlacedMonitor>(monitors: ReadonlyArray<M>): ReadonlyArray<M> =>
  Array.from(Map.groupBy(monitors, idOf).values(), ([first]) => first!)

export const isDue = ({ state }: PlacedMonitor): boolean => state === "new" || state === "improved"

export const mayBeNoise = ({ preset, isAsked }: Candidate): boolean =>
  !isAsked && preset.essential !== true && preset.name !== DEPOSITS

/**
 * A candidate with its counts. The monitors of wider values are counted under other ids, since they share one backtest.
 */
interface Trial {
  readonly candidate: Candidate
  readonly counts: Counts
  readonly countedAs: (monitor: PlacedMonitor) => string
  /** Whether the monitors run already, so that only a count can change them. */
  readonly needsCount: boolean
}

const firedIn = ({ counts, countedAs }: Trial, monitors: ReadonlyArray<PlacedMonitor>): string | null =>
  monitors.some(isDue) ? counts.of(monitors.filter(isDue).map(countedAs)) : null

const those = (test: typeof floods, { candidate, counts, countedAs, needsCount }: Trial) =>
  (mayBeNoise(candidate) ? candidate.monitors : []).filter((monitor) => {
    if (monitor.state !== "new") return false
    const { severity, gate } = monitor.definition
    const firings = counts.firings(countedAs(monitor))
    // A gate bounds what could not be counted.
    if (firings === null && (needsCount || gate !== undefined)) return false
    return test(hasLevels({ gate }) ? "critical" : severity, firings)
  })

/**
 * Chooses among a preset's default and wider limits: the first that is not noisy, or else the first that does not
 * flood.
 */
const bestOf = (usual: Trial, wider: ReadonlyArray<Trial>): Trial => {
  const counted = wider.filter(({ candidate, counts, countedAs }) =>
    candidate.monitors.every((monitor) => counts.firings(countedAs(monitor)) !== null),
  )
  const without = (test: typeof floods) => [usual, ...counted].find((trial) => those(test, trial).length === 0)
  // A limit that could not be tried is still better than no monitor.
  return without(isNoisy) ?? without(floods) ?? wider.find((trial) => !counted.includes(trial)) ?? usual
}

const union = (list: string, more: string): string =>
  [...itemsOf(list), ...itemsOf(more).filter((item) => !list.toLowerCase().includes(item.toLowerCase()))].join(",")

const adviceFor = Effect.fnUntraced(function* ({ resources, inspection }: Subject<Generator>, trial: Trial) {
  const { preset, monitors, values } = trial.candidate
  if (!monitors.some(isDue)) return null
  const fired = monitors.filter(isDue).flatMap((monitor) => trial.counts.events(trial.countedAs(monitor)))
  const advice = yield* resources.advise(inspection, preset.name, fired)
  if (advice === null) return null
  // Following it must add to the addresses that the user gave, not replace them.
  const joined = (value: string, name: string) =>
    takesMany(preset, name) && name in values ? union(values[name]!, value) : value
  const advised = Object.entries(Record.map(advice.values, joined))
  const isFollowed =
    advised.length > 0 && advised.every(([name, value]) => name in values && value === joined("", name))
  return isFollowed ? null : { text: advice.text, values: Object.fromEntries(advised) }
})

/**
 * The offer of a preset that must be asked for and was not, or null for any other. Its matches are not counted, because
 * that would take the requests which the others need.
 */
const optInOffer = ({ inspection }: Subject<Generator>, candidate: Candidate): Offer | null => {
  const { preset, monitors, isAsked } = candidate
  const reason = inspection.suggestions.find((one) => one.preset.name === preset.name)?.optIn
  if (!reason || isAsked || monitors.some(({ state }) => state !== "new")) return null
  return {
    ...candidate,
    monitors: monitors.map((one) => ({ ...one, fired: NOT_COUNTED, isNoise: true, isCounted: false })),
    fired: NOT_COUNTED,
    widened: null,
    leftOut: `${preset.name} is left out: ${reason}.`,
    advice: null,
  }
}

const offerOf = (usual: Trial, best: Trial, advice: PresetAdvice | null): Offer => {
  const { preset, monitors, values } = best.candidate
  const noise = those(floods, best)
  const isCounted = (monitor: PlacedMonitor) => best.counts.firings(best.countedAs(monitor)) !== null
  const why = noise.every(isCounted)
    ? `it would have fired ${firedIn(best, noise)}, which would drown the alarms`
    : "its past matches could not be counted, and they might drown the alarms"
  const part = noise.length < monitors.length ? ` (${noise.map(({ definition }) => definition.title).join("; ")})` : ""
  return {
    ...best.candidate,
    monitors: monitors.map((one) => ({
      ...one,
      fired: firedIn(best, [one]),
      isNoise: noise.includes(one),
      isCounted: !isDue(one) || isCounted(one),
      isBrief: isDue(one) && isBrief(best.counts.firings(best.countedAs(one))),
    })),
    fired: firedIn(best, monitors),
    widened:
      best === usual
        ? null
        : `${preset.name} gets ${valuesText(values)}: with its defaults, it would have fired ${firedIn(usual, usual.candidate.monitors)}.`,
    leftOut: noise.length === 0 ? null : `${preset.name}${part} is left out: ${why}.`,
    advice,
  }
}

/**
 * Backtests the candidates, and widens or leaves out what would fire all the time.
 *
 * @param upTo for the running monitors of a watch: the last primary to count
 */
export const makeOffers = Effect.fnUntraced(function* (
  subject: Subject<Generator>,
  candidates: ReadonlyArray<Candidate>,
  onProgress?: (progress: BacktestProgress) => Effect.Effect<void>,
  upTo?: number,
) {
  const count = (monitors: ReadonlyArray<PlacedMonitor>, countedAs: Trial["countedAs"]) => {
    const definitions = monitors.map((monitor) => ({ ...monitor.definition, id: countedAs(monitor) }))
    const counting = countRecent(subject.resources, definitions, onProgress, upTo)
    return Effect.map(counting, (counts) => ({ counts, countedAs, needsCount: upTo !== undefined }))
  }
  const counted = candidates.filter((candidate) => optInOffer(subject, candidate) === null)
  const first = yield* count(distinct(counted.flatMap(({ monitors }) => monitors).filter(isDue)), idOf)
  const wider: Array<Candidate> = []
  for (const candidate of counted) {
    // A monitor that already runs keeps its limit.
    const isNew = candidate.monitors.every(({ state }) => state === "new")
    if (!isNew || those(isNoisy, { candidate, ...first }).length === 0) continue
    for (const values of candidate.preset.wider ?? [])
      wider.push({ ...candidate, values, monitors: yield* generate(subject, candidate.preset.name, values) })
  }
  const tried = wider.flatMap(({ monitors }) => monitors)
  const second = yield* count(tried, (monitor) => `wider-${tried.indexOf(monitor)}`)
  const offers = yield* Effect.forEach(candidates, (candidate) => {
    if (!counted.includes(candidate)) return Effect.succeed(optInOffer(subject, candidate)!)
    const usual = { candidate, ...first }
    const others = wider
      .filter(({ preset }) => preset === candidate.preset)
      .map((one) => ({ candidate: one, ...second }))
    const best = bestOf(usual, others)
    return Effect.map(adviceFor(subject, best), (advice) => offerOf(usual, best, advice))
  })
  return { offers, notes: first.counts.notes } satisfies Offers
})
