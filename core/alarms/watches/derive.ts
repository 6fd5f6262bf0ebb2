/*
 * Decides which monitors a watched address has, after a new inspection, an edit of its watch or a backtest. It asks no node.
 *
 * Presets generate monitors from an inspection and the user's *choices*, which switch presets on or off and give them values.
 * Simply storing what they generate would be unsafe. Replacing a monitor ends its open alert, and an inspection during an
 * attack would fit the limits to what the thief has left. So each monitor is compared with what is stored:
 *
 * 1. Each stored inspection generates a *version* of each monitor, with today's choices (derive-context.ts).
 * 2. Each monitor that the address has is kept, replaced or dropped (`refresh`, then `keep`).
 * 3. Each other monitor of the newest inspection is created, shared with another address, adopted or left alone (`add`).
 * 4. The result is written as a derivation (derive-record.ts). It *lists* the address's monitors, and has an *entry* for each
 *    that says how it was generated. A monitor is dropped by not listing it.
 *
 * Changed definitions go into the *draft*, which the caller commits together with the derivation.
 *
 * For example, an inspection at 10:00 finds a new implementation behind a proxy, so the monitor of its code needs another
 * selector. That monitor has an open alert, so it stays as it is, and its entry is marked *stale*. The alert resolves at
 * 10:20, and the next derivation replaces the monitor.
 *
 * Invariants:
 * - Only a change of the user's choices replaces or removes a monitor that has an open alert, or changes a limit. The
 *   exception is a monitor that only warned: it is replaced at once if the loss that it reported must page.
 * - New values wait while they would make a monitor report the same change again (wait.ts).
 * - A backtest (noise.ts) can widen a limit or drop a monitor too, but waits for the end of an open alert.
 * - A monitor of a seed file or of the API does not change unless it is adopted, and no copy of it is created.
 * - A *stand-in* is a monitor that an address derives for its controller, such as its owner. It is not written while a
 *   watch lists that controller, whose own choices then decide (stand-ins.ts).
 * - A preset that refuses its values keeps the monitors that it had.
 */
import { Effect, Record, Struct } from "effect"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import { matchesAlike } from "../presets/offers/existing.ts"
import { mayBeNoise } from "../presets/offers/offers.ts"
import { valuesFor } from "./candidates.ts"
import { coveredSince } from "./coverage.ts"
import { beginDerivation, type DerivationContext, type DerivationInputs } from "./derive-context.ts"
import { finishDerivation } from "./derive-record.ts"
import type { Draft } from "./draft.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"
import { KEEPS_FIRING } from "./noise.ts"
import { isOfControl, revise } from "./refresh/revise.ts"
import { versionToFollow } from "./renewal.ts"
import type { DerivedMonitor, Wait } from "./state.ts"
import { areSameValues, type Version } from "./versions.ts"
import { leavesOf } from "./vouched.ts"
import { waitOf, waitText } from "./wait.ts"

/** A monitor that the address has, and that an inspection still generates. */
interface Comparison {
  readonly id: string
  readonly stored: MonitorDefinition
  /** The version that the monitor follows. */
  readonly version: Version
  readonly oldEntry: DerivedMonitor
  /** The entry of `version`. */
  readonly newEntry: DerivedMonitor
  /** Whether the choices or a backtest give its preset other values than the stored monitor has. */
  readonly hasNewValues: boolean
  /** How long those values must wait. Null if there are none, or if they can apply now. */
  readonly wait: Wait | null
}

/** What happens to such a monitor. With `postpone`, a backtest's change waits for the end of an open alert. */
type Decision = "postpone" | "drop" | "replace" | "leave"

/**
 * Derives the monitors of one address. It adds their changes to the draft, and returns the derivation that must be
 * stored with them.
 */
