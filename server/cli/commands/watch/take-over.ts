/*
 * Plans how a watch takes over the monitor files that `add` wrote for an address. A file may go only if the watch
 * derives the same monitor, because otherwise the user would silently lose an alert or a tuned limit.
 *
 * 1. For each preset, choose the values that most of its unedited files have. A watch has one set of values per preset.
 * 2. If the user took more than half of the usual presets, turn off the others, except essential ones.
 * 3. Preview what the watch derives with these choices. Keep each file that differs, was edited, is named by a test or
 *    watches deposits, and say why.
 *
 * For example, 3 files come from one preset: 2 with a limit of 10 %, and 1 with 25 %. The watch gets 10 % and takes
 * over those 2. The third is kept, because "it has other values than the watch".
 */
import { join } from "node:path"
import { Effect, FileSystem, Record, Result } from "effect"
import {
  DEPOSITS,
  type PresetChoices,
  TESTS_FOLDER,
  type WatchDefinition,
  type WatchedAddress,
} from "../../../../core/model/for-server.ts"
import type { PresetValues } from "../../../../core/plugin/for-server.ts"
import {
  choicesOf,
  type ExistingMonitor,
  hasLevels,
  itemsOf,
  meaningOf,
  presetsFor,
  type PresetView,
  previewMonitors,
  type Subject,
  takesMany,
  usualSuggestions,
} from "../../../../core/alarms/for-server.ts"
import type { ReadSeeds } from "../../runtime/offline.ts"
import { filesAt } from "../test/files.ts"

interface Generated extends Required<ExistingMonitor> {
  readonly id: string
}

export interface TakeOver {
  /** The choices that the address's entry needs besides its own. */
  readonly presets: PresetChoices
  /** The ids of the monitors whose files can go. */
  readonly taken: ReadonlyArray<string>
  /** Why the others keep theirs, by id. */
  readonly kept: ReadonlyMap<string, string>
}

/** The words in the tests of monitors, or why they cannot be read. `blockwatcher test` finds a monitor only in its file. */
export const wordsInTests = Effect.fnUntraced(
  function* ({ directory }: ReadSeeds) {
    const { exists, readFileString } = yield* FileSystem.FileSystem
    const folder = join(directory, TESTS_FOLDER)
    const paths = (yield* exists(folder)) ? yield* filesAt(folder) : []
    const texts = yield* Effect.forEach(paths, (path) => readFileString(path))
    return new Set(texts.join("\n").match(/[\w.-]+/g))
  },
  Effect.mapError(({ message }) => message),
  Effect.result,
)

const warnsIn = (monitors: ReadonlyArray<{ readonly definition: { readonly severity?: unknown } }>): boolean =>
  monitors.some(({ definition }) => definition.severity === "warning")

/**
 * Writes a generated monitor's former default limit into its values, if it pages at a default that has since become two
 * levels.
 */
const withLimit = ({ inspection, existing }: Subject, file: Generated): Generated => {
  const { id, origin, definition } = file
  const { preset, monitors = [] } = inspection.suggestions.find((one) => one.preset.name === origin.preset) ?? {}
  const limit = preset?.parameters.find(({ formerDefault }) => formerDefault !== undefined)
  const today = monitors.find((one) => one.definition.id === id) ?? monitors[0]
  const isFormer = definition["severity"] === "critical" && !hasLevels(definition)
  const siblings = [...existing.values()].filter(
    (one) => one.origin?.preset === origin.preset && one.origin.address === origin.address,
  )
  // The lower level is in today's gate, or else in monitors of its own.
  const lacksWarnings = warnsIn(monitors) && !warnsIn(siblings)
  if (limit === undefined || !isFormer || !(hasLevels(today?.definition ?? {}) || lacksWarnings)) return file
  return { ...file, origin: { ...origin, values: { [limit.name]: limit.formerDefault!, ...origin.values } } }
}

/** Whether a preset's parameter only adds monitors, as further tokens do. */
const isAdditive = ({ parameters }: PresetView, name: string): boolean =>
  parameters.some((one) => one.name === name && one.many && one.inSelector === undefined)

const limitsOf = (values: PresetValues, preset: PresetView): string =>
  meaningOf(Record.filter(values, (_, name) => !isAdditive(preset, name)))

/**
 * The values that most of these generated files have for a preset. A watch has only one set of values for each preset.
 */
