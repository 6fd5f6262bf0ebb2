/*
 * Writes the derivation of an address, once derive.ts has decided on its monitors. It changes no monitor.
 *
 * A derivation has three readers. The pipeline needs the monitors and their starts, the user gets notes and problems, and
 * the next derivation gets the `state`. If a new inspection has changed what is watched, the user also gets a notice.
 *
 * For example, the daily inspection at 10:00 finds a new token in a wallet, and derive.ts adds a monitor for it. The notice
 * names the token, and `recheckAt` asks for another inspection at 10:15, because a reorg may undo what this one saw.
 */
import { Effect, Record } from "effect"
import type { Derivation } from "../../model/watch.ts"
import { textsWatchedBy } from "../../definitions/catalog/monitor-search.ts"
import { newNames } from "../presets/offers/names.ts"
import { valuesText } from "../presets/offers/offers.ts"
import { refusalText } from "./candidates.ts"
import type { DerivationContext } from "./derive-context.ts"
import type { StoredInspections } from "./packing.ts"
import { problemsWith } from "./problems.ts"
import { profileOf } from "./profile.ts"
import { refreshNotice, unwatchedNote } from "./refresh/notice.ts"
import { RECHECK_MS } from "./refresh/pace.ts"
import { faultOfSearch, searchAfter } from "./refresh/unfinished-search.ts"
import type { StoredState, UnfinishedSearch } from "./state.ts"
import { packInspections } from "./stored-inspections.ts"

/**
 * Adds the notice and the address's monitors to the draft, and returns the derivation.
 *
 * @param formerIds the monitors that the address had before this derivation
 */
export const finishDerivation = Effect.fnUntraced(function* (
  context: DerivationContext,
  formerIds: ReadonlySet<string>,
) {
  const { target, draft, before, decided } = context
  const unwatched = unwatchedHoldings(context)
  if (unwatched.length > 0) decided.notes.add(unwatchedNote(unwatched))

  // The user hears only once that the address has run out of capacity.
  const newlyUnwatched = before.isFull ? [] : unwatched
  const changed = changedByInspection(context, formerIds)
  const notice = refreshNotice(target, before.monitors, decided.entries, changed, newlyUnwatched)
  if (notice !== null) draft.notices.push(notice)
  // This must follow `changedByInspection`, which leaves out the monitors that the draft knows as derived.
  draft.derive(decided.listed)

  const state = yield* nextState(context, { hasUnwatched: unwatched.length > 0, hasNotice: notice !== null })
  addClosingNotes(context, state.unfinishedSearch)
  return derivationOf(context, state)
})

/** The holdings for which the inspection had no capacity, and that no paging monitor covers. None if outflows are not watched. */
const unwatchedHoldings = ({ decided, newest }: DerivationContext): ReadonlyArray<string> => {
  const entries = Object.values(decided.entries)
  const watchesOutflows = entries.some(({ reveals }) => reveals === "outflow")
  if (!watchesOutflows) return []
  const paging = entries.filter(({ warnsOnly }) => !warnsOnly)
  const covered = new Set(paging.flatMap(({ covers = [] }) => covers))
  return (newest.unwatched ?? []).filter((holding) => !covered.has(holding))
}

/**
 * The monitors that a repeated inspection has added, replaced or removed. A change of a shared monitor counts for at most
 * one address, so that the new owner of twenty contracts causes one notice.
 */
const changedByInspection = (context: DerivationContext, formerIds: ReadonlySet<string>): ReadonlyArray<string> => {
  const { draft, previous, isNewInspection } = context
  const { listed } = context.decided
  if (!isNewInspection || !wasInspectedBefore(previous)) return []
  const written = listed.filter((id) => draft.isChangedFirst(id))
  const removed = [...formerIds].filter((id) => !listed.includes(id) && !draft.isShared(id))
  return [...written, ...removed]
}

const wasInspectedBefore = (previous: Derivation | undefined): boolean => previous?.inspectedAt != null

/** What the next derivation of the address needs to know. */
const nextState = Effect.fnUntraced(function* (
  context: DerivationContext,
  { hasUnwatched, hasNotice }: { readonly hasUnwatched: boolean; readonly hasNotice: boolean },
) {
  const { target, before, newest, standIns } = context
  const isFull = newest.unwatched === undefined ? before.isFull === true : hasUnwatched
  const unfinishedSearch = unfinishedSearchOf(context)
  const hasProfile = context.isNewInspection || !before.isProfileUnrecorded
  const state: StoredState = {
    choices: target.revision,
    asked: Record.keys(target.choices).filter((preset) => target.choices[preset]),
    usual: context.usualPresets,
    labels: labelsInTitles(context),
    monitors: context.decided.entries,
    standIns,
    headWhenAdded: headWhenAddedOf(context),
    widened: before.widened,
    leftOut: before.leftOut,
    findings: yield* packInspections(context.generator, inspectionsInUse(context)),
    profile: hasProfile ? profileOf(context.newestView) : null,
    memory: newest.memory ?? null,
    marks: context.marks ?? before.marks,
    recheckAt: recheckTime(context, { isFull, hasNotice }),
    ...(unfinishedSearch && { unfinishedSearch }),
    ...(isFull && { isFull }),
  }
  return state
})

/**
 * The newest primary when the address was added. If that is unknown, the earliest primary at which it got a monitor, or
 * should have got one, takes its place. Null if there is none.
 */
const headWhenAddedOf = ({ before, headWhenAdded, decided }: DerivationContext): number | null => {
  const head = before.headWhenAdded ?? headWhenAdded
  if (head !== undefined) return head
  const addedAt = Object.values(decided.entries).flatMap(({ added }) => added?.primary ?? [])
  const primaries = [...addedAt, ...Object.values(before.heldBack.since)]
  return primaries.length === 0 ? null : Math.min(...primaries)
}