export const deriveAddress = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  draft: Draft,
  inputs: DerivationInputs,
) {
  const context = yield* beginDerivation(generator, draft, inputs)
  const { previous, versions, inspectedAt } = context

  const formerIds = new Set(
    previous?.monitors.filter((id) => draft.stored(id) !== undefined && !isWithdrawn(context, id)),
  )
  for (const id of formerIds) yield* refresh(context, id, draft.stored(id)!, formerEntryOf(context, id))

  for (const [id, versionsOfId] of versions) {
    if (formerIds.has(id) || isWithdrawn(context, id)) continue
    const newestVersion = versionsOfId[0]!
    if (newestVersion.inspectionTime === inspectedAt) yield* add(context, id, newestVersion)
  }

  noteMissingAddresses(context)
  return yield* finishDerivation(context, formerIds)
})

/** The entry of a monitor in the previous derivation. */
const formerEntryOf = (context: DerivationContext, id: string): DerivedMonitor | undefined => {
  const { monitors, standIns } = context.before
  const entry = monitors[id]
  // When no watch lists a controller any more, its stand-in must go back from that watch's values to the defaults.
  const isHandedBack = standIns[id]?.status === "shared" && !isLeftToController(context, id)
  return entry && isHandedBack ? { ...entry, isStale: true } : entry
}

/** Applies a new inspection, if there is one, to a monitor that the address has. It may retire it, or mark it as stale. */
const refresh = Effect.fnUntraced(function* (
  context: DerivationContext,
  id: string,
  stored: MonitorDefinition,
  entry: DerivedMonitor | undefined,
) {
  const { draft, newest, inspectedAt, isNewInspection, refusals } = context
  if (!isNewInspection || entry === undefined || refusals.has(entry.preset))
    return yield* keep(context, id, stored, entry)

  const versions = context.versions.get(id) ?? []
  const newVersion = versions.find(({ inspectionTime }) => inspectionTime === inspectedAt)
  if (newVersion !== undefined && needsMoreAddresses(stored, entry, newVersion, versions)) {
    const staleEntry: DerivedMonitor = { ...Struct.omit(entry, ["goneAt"]), from: inspectedAt, isStale: true }
    return yield* keep(context, id, stored, staleEntry)
  }

  const revisedEntry = revise(entry, stored, newVersion, [inspectedAt, newest])
  if (revisedEntry !== null) return yield* keep(context, id, stored, revisedEntry)

  // What the monitor watches is gone, so it is retired unless it has an open alert. An earlier `goneAt` stays.
  if (yield* draft.hasOpenAlert(id)) yield* keep(context, id, stored, { goneAt: inspectedAt, ...entry })
})

/** Whether a monitor is to be replaced by a new version because that names addresses without which it misses losses. */
const needsMoreAddresses = (
  stored: MonitorDefinition,
  entry: DerivedMonitor,
  newVersion: Version,
  versions: ReadonlyArray<Version>,
): boolean => {
  if (missingAddresses(stored, newVersion).length === 0) return false
  // An adopted monitor that no inspection generates has the user's own limits, which a replacement would lose.
  const isGenerated = versions.some(({ monitor }) => matchesAlike(stored, monitor.definition))
  const wouldStopPaging = !entry.warnsOnly && newVersion.monitor.upkeep?.warnsOnly
  return isGenerated && !wouldStopPaging
}

/** Keeps a monitor that the address has, replaces it if that is due, or drops it if it is no longer wanted. */
const keep = Effect.fnUntraced(function* (
  context: DerivationContext,
  id: string,
  stored: MonitorDefinition,
  oldEntry: DerivedMonitor | undefined,
) {
  const { draft, versions, now } = context
  const version = versionToFollow(oldEntry, stored, versions.get(id) ?? [])
  if (version === undefined) return keepWithoutVersion(context, id, oldEntry)
  const newEntry = entryOf(version)
  if (oldEntry === undefined) return list(context, id, newEntry)

  const hasNewValues = !areSameValues(oldEntry.values, newEntry.values)
  const { definition } = version.monitor
  const wait = hasNewValues ? yield* waitOf(draft.hasOpenAlert, stored, definition, oldEntry.wait, now) : null
  const comparison: Comparison = { id, stored, version, oldEntry, newEntry, hasNewValues, wait }

  const decision = yield* decideOn(context, comparison)
  switch (decision) {
    case "postpone":
      return list(context, id, { ...withoutPendingChange(oldEntry), isStale: true })
    case "drop":
      return noteLeftOut(context, id)
    case "replace":
      return yield* replace(context, comparison)
    case "leave":
      return yield* leave(context, comparison)
  }
})

