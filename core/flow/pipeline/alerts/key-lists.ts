import { PRESENT, type Timeline } from "../../lists/list.ts"
import type { KeyState } from "../../../rules/gates/alert-state.ts"
import type { KeyLists } from "../../../rules/gates/observation.ts"
import type { NetworkMarks } from "../../lists/network-marks.ts"
import { someValue } from "../../lists/view.ts"
import type { JsonObject } from "../../../model/fields.ts"
import { observesMisses } from "../../../model/gate.ts"
import { type ListUse, normalValue } from "../../../model/lists.ts"
import { LONGEST_KEY } from "../../../rules/gates/key.ts"
import type { CompiledMonitor } from "../matcher.ts"

/** Whether a key must be forgotten because of a change of the lists that its series has not applied. */
export const isUnlisted = (
  { keyLists, listVersion }: { readonly keyLists: KeyLists | null; readonly listVersion: number },
  { key, opened, firing }: KeyState,
): boolean => {
  if (keyLists === null) return false
  if (!keyLists.hasKey(key) || keyLists.wasRemovedAfter(key, listVersion)) return true
  const event = opened ?? firing?.event
  return event !== undefined && (!keyLists.hasEvent(event) || keyLists.wasEventRemovedAfter(event, listVersion))
}

/** How far a series has come. */
interface Progress {
  /** The last entry of the lists that it had applied when it was opened. */
  readonly listVersion: number
  /** The first primary that is not completely folded. */
  readonly nextPrimary: () => number
}

/**
 * Makes a function that gives the last entry of the lists' log whose removals are due, or Infinity if all are. Entries
 * are applied in order, and one that counts after a head waits for that head.
 */
const dueEntries = (marks: NetworkMarks, uses: ReadonlyArray<ListUse>, { listVersion, nextPrimary }: Progress) => {
  const ids = new Set(uses.map(({ list }) => list))
  let last = listVersion
  return (): number => {
    while (last < marks.revision && !marks.removesLater(last + 1, ids, nextPrimary())) last++
    return last < marks.revision ? last : Infinity
  }
}

const textAt = (event: JsonObject, { field }: ListUse): string =>
  String(field!.reduce<unknown>((inner, name) => (inner as JsonObject | null)?.[name], event))

/** The lists that decide which keys and events a monitor's gate keeps. Null if there are none. */
export const keyListsOf = ({ gate: compiled, lists }: CompiledMonitor, progress: Progress): KeyLists | null => {
  if (lists === undefined) return null
  const { gate } = compiled!
  const ofFields = lists.uses.filter(({ field }) => field !== undefined)
  const ofKeys =
    lists.uses.find(({ path }) => path === "gate.keys") ??
    ofFields.find(({ field }) => field!.join(".") === gate.by?.trim())
  const others = observesMisses(gate) ? ofFields.filter((use) => use !== ofKeys) : []
  const all = ofKeys === undefined ? others : [ofKeys, ...others]
  if (all.length === 0) return null
  // An absence cannot wait: in a batch that goes beyond the head, it would fire for the hits that the list has dropped.
  const lastDue = gate.type === "edge" && lists.marks !== null ? dueEntries(lists.marks, all, progress) : () => Infinity
  // It is the same in every primary, so that a reorg does not fire a removed key again.
  const timeline: Timeline = { ...PRESENT, removesFrom: (seq) => (seq > lastDue() ? Infinity : -Infinity) }
  const has = (use: ListUse, text: string) => {
    const list = lists.get(use)
    return someValue(list, text, use.encode, (index) => list.isMemberAt(index, 0, timeline))
  }
  // A plugin may show a member in a form that its list does not know. That must not suppress an alert.
  const wasRemoved = (use: ListUse, text: string) =>
    !has(use, text) && someValue(lists.get(use), text, use.encode, (index) => index !== -1)
  const removedAfter = (use: ListUse, text: string, version: number) => {
    const list = lists.get(use)
    const some = (test: (index: number) => boolean) => someValue(list, text, use.encode, test)
    // Another spelling of the value may have stayed.
    const isLeaving = (entry: number) =>
      -entry > version && -entry <= lastDue() && !some((index) => list.wasMemberAfter(index, -entry))
    return list.lastRemoval > version && some((index) => index !== -1 && list.history(index).some(isLeaving))
  }
  return {
    // A selector's list does not know hashed keys, but has filtered their events already.
    hasKey: (key) =>
      ofKeys === undefined || has(ofKeys, key) || (key.length > LONGEST_KEY && ofKeys.path !== "gate.keys"),
    hasEvent: (event) => !others.some((use) => wasRemoved(use, normalValue(textAt(event, use)))),
    wasRemovedAfter: (key, version) => ofKeys !== undefined && removedAfter(ofKeys, key, version),
    wasEventRemovedAfter: (event, version) =>
      others.some((use) => removedAfter(use, normalValue(textAt(event, use)), version)),
    wasRemovedSince: ({ key, signal, cursor: { primary }, show }) => {
      const isRemovedSince = (use: ListUse, text: string) =>
        removedAfter(use, text, 0) && !lists.hasKept(use, text, primary)
      if (ofKeys !== undefined && isRemovedSince(ofKeys, key)) return true
      const shown = others.length > 0 && (signal === "fire" || signal === "open") ? show() : null
      return shown !== null && others.some((use) => isRemovedSince(use, normalValue(textAt(shown.event, use))))
    },
    version: () => Math.min(lastDue(), Math.max(...all.map((use) => lists.get(use).revision))),
    changedKeys: (version) => {
      if (ofKeys === undefined) return []
      const list = lists.get(ofKeys)
      const values = list.changedAfter(version).map((index) => list.values.at(index))
      return ofKeys.encode === undefined ? values : values.map(ofKeys.encode)
    },
    dropsEvents: (version) => others.some((use) => lists.get(use).lastRemoval > version),
  }
}
