import { Effect, Record } from "effect"
import { shellWord } from "../../../../core/base/for-server.ts"
import type { Inspection, PresetValues } from "../../../../core/plugin/for-server.ts"
import {
  blindSpotsInWatch,
  type ExistingMonitor,
  hasLevels,
  isDue,
  type Offer,
  outlookOf,
  type PlacedMonitor,
  type PresetOrigin,
  type Subject,
  valuesText,
} from "../../../../core/alarms/for-server.ts"
import { idOf, type ReadSeeds, sinksIn } from "../../runtime/offline.ts"
import { oneLine } from "../../terminal/table.ts"
import type { WatchSeed } from "../watch/file.ts"
import { watchOf } from "./watched.ts"

/* What `add` says, as paragraphs. */

/** What was offered, and the monitors that were taken or exist. */
export interface Chosen {
  readonly offers: ReadonlyArray<Offer>
  readonly monitors: ReadonlyArray<PlacedMonitor>
}

/** A paragraph with a heading and indented lines. Without lines, there is no paragraph. */
export const section = (heading: string, lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length === 0 ? [] : [[heading, ...lines.map((line) => `  ${oneLine(line)}`)].join("\n")]

export const unrouted = (seeds: ReadSeeds): ReadonlyArray<string> =>
  seeds.all("route").length === 0
    ? ["The seeds have no route, so matches reach no sink yet. Add a route, or sinks to each monitor."]
    : []

export const missingFlags = (missing: Offer["missing"]): string =>
  missing.map(({ name }) => `--set ${name}=…`).join(" ")

const presetFlags = (preset: string, values: PresetValues): string =>
  [`--preset ${preset}`, ...Record.collect(values, (name, value) => `--set ${shellWord(`${name}=${value}`)}`)].join(" ")

export const findings = ({ summary, notes, control = [], holdings = [] }: Inspection): ReadonlyArray<string> => [
  [summary, ...notes.map((note) => `  Note: ${oneLine(note)}.`)].join("\n"),
  ...section("Who can change it", control),
  ...section("What it holds", holdings),
]

/** The ids of the monitors that were generated for this address before, but not now. */
const earlierIds = ({ existing, inspection }: Subject, { offers }: Chosen): ReadonlyArray<string> => {
  const offered = new Set(offers.flatMap(({ monitors }) => monitors.map(({ definition }) => definition.id)))
  return [...existing].flatMap(([id, { origin, definition }]) =>
    origin?.address === inspection.address && definition["network"] === inspection.network && !offered.has(id)
      ? [id]
      : [],
  )
}

const whyKept = ({ origin: before }: ExistingMonitor, { address }: PresetOrigin): string => {
  if (before === undefined) return "may have been edited"
  if (before.isEdited) return "was edited"
  return before.address === address ? "watches more" : `was written for ${before.address}`
}

/** The files that stay although the presets would write something else. `command` repeats this `add`. */
export const keptFiles = (subject: Subject, seeds: ReadSeeds, chosen: Chosen, command: string) => {
  const fileOf = (id: string) => seeds.locationOf(seeds.all("monitor").find((seed) => idOf(seed) === id)!)
  const differing = chosen.monitors
    .filter(({ state }) => state === "differs")
    .flatMap(({ definition: { id }, change, origin }) => {
      const why = whyKept(subject.existing.get(id)!, origin)
      return [
        `${fileOf(id)} ${why}. Today's version ${change}.`,
        `  To get it, note your edits, delete ${id} from the seeds, and run: ${command} ${presetFlags(origin.preset, origin.values)}`,
      ]
    })
  const outdated = earlierIds(subject, chosen)
    .filter((id) => chosen.offers.some(({ preset }) => preset.name === subject.existing.get(id)!.origin!.preset))
    .map((id) => `${fileOf(id)} is no longer generated, so it gets no new values. Edit or delete it.`)
  return section("Kept as they are", [...differing, ...outdated])
}

const omission = ({ preset, missing, monitors, leftOut }: Offer, taken: ReadonlySet<string>): ReadonlyArray<string> => {
  if (missing.length > 0) return [`${preset.name} needs ${missingFlags(missing)}`]
  if (monitors.every(({ definition }) => taken.has(definition.id))) return []
  return [leftOut ?? `${preset.name} was not chosen.`]
}

/** What stays unseen at an address. A watch that lists it closes some blind spots, but only with its own monitors. */
const blindSpotsOf = (inspection: Subject["inspection"], watches: ReadonlyArray<WatchSeed>): ReadonlyArray<string> => {
  const watch = watchOf(inspection, watches)
  if (watch === undefined) return inspection.blindSpots ?? []
  return [
    ...blindSpotsInWatch(inspection),
    `The watch ${watch.id} does not update monitors that are in files. The console's page Contracts lists what the watch itself misses.`,
  ]
}

/** What is watched, what is not, and what that costs. */
export const coverage = Effect.fnUntraced(function* (
  subject: Subject & { readonly watches: ReadonlyArray<WatchSeed> },
  seeds: ReadSeeds,
  chosen: Chosen,
  command: string,
) {
  const { resources, inspection, existing } = subject
  const all = [
    ...chosen.monitors.map((one) => ({
      preset: one.origin.preset,
      definition: (isDue(one) ? one : existing.get(one.definition.id)!).definition as Readonly<Record<string, unknown>>,
    })),
    ...earlierIds(subject, chosen).map((id) => ({ ...existing.get(id)!, preset: existing.get(id)!.origin!.preset })),
  ]
  const running = all.filter(({ definition }) => definition["enabled"] !== false)
  const { cost, warnings } = yield* outlookOf(
    resources,
    inspection.network,
    running.map(({ preset }) => preset),
    running.map(({ definition }) => definition["selector"]),
    sinksIn(seeds),
  )
  const ids = new Set(chosen.monitors.map(({ definition }) => definition.id))
  const written = chosen.offers.filter(({ monitors }) =>
    monitors.some((one) => isDue(one) && chosen.monitors.includes(one)),
  )
  const advice = written.flatMap(({ preset, advice: one }) => {
    if (one === null) return []
    return Record.size(one.values) === 0
      ? [one.text]
      : [one.text, `  ${command} ${presetFlags(preset.name, one.values)}`]
  })
  return [
    ...section("Against false alarms", advice),
    ...section("Watched", [
      ...new Set(
        running.map(
          ({ definition }) =>
            `${definition.severity ?? "warning"}`.padEnd(10) +
            (definition.title ?? definition.id) +
            (hasLevels(definition) ? " (critical if large)" : ""),
        ),
      ),
      ...written
        .filter(({ values }) => Record.size(values) > 0)
        .map(({ preset, values, widened }) => widened ?? `${preset.name} has ${valuesText(values)}`),
    ]),
    ...section("Not watched", [
      ...blindSpotsOf(inspection, subject.watches),
      ...all.filter((one) => !running.includes(one)).map(({ definition }) => `${definition["id"]} is disabled.`),
    ]),
    ...section(
      "Not watched, unless you repeat this with --preset NAME",
      chosen.offers.flatMap((offer) => omission(offer, ids)),
    ),
    ...new Set(chosen.monitors.flatMap(({ caution }) => (caution ? [`Warning: ${oneLine(caution)}.`] : []))),
    ...warnings.map((warning) => `Warning: ${oneLine(warning)}`),
    ...(cost === null || running.length === 0 ? [] : [cost]),
  ]
})