/** Keeps a monitor that no stored inspection generates any more, unless the user's choices are the reason. */
const keepWithoutVersion = (context: DerivationContext, id: string, entry: DerivedMonitor | undefined): void => {
  if (entry === undefined) list(context, id, undefined)
  else if (!isDroppedByChoices(context, entry)) list(context, id, withoutPendingChange(entry))
}

const isDroppedByChoices = (context: DerivationContext, { preset, values, from }: DerivedMonitor): boolean => {
  const { before, refusals, generatingPresets, inspected } = context
  const { choices } = context.target
  if (refusals.has(preset)) return false

  const isSwitchedOff = choices[preset] === false
  const isNoLongerAskedFor = before.asked.includes(preset) && choices[preset] === undefined
  // Without its inspection, or without any monitor of its preset, nothing shows that new values have dropped it.
  const canTell = generatingPresets.has(preset) && inspected.inspections.has(from)
  const hasOtherValues = canTell && !areSameValues(values, valuesFor(preset, choices, before.widened))
  return isSwitchedOff || isNoLongerAskedFor || hasOtherValues
}

/** Decides what happens to a monitor. It asks the database for open alerts only if the decision depends on them. */
const decideOn = Effect.fnUntraced(function* (
  context: DerivationContext,
  comparison: Comparison,
): Effect.fn.Return<Decision, StorageError, Storage> {
  const { draft, before } = context
  const { id, stored, version, oldEntry, hasNewValues, wait } = comparison

  // If the user had asked for the preset, a return to what the backtest found is the user's own change.
  const wasAskedFor = before.asked.includes(oldEntry.preset)
  const mayBeDropped = wasAskedFor || oldEntry.backtestAfter !== undefined
  const isDropped = isNoise(context, version) && mayBeDropped
  const isOrWasWaiting = wait !== null || oldEntry.wait !== undefined
  const isWidenedAtOnce = hasNewValues && !version.candidate.isAsked && !isOrWasWaiting
  const isChangedByBacktest = (isDropped || isWidenedAtOnce) && !wasAskedFor
  if (isChangedByBacktest && (yield* draft.hasOpenAlert(id))) return "postpone"
  if (isDropped) return "drop"

  if (hasNewValues) return wait === null ? "replace" : "leave"
  if (!oldEntry.isStale) return "leave"
  if (mustPageNow(comparison)) return "replace"
  // A replacement that matches the same events ends no alert.
  if (matchesAlike(stored, version.monitor.definition)) return "replace"
  const hasOpenAlert = yield* draft.hasOpenAlert(id)
  return hasOpenAlert ? "leave" : "replace"
})

/** Whether a monitor that only warned must now page, also for a loss in blocks that it has already judged. */
const mustPageNow = ({ oldEntry, newEntry, version }: Comparison): boolean => {
  const beginsToPage = oldEntry.warnsOnly === true && !newEntry.warnsOnly
  return oldEntry.isStale === true && beginsToPage && version.monitor.upkeep?.since !== undefined
}

/** Replaces a monitor by its version. If that is invalid, the stored monitor stays. */
const replace = Effect.fnUntraced(function* (context: DerivationContext, comparison: Comparison) {
  const { id, stored, version, oldEntry, newEntry } = comparison
  const isValid = yield* write(context, version, { ...version.monitor.definition, ...routingOf(stored) })
  if (!isValid) return list(context, id, withoutPendingChange(oldEntry))

  if (mustPageNow(comparison)) {
    const { since, replaced } = context.decided
    // A monitor that has not taken effect yet has judged no blocks, so its replacement judges none again.
    const hasTakenEffect = !since.has(id)
    if (hasTakenEffect) replaced.add(id)
    since.set(id, version.monitor.upkeep!.since)
  }
  list(context, id, { ...Struct.pick(oldEntry, ["added", "goneAt", "backtestAfter"]), ...newEntry })
})

