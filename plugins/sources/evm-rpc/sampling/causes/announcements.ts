import { hash } from "node:crypto"
import { Effect, Equal } from "effect"
import { type Fields, oncePerObject } from "../../../../../core/plugin/index.ts"
import type { Chain } from "../../reading/chain.ts"
import { LogListMatcher } from "../../routing/log-lists.ts"
import { announcementIn } from "../../selectors/announcers.ts"
import type { LogList } from "../../selectors/other-logs.ts"
import type { WatchedState } from "../../selectors/state.ts"
import { gapsIn } from "../across-gap.ts"
import type { Fork } from "../fork.ts"
import { encodeGapChanges } from "../gap-changes.ts"
import { type Announcement, NOTES, readNote, writeNote } from "../notes.ts"
import { encodeSample } from "../sample.ts"
import { type Step, valueIn } from "../step.ts"
import { hasCodeAt } from "./deployments.ts"
import { logsIn } from "./outflows.ts"
import { type ChangedSample, runSearches } from "./searches.ts"

/* Finds out whether a contract has logged a change between two samples. In any doubt it has not, so that none is missed. */

/** How long the search may take. It needs several requests in a row, and if it is cut short, one change pages twice. */
const TIMEOUT = "10 seconds"

const NONE: Announcement = { name: null, complete: false }

/** A short hash of a list of events. It is part of stored keys, so that a finding no longer applies after an edit. */
const checksumOf = oncePerObject(({ events }: LogList) =>
  hash("sha256", events.map(({ topic0, topics }) => `${topic0} ${topics}`).join()).slice(0, 12),
)

const announcementOf = (step: Step, list: LogList) => step.finding(NOTES.announcement, checksumOf(list))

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
  const [before, after] = [step.before, step.after].map((reading) => valueIn(reading, step.read, step.request))
  return announcementIn([...selected.values()], before!, after!)
})

const subjectOf = ({ request }: Step, list: LogList) => ({ events: checksumOf(list), request: request.key })

/** Copies the last announcement of each read into a sample. Returns whether that changed the sample. */
const carryOn = ({ route, steps }: ChangedSample): boolean => {
  let isChanged = false
  for (const step of steps) {
    const list = route.watched.announcers.get(step.read.name)
    if (list === undefined) continue
    const subject = subjectOf(step, list)
    const last = step.isChange ? announcementOf(step, list) : readNote(step.before, NOTES.lastAnnouncement, subject)
    if (last == null || Equal.equals(last, readNote(step.after, NOTES.lastAnnouncement, subject))) continue
    writeNote(step.after, NOTES.lastAnnouncement, subject, last)
    isChanged = true
  }
  return isChanged
}

/** Returns the record of the changes that a sample reports because a gap may hide their events. */
const gapChangesOf = Effect.fnUntraced(function* (chain: Chain, { route, unexplained }: ChangedSample) {
  const changes = unexplained.flatMap(({ step }) => {
    const list = route.watched.announcers.get(step.read.name)
    return list !== undefined && announcementOf(step, list)?.name == null ? [{ step, list }] : []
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
        const find = search(chain, fork, step, list)
        return { sample, step, what: NOTES.announcement, events: checksumOf(list), find }
      }),
  )
  return Effect.gen(function* () {
    yield* runSearches(chain, TIMEOUT, searches)
    const changed = due.filter(carryOn).map(({ sample }) => encodeSample(sample))
    for (const one of due) if (one.unexplained.length > 0) changed.push(...(yield* gapChangesOf(chain, one)))
    if (changed.length > 0) yield* chain.answers.put(changed)
  })
}

export const isAnnounced = ({ announcers }: WatchedState, step: Step): boolean => {
  const list = announcers.get(step.read.name)
  return list !== undefined && announcementOf(step, list)?.complete === true
}

/** The field `announced` of a sample. */
export const announcedOf = ({ announcers }: WatchedState, changes: ReadonlyArray<Step>): Fields =>
  Object.fromEntries(
    Array.from(announcers, ([name, list]) => {
      const step = changes.find(({ read }) => read.name === name)
      const previous = (step && readNote(step.before, NOTES.lastAnnouncement, subjectOf(step, list))) ?? NONE
      return [name, { ...((step && announcementOf(step, list)) ?? NONE), previous }]
    }),
  )