/** The search for the address's controllers, if the inspections have not finished it. */
const unfinishedSearchOf = (context: DerivationContext): UnfinishedSearch | undefined => {
  const { before, newest, headWhenAdded } = context
  if (!context.isNewInspection) return before.unfinishedSearch
  const since = headWhenAdded ?? newest.since ?? newest.primary ?? null
  return searchAfter(before.unfinishedSearch, newest, since)
}

/** The names that watches give to the address and to those that its monitors watch. They reveal a later rename. */
const labelsInTitles = ({
  target,
  draft,
  generator: { plugin },
  decided,
}: DerivationContext): StoredState["labels"] => {
  const addresses = [target.address]
  const watchedTexts = decided.listed.flatMap((id) => textsWatchedBy(plugin, draft.stored(id)!.selector))
  for (const text of watchedTexts) {
    const address = plugin.address.parse(text)
    if (address != null) addresses.push(address)
  }
  return Object.fromEntries(addresses.map((address) => [address, target.labels[address] ?? null]))
}

/** The inspections to keep: the newest, and those from which a listed monitor is made. */
const inspectionsInUse = ({ inspected, inspectedAt, decided }: DerivationContext): StoredInspections => {
  const usedTimes = new Set([inspectedAt, ...decided.listed.map((id) => decided.entries[id]?.from)])
  const used = inspected.inspections.entries().filter(([time]) => usedTimes.has(time))
  return { inspections: new Map(used), values: inspected.values }
}

/** When the address is inspected ahead of its routine, or null. */
const recheckTime = (
  { target, before, newest, isNewInspection, now }: DerivationContext,
  { isFull, hasNotice }: { readonly isFull: boolean; readonly hasNotice: boolean },
): number | null => {
  const mayHaveCapacityNow = isFull && before.isFull && before.choices !== target.revision
  if (mayHaveCapacityNow) return now
  if (!isNewInspection) return before.recheckAt
  return hasNotice || newest.isWorthRepeating ? now + RECHECK_MS : null
}

/** Tells the user of widened limits, of the presets' cautions, and of what the inspection could not finish. */
const addClosingNotes = (context: DerivationContext, unfinishedSearch: UnfinishedSearch | undefined): void => {
  const { target, before, versions, newest } = context
  const { listed, notes } = context.decided
  for (const [preset, values] of Object.entries(before.widened)) {
    if (target.choices[preset] === undefined)
      notes.add(`${preset} has ${valuesText(values)}: with its defaults, it would have fired too often.`)
  }
  for (const id of listed) {
    const caution = versions.get(id)?.[0]?.monitor.caution
    if (caution != null) notes.add(`Warning: ${caution}.`)
  }
  if (newest.isWorthRepeating) notes.add("Some requests of its inspection failed, so it is inspected again soon.")
  if (unfinishedSearch)
    notes.add(`The search for its controllers has stopped early, and will be continued: ${unfinishedSearch.reason}.`)
}

/** The names that the inspections have found for addresses. The newest inspection wins. */
const foundNames = ({ inspections }: StoredInspections): Record<string, string> => {
  const oldestFirst = [...inspections.values()].toReversed()
  return Object.fromEntries(oldestFirst.flatMap(({ names = {} }) => Object.entries(names)))
}

/** The known starts of the listed monitors that have not taken effect yet. */
const startsOfListed = ({ decided }: DerivationContext): Record<string, number> => {
  const starts: Record<string, number> = {}
  for (const [id, primary] of decided.since) {
    if (primary !== undefined && decided.listed.includes(id)) starts[id] = primary
  }
  return starts
}

/** A thief could make a contract look like a wallet, so only the first inspection can find that an address is one. */
const isWallet = ({ newest, previous }: DerivationContext): boolean => {
  const wasWallet = previous?.keepers !== undefined
  return newest.isWallet === true && (wasWallet || !wasInspectedBefore(previous))
}

const derivationOf = (context: DerivationContext, state: StoredState): Derivation => {
  const { target, previous, generator, newest, inspected, refusals, now } = context
  const { listed, entries, replaced, notes } = context.decided
  const { unfinishedSearch } = state
  const vocabularies = { ...(newest.isPartial && previous?.vocabularies), ...newest.vocabularies }
  const watchesCurrentController = (id: string) => entries[id]?.isOfController && entries[id].goneAt === undefined
  const pagesOnOutflow = (id: string) => entries[id]?.reveals === "outflow" && !entries[id].warnsOnly
  return {
    watch: target.watch,
    network: target.network,
    address: target.address,
    monitors: listed.toSorted(),
    summary: newest.summary,
    names: newNames({ ...generator.network.names, ...target.labels }, foundNames(inspected)),
    ...(Record.size(vocabularies) > 0 && { vocabularies }),
    inspectedAt: context.inspectedAt,
    notes: [...notes],
    problems: problemsWith(previous, now, {
      choices_refused: Array.from(refusals, refusalText).join("; "),
      address_doubtful: newest.doubt,
      address_outdated: unfinishedSearch && faultOfSearch(unfinishedSearch),
    }),
    since: startsOfListed(context),
    ...(replaced.size > 0 && { replaced: listed.filter((id) => replaced.has(id)) }),
    warnsOnly: listed.filter((id) => entries[id]?.warnsOnly).toSorted(),
    ofControllers: listed.filter(watchesCurrentController).toSorted(),
    ...(isWallet(context) && { keepers: listed.filter(pagesOnOutflow) }),
    state,
  }
}