/** Leaves what a monitor matches as it is. Only its title may change, which does not restart it. */
const leave = Effect.fnUntraced(function* (context: DerivationContext, comparison: Comparison) {
  const { id, stored, version, oldEntry, newEntry, wait } = comparison
  const { title } = newEntry
  if (title !== oldEntry.title && context.isRenamed) yield* write(context, version, { ...stored, title })
  if (wait === null)
    return list(context, id, { ...Struct.omit(oldEntry, ["warnsOnly", "isUnverified", "wait"]), ...newEntry })

  const note = waitText(id, wait)
  context.decided.notes.add(note)
  if (oldEntry.wait === undefined) yield* Effect.logInfo(note)
  list(context, id, { ...oldEntry, title, wait })
})

/** Gives the address a monitor that it does not have yet. */
const add = Effect.fnUntraced(function* (context: DerivationContext, id: string, version: Version) {
  const { draft, decided } = context
  const stored = draft.stored(id)
  if (stored === undefined) return yield* create(context, id, version)
  if (draft.isDerived(id)) return yield* share(context, id, stored, version)
  if (draft.isAdoptable(id)) return yield* adopt(context, id, stored, version)
  // The monitor belongs to a seed file or to the API. It gets an entry, but is not listed.
  decided.entries[id] = entryOf(version)
})

/** Creates a monitor that does not exist, unless it is noise or its controller decides on it. */
const create = Effect.fnUntraced(function* (context: DerivationContext, id: string, version: Version) {
  if (isNoise(context, version)) return noteLeftOut(context, id)
  if (isLeftToController(context, id)) return
  const isValid = yield* write(context, version, version.monitor.definition)
  if (!isValid) return

  const backtest = version.candidate.preset.essential ? {} : { backtestAfter: KEEPS_FIRING.matches }
  list(context, id, { ...entryOf(version), ...addedBy(context), ...backtest })

  const start = startOf(context, version)
  // An address that was added earlier and is inspected later may have the same controller, and then shares this monitor.
  const mayBeShared = start !== undefined && version.monitor.upkeep?.isOfController === true
  context.decided.since.set(id, mayBeShared ? Math.min(start, context.draft.earliestWaiting()) : start)
})

/** The primary after which a new monitor judges: from when the user asked for it, or else from when an inspection found it. */
const startOf = (context: DerivationContext, { candidate, monitor }: Version): number | undefined => {
  const { previous, headWhenAdded, usualPresets, before, newest } = context
  const preset = candidate.preset.name
  const askedAt = coveredSince(previous, headWhenAdded, preset, usualPresets.includes(preset))
  if (askedAt !== undefined) return askedAt
  if (!context.isNewInspection) return undefined

  // A controller that a continued search finds is watched from where that search began.
  const searchedSince = isOfControl(monitor.upkeep ?? {}) ? before.unfinishedSearch?.since : undefined
  return searchedSince ?? monitor.upkeep?.since ?? newest.since ?? newest.primary
}

/** Lists a monitor that another address has derived. If that is a stand-in for this address, this address rewrites it. */
const share = Effect.fnUntraced(function* (
  context: DerivationContext,
  id: string,
  stored: MonitorDefinition,
  version: Version,
) {
  if (context.draft.isStandInFor(id, context.target.address))
    yield* write(context, version, { ...version.monitor.definition, ...routingOf(stored) })
  list(context, id, { ...entryOf(version), ...addedBy(context) })
})

/**
 * Takes over a stored monitor that no address has derived, as it is. It is marked as stale, and so replaced later, if the
 * watch has other values for it, or if a seeds folder has handed it over to the watch.
 */
const adopt = Effect.fnUntraced(function* (
  context: DerivationContext,
  id: string,
  stored: MonitorDefinition,
  version: Version,
) {
  const entry = entryOf(version)
  const hasChosenValues = version.candidate.isAsked && Record.size(entry.values) > 0
  const differsFromChoices = hasChosenValues && !matchesAlike(stored, version.monitor.definition)
  const isStale = context.draft.isHandedOver(id) || differsFromChoices

  const { title } = entry
  const usesNameFromWatch = Object.values(context.target.labels).some((name) => title.includes(name))
  if (usesNameFromWatch && stored.title !== title) yield* write(context, version, { ...stored, title })
  list(context, id, { ...entry, ...(isStale && { isStale }) })
})

