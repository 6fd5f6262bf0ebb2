import { hash } from "node:crypto"
import { Effect } from "effect"
import { type Fields, oncePerObject } from "../../../../../core/plugin/index.ts"
import type { Chain } from "../../reading/chain.ts"
import { LogListMatcher } from "../../routing/log-lists.ts"
import type { LogList } from "../../selectors/other-logs.ts"
import type { WatchedState } from "../../selectors/state.ts"
import { leavesOf } from "../../wire/leaves.ts"
import { gapsIn } from "../across-gap.ts"
import type { Fork } from "../fork.ts"
import { encodeGapChanges } from "../gap-changes.ts"
import { encodeSample } from "../sample.ts"
import { type Step, valueIn } from "../step.ts"
import { hasCodeAt } from "./deployments.ts"
import { logsIn } from "./outflows.ts"
import { type ChangedSample, runSearches } from "./searches.ts"

/* Finds out whether a contract has logged a change between two samples. In any doubt it has not, so that none is missed. */

/** How long the search may take. It needs several requests in a row, and if it is cut short, one change pages twice. */
const TIMEOUT = "10 seconds"

/** What a contract's events say about one change of a read. */
type Announcement = {
  /** The name of the last of the events, or null if there was none. */
  readonly name: string | null
  /** Whether their arguments hold what is new in the value. */
  readonly complete: boolean
}

const NONE: Announcement = { name: null, complete: false }

/**
 * Names the finding for a list of events. The name depends on the events, so that an old finding does not apply after
 * they are edited.
 */
const findingOf = oncePerObject(
  ({ events }: LogList) =>
    `announced ${hash("sha256", events.map(({ topic0, topics }) => `${topic0} ${topics}`).join()).slice(0, 12)}` as const,
)

const gapsOf = ({ answers }: Chain, { before, after }: Step) =>
  gapsIn(answers, { from: before.block.number + 1, to: after.block.number })

const search = Effect.fnUntraced(function* (chain: Chain, fork: Fork, step: Step, list: LogList) {
  // Only the logs before a gap count. The monitors of events have not seen those within it, and may never.
  const [gap] = yield* gapsOf(chain, step)
  if (gap !== undefined && gap.from <= step.before.block.number + 1) return NONE
  const last = gap === undefined ? step.after.block : yield* fork.earlier(gap.from - 1)
  if (last === null) return NONE
  const blocks = { request: step.request, before: step.before, after: { block: last } }
  const topics = [...new Set(list.events.map(({ topic0 }) => topic0!))]
  const selected = new LogListMatcher(list).select(yield* logsIn(chain, blocks, [topics]))
  if ("problem" in selected || selected.size === 0) return NONE
  // The contract was destroyed and deployed again. Monitors of events take that for a first deployment.
  if ((yield* hasCodeAt(chain, fork, step, [...selected.keys()].at(-1)!.block - 1)) === false) return NONE
  const logs = [...selected.values()]
  const [before, after] = [step.before, step.after].map((reading) => valueIn(reading, step.read, step.request))
  // Each event may change a part of a list. A single value must be what the last one says.
  const logged = (typeof after === "object" ? logs : logs.slice(-1)).flatMap(({ args }) => leavesOf(args))
  const known = new Set([...leavesOf(before), ...logged])
  // A diamond's cut does not name the facet that it replaces, so only plain lists must account for what they lost.
  const isPlainList = Array.isArray(before) && logs.every(({ args }) => leavesOf(args).length === 1)
  const lost = isPlainList ? new Set(leavesOf(before)).difference(new Set([...leavesOf(after), ...logged])).size : 0
  const complete = lost === 0 && leavesOf(after).every((one) => known.has(one))
  return { name: logs.at(-1)!["name"] as string, complete }
})

/**
 * The key under which a reading stores the announcement of the change that led to its value, however long ago that was.
 */
const lastKeyOf = ({ request }: Step, list: LogList) => `last ${findingOf(list)} ${request.key}`

/** Copies the last announcement of each read into a sample. Returns whether that changed the sample. */
const carryOn = ({ route, steps }: ChangedSample): boolean => {
  let isChanged = false
  for (const step of steps) {
    const list = route.watched.announcers.get(step.read.name)
    if (list === undefined) continue
    const key = lastKeyOf(step, list)
    const last = step.isChange ? step.finding(findingOf(list)) : step.before.answers[key]
    if (last == null || step.after.answers[key] === last) continue
    step.after.answers[key] = last
    isChanged = true
  }
  return isChanged
}

/** Returns the record of the changes that a sample reports because a gap may hide their events. */
const gapChangesOf = Effect.fnUntraced(function* (chain: Chain, { route, unexplained }: ChangedSample) {
  const changes = unexplained.flatMap(({ step }) => {
    const list = route.watched.announcers.get(step.read.name)
    return list !== undefined && decode(step.finding(findingOf(list))).name === null ? [{ step, list }] : []
  })
  const gap = changes[0] && (yield* gapsOf(chain, changes[0].step)).at(-1)
  return gap === undefined ? [] : encodeGapChanges(route.id, changes, gap.keptUntil)
})

/**
 * Finds and stores the announcements that the events of these samples need. Each monitor's samples must be in order.
 */
export const findAnnouncements = (chain: Chain, fork: Fork, due: ReadonlyArray<ChangedSample>): Effect.Effect<void> => {
  const searches = due.flatMap(({ route, sample, steps }) =>
    steps
      .filter(({ isChange, read }) => isChange && route.watched.announcers.has(read.name))
      .map((step) => {
        const list = route.watched.announcers.get(step.read.name)!
        const find = Effect.map(search(chain, fork, step, list), (found) => JSON.stringify(found))
        return { sample, step, what: findingOf(list), find }
      }),
  )
  return Effect.gen(function* () {
    yield* runSearches(chain, TIMEOUT, searches)
    const changed = due.filter(carryOn).map(({ sample }) => encodeSample(sample))
    for (const one of due) if (one.unexplained.length > 0) changed.push(...(yield* gapChangesOf(chain, one)))
    if (changed.length > 0) yield* chain.answers.put(changed)
  })
}

const decode = (stored: string | null | undefined): Announcement => (stored == null ? NONE : JSON.parse(stored))

export const isAnnounced = ({ announcers }: WatchedState, step: Step): boolean => {
  const list = announcers.get(step.read.name)
  return decode(list && step.finding(findingOf(list))).complete
}

/** The field `announced` of a sample. */
export const announcedOf = ({ announcers }: WatchedState, changes: ReadonlyArray<Step>): Fields =>
  Object.fromEntries(
    Array.from(announcers, ([name, list]) => {
      const step = changes.find(({ read }) => read.name === name)
      const previous = decode(step?.before.answers[lastKeyOf(step, list)])
      return [name, { ...decode(step?.finding(findingOf(list))), previous }]
    }),
  )
