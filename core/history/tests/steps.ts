/* Places the entries of a test on a made-up chain, and completes their events. */
import { Effect, Result, Struct } from "effect"
import { defang } from "../../base/defang.ts"
import { interestOf } from "../../flow/pipeline/interest-versions.ts"
import type { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { type Cursor, endOf } from "../../model/cursor.ts"
import type { Fields, FieldValue } from "../../model/fields.ts"
import { DEFAULT_START, EntryKeys, type MonitorTest, offsetOf, type TestEntry } from "../../model/monitor-test.ts"
import { MAX_PROBLEMS, type Problem, under } from "../../model/problem.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import type { SourceEvent } from "../../plugin/contract/source.ts"
import type { TestEvent } from "../../plugin/contract/test-events.ts"
import { guardTestEvents } from "../../plugin/guard/test-events.ts"
import { readFields, valueAt } from "./fields.ts"
import type { Problems, TestSubject } from "./subject.ts"

export interface Step {
  readonly entry: TestEntry
  /** How far the chain has come after this step. */
  readonly upTo: Cursor
  /** The step's event. Null if only time passes, or if the event is not selected. */
  readonly event: SourceEvent | null
  /** Why the selector does not select its event. */
  readonly miss: string | null
}

export interface Timeline {
  readonly steps: ReadonlyArray<Step>
  /** The time of each primary. The monitor takes effect after primary 0. */
  readonly times: ReadonlyArray<number>
}

/** The time between the blocks of a chain that is not sparse. */
const BLOCK_MS = 1000

/** The end of the year 9999. */
const LATEST = 253_402_300_799_999

/** The fields that an entry gives its event, or null if the entry only lets time pass. */
const writtenIn = (entry: TestEntry) => {
  const fields = Struct.omit(entry, Struct.keys(EntryKeys.fields))
  return entry.event === undefined && Object.keys(fields).length === 0 ? null : { ...fields, ...entry.event }
}

/**
 * Makes defaults for a test's event: a field that is left out, and that must be in a list, gets the first member of
 * that list.
 */
const memberDefaults = (lists: MonitorLists | undefined, written: object) =>
  Effect.forEach(lists?.uses ?? [], (use): Effect.Effect<Fields, Problems> => {
    if (use.field === undefined || valueAt(written, use.field) !== undefined) return Effect.succeed({})
    const [first] = lists!.get(use).members()
    const message = `must be in the list "${use.list}", which is empty; give it values, for which a monitor's test has the key lists`
    if (first === undefined) return Effect.fail([{ path: use.field.join("."), message }])
    const nested = use.field.reduceRight<FieldValue>((inner, key) => ({ [key]: inner }), use.encode?.(first) ?? first)
    return Effect.succeed(nested as Fields)
  })

const listMiss = (lists: MonitorLists | undefined, fields: Fields, primary: number): string | null => {
  if (lists?.selects(fields, primary) !== false) return null
  const misses = lists.uses.flatMap((use) => {
    const paths = use.field ? [use.field] : (use.anyField ?? [])
    const texts = paths.map((path) => String(valueAt(fields, path)))
    if (paths.length === 0 || texts.some((text) => lists.views(use).has(text, primary))) return []
    const named = paths.map((path, i) => `\`${path.join(".")}\` (${defang(texts[i]!, 130)})`)
    return `list "${use.list}" does not hold its ${named.join(" or ")}`
  })
  return misses[0] ?? "its lists do not hold it"
}

/**
 * Fills in the fields that a test's event leaves out.
 *
 * @param preferred defaults that win over those of the plugin
 */
export const completeFields = Effect.fnUntraced(function* (
  { plugin, shape, lists }: Pick<TestSubject, "plugin" | "shape"> & { readonly lists: MonitorLists | undefined },
  event: TestEvent<unknown, unknown>,
  preferred: Fields = {},
) {
  const hooks = guardTestEvents(plugin)
  const { written } = event
  const own = yield* hooks.defaults(event)
  if ("problems" in own)
    return yield* Effect.fail<Problems>(own.problems.map(({ path = "", message }) => ({ path, message })))
  const defaults = [preferred, ...(yield* memberDefaults(lists, written)), own.fields]
  const derived = yield* hooks.derive(yield* Effect.fromResult(readFields(shape, written, defaults)), event)
  return yield* Effect.fromResult(readFields(shape, written, [derived, ...defaults]))
})

const complete = Effect.fnUntraced(function* (
  { plugin, shape, active }: TestSubject,
  event: TestEvent<unknown, unknown>,
) {
  const { lists } = active.compiled
  const fields = yield* completeFields({ plugin, shape, lists }, event)
  const ofLists = listMiss(lists, fields, event.primary)
  return { fields, miss: ofLists ?? ((yield* guardTestEvents(plugin).miss(fields, event)) || null) }
})

/**
 * Places the entries of a test in blocks. Entries with the same time share a block, which ends with the last of them or
 * with one that has no event.
 */
export const timelineOf = Effect.fnUntraced(function* (
  subject: TestSubject,
  { events: entries, start = DEFAULT_START, sparse = false }: MonitorTest,
): Effect.fn.Return<Timeline, Problems> {
  const { definition, active, plugin, network } = subject
  const interest = interestOf(active)
  const config = Result.getOrUndefined(decodeWithoutSecrets(plugin, network.config))
  const needsGaps = !sparse && definition.gate?.type === "absence"
  const times = [Date.parse(start)]
  const timeOf = ({ at }: TestEntry) => (at === undefined ? times.at(-1)! : times[0]! + offsetOf(at))
  const steps: Array<Step> = []
  const earlier: Array<{ fields: Fields; time: number }> = []
  const problems: Array<Problem> = []
  let inBlock = 0
  for (const [i, entry] of entries.entries()) {
    const written = writtenIn(entry)
    const time = timeOf(entry)
    const next = entries[i + 1]
    if (time < times.at(-1)!)
      problems.push({
        path: `events.${i}.at`,
        message: "is earlier than the entry before; times count from the start of the test",
      })
    if (time > LATEST) problems.push({ path: `events.${i}.at`, message: "is after the year 9999" })
    // On a real chain, an absence would have fired before an event that comes too late.
    if (needsGaps && written !== null && time - BLOCK_MS > times.at(-1)!) times.push(time - BLOCK_MS)
    if (inBlock === 0) times.push(time)
    const primary = times.length - 1
    const index = inBlock
    inBlock = written !== null && next !== undefined && timeOf(next) === time ? index + 1 : 0
    const cursor = { primary, secondary: index }
    const step = { entry, upTo: inBlock === 0 ? endOf(primary) : cursor, event: null, miss: null }
    const read =
      written && (yield* Effect.result(complete(subject, { written, interest, config, primary, index, time, earlier })))
    if (read === null) steps.push(step)
    else if (Result.isFailure(read)) problems.push(...under(`events.${i}`, read.failure))
    else if (read.success.miss !== null) steps.push({ ...step, miss: read.success.miss })
    else {
      const { fields } = read.success
      earlier.push({ fields, time })
      steps.push({
        ...step,
        event: {
          cursor,
          index: 0,
          interests: [interest.id],
          time: plugin.eventTime === false ? null : time,
          fields: () => fields,
        },
      })
    }
    if (problems.length >= MAX_PROBLEMS) break
  }
  return problems.length > 0 ? yield* Effect.fail(problems) : { steps, times }
})