/** Tells the user of each monitor that still lacks an address which its newest version must name. */
const noteMissingAddresses = ({ draft, versions, decided }: DerivationContext): void => {
  for (const id of decided.listed) {
    const missing = missingAddresses(draft.stored(id)!, versions.get(id)?.[0]).join(", ")
    if (missing === "") continue
    decided.notes.add(
      `The monitor ${id} can miss losses from ${missing}. It is replaced when its alert ends or, if it has limits of its own, when you give its preset those values in the watch.`,
    )
  }
}

/** Makes a monitor one of the address's. */
const list = ({ decided }: DerivationContext, id: string, entry: DerivedMonitor | undefined): void => {
  decided.listed.push(id)
  if (entry !== undefined) decided.entries[id] = entry
}

/**
 * Puts a definition into the draft, unless the monitor's controller decides on it.
 * Returns false if it is invalid, which counts as a refusal by its preset.
 */
const write = Effect.fnUntraced(function* (context: DerivationContext, version: Version, definition: object) {
  if (isLeftToController(context, version.monitor.definition.id)) return true
  const problem = yield* context.draft.put(definition)
  if (problem !== null) context.refusals.set(version.candidate.preset.name, problem)
  return problem === null
})

/** Whether a monitor is a stand-in for a controller that a watch lists. */
const isLeftToController = ({ standIns }: DerivationContext, id: string): boolean =>
  id in standIns && standIns[id]!.status !== "active"

/** Whether a monitor is a stand-in that its listed controller does not want. */
const isWithdrawn = ({ standIns }: DerivationContext, id: string): boolean => standIns[id]?.status === "withdrawn"

/** Whether a backtest has found that a monitor would fire all the time, and it is neither essential nor asked for. */
const isNoise = ({ before }: DerivationContext, { monitor, candidate }: Version): boolean =>
  mayBeNoise(candidate) && monitor.definition.id in before.leftOut

const noteLeftOut = ({ before, decided }: DerivationContext, id: string): void => {
  decided.notes.add(before.leftOut[id]!.reason)
}

/** Records the primary of the inspection that adds a monitor, because a reorg of that block may undo the monitor. */
const addedBy = ({ isNewInspection, newest: { primary } }: DerivationContext): Pick<DerivedMonitor, "added"> =>
  isNewInspection && primary !== undefined ? { added: { primary } } : {}

const entryOf = ({ monitor: { definition, upkeep = {} }, candidate, inspectionTime }: Version): DerivedMonitor => ({
  preset: candidate.preset.name,
  values: candidate.values,
  from: inspectionTime,
  title: definition.title,
  ...(upkeep.reveals && { reveals: upkeep.reveals }),
  ...(upkeep.covers && { covers: upkeep.covers }),
  ...(upkeep.isOfController && { isOfController: true }),
  ...(upkeep.warnsOnly && { warnsOnly: true }),
  ...(upkeep.isUnverified && { isUnverified: true }),
})

/** The entry of a monitor that no longer waits for a replacement. */
const withoutPendingChange = (entry: DerivedMonitor): DerivedMonitor => Struct.omit(entry, ["isStale", "wait"])

/**
 * The sinks and labels of a stored monitor. They survive its replacement, because the generator does not decide where
 * the matches of an adopted monitor go.
 */
const routingOf = ({ sinks, labels }: MonitorDefinition) => ({ ...(sinks && { sinks }), ...(labels && { labels }) })

/** The addresses that a version of a monitor must name, and that the stored monitor lacks. */
const missingAddresses = ({ selector }: MonitorDefinition, version: Version | undefined): ReadonlyArray<string> =>
  version?.monitor.upkeep?.mustName?.filter((address) => !leavesOf(selector).includes(address)) ?? []