const commonValues = (files: ReadonlyArray<Generated>, preset: PresetView): PresetValues => {
  const all = files.map(({ origin }) => origin.values)
  const [most] = [...Map.groupBy(all, (values) => limitsOf(values, preset)).values()].toSorted(
    (a, b) => b.length - a.length,
  )
  return Record.map(Object.assign({}, ...most!) as PresetValues, (value, name) =>
    isAdditive(preset, name) ? itemsOf(most!.map((values) => values[name] ?? "").join()).join() : value,
  )
}

const asChoice = (values: PresetValues, preset: PresetView): PresetChoices[string] =>
  Record.size(values) === 0
    ? true
    : Record.map(values, (value, name) => {
        if (value !== "" && takesMany(preset, name)) return itemsOf(value)
        return String(Number(value)) === value ? Number(value) : value
      })

/**
 * Plans which files of generated monitors a watch takes over, and which choices its entry needs for that. `tested` is
 * the result of `wordsInTests`.
 */
export const planTakeOver = Effect.fnUntraced(function* (
  subject: Subject,
  watch: Pick<WatchDefinition, "presets">,
  entry: WatchedAddress,
  tested: Result.Result<ReadonlySet<string>, string>,
) {
  const { existing, inspection } = subject
  const files = [...existing].flatMap(([id, { origin, definition }]): ReadonlyArray<Generated> =>
    origin?.address === inspection.address && definition["network"] === inspection.network
      ? [withLimit(subject, { id, origin, definition })]
      : [],
  )
  const taken = new Array<string>()
  const kept = new Map<string, string>()
  const presets: Record<string, PresetChoices[string]> = {}
  if (files.length === 0) return { presets, taken, kept } satisfies TakeOver

  const all = new Map((yield* presetsFor(subject)).map((preset) => [preset.name, preset]))
  const chosen = choicesOf(watch, entry)
  const usual = usualSuggestions(inspection)
  const unedited = files.filter(({ origin }) => !origin.isEdited && origin.preset !== DEPOSITS)
  for (const [name, group] of Map.groupBy(unedited, ({ origin }) => origin.preset)) {
    const preset = all.get(name)
    const shared = chosen[name]
    if (preset === undefined || entry.presets?.[name] !== undefined) continue
    // A blank value keeps the watch's value for all addresses from replacing a default.
    const values = { ...Record.map(shared ? shared.values : {}, () => ""), ...commonValues(group, preset) }
    const isImplied = Record.size(values) === 0 && shared !== false && usual.some((one) => one.preset.name === name)
    if (!isImplied) presets[name] = asChoice(values, preset)
  }
  // Whoever took most presets has seen the others, and left them out. Alarms that nobody should lack are added anyway.
  const absent = usual.filter(({ monitors }) => !monitors.some(({ definition }) => existing.has(definition.id)))
  for (const { preset, monitors } of 2 * absent.length < usual.length ? absent : []) {
    const isOpen = chosen[preset.name] === undefined && presets[preset.name] === undefined
    if (isOpen && preset.essential !== true && monitors.length > 0) presets[preset.name] = false
  }

  const { candidates } = yield* previewMonitors(subject, watch, { presets: { ...entry.presets, ...presets } })
  const reasonToKeep = (file: Generated): string | null => {
    const { preset, isEdited } = file.origin
    if (preset === DEPOSITS) return "a watch leaves out deposits"
    if (isEdited) return "it was edited"
    if (Result.isFailure(tested)) return `a test may name it, but cannot be read: ${tested.failure}`
    if (tested.success.has(file.id)) return "a test names it"
    const candidate = candidates.find((one) => one.preset.name === preset)
    const derived = candidate?.monitors.find(({ definition }) => definition.id === file.id)
    if (candidate === undefined || derived === undefined) return "the watch does not derive it"
    if (limitsOf(file.origin.values, candidate.preset) !== limitsOf(candidate.values, candidate.preset))
      return "it has other values than the watch"
    return derived.state === "differs" ? "it watches more than the watch would" : null
  }
  for (const file of files) {
    const reason = reasonToKeep(file)
    if (reason === null) taken.push(file.id)
    else kept.set(file.id, reason)
  }
  // A choice that generates nothing would only be a fault.
  const isUseful = (choice: unknown, name: string) =>
    choice === false || files.some(({ id, origin }) => origin.preset === name && taken.includes(id))
  return { presets: taken.length === 0 ? {} : Record.filter(presets, isUseful), taken, kept } satisfies TakeOver
})
