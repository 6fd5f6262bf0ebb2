import { defang } from "../../../base/defang.ts"
import { firstFew } from "../../../base/text.ts"
import type { Notice } from "../../../model/notice.ts"
import type { State } from "../state.ts"
import type { WatchTarget } from "../targets.ts"

/** The most items that one sentence of the notice lists. */
const SHOWN = 4
const MAX_LENGTH = 110

type Monitors = State["monitors"]

/** What the monitors with these ids cover, and none of the others does. */
const onlyIn = (ids: ReadonlyArray<string>, monitors: Monitors, others: Monitors): ReadonlyArray<string> => {
  const known = new Set(Object.values(others).flatMap(({ covers = [] }) => covers))
  return ids.flatMap((id) => {
    const own = monitors[id]?.covers?.filter((one) => !known.has(one)) ?? []
    if (monitors[id]?.isUnverified && own.length > 0) return own.map((one) => `${one} (unverified)`)
    return own.length > 0 || id in others ? own : [`the monitor ${id}`]
  })
}

/**
 * Leaves out of the changed monitors those that only tell more of a controller which others watch as before. A Safe has
 * such a monitor for each address that it controls, and each would cause a notice.
 */
const newsAmong = (changed: ReadonlyArray<string>, monitors: Monitors): ReadonlyArray<string> => {
  const known = new Set(
    Object.entries(monitors).flatMap(([id, { covers = [] }]) => (changed.includes(id) ? [] : covers)),
  )
  return changed.filter((id) => {
    const { isOfController, reveals, covers } = monitors[id] ?? {}
    return !(isOfController && reveals === "plan" && covers?.every((one) => known.has(one)))
  })
}

/**
 * Writes the notice that tells what a refresh has changed. Returns null if there is nothing to say.
 *
 * @param changed the ids of the monitors that the refresh has added, replaced or removed. One that another address has too
 * is not among them, so that the new owner of twenty contracts is one message.
 * @param unwatched the holdings without capacity, if the address has only now run out of it
 */
export const refreshNotice = (
  { network, written: { address, name } }: WatchTarget,
  before: Monitors,
  after: Monitors,
  changed: ReadonlyArray<string>,
  unwatched: ReadonlyArray<string>,
): Notice | null => {
  const news = newsAmong(changed, { ...before, ...after })
  const present = news.filter((id) => id in after)
  const { paging = [], warning = [] } = Object.groupBy(present, (id) => (after[id]!.warnsOnly ? "warning" : "paging"))
  const raised = paging.filter((id) => before[id]?.warnsOnly)
  const former = news.filter((id) => id in before)
  const parts = [
    ["Now watched", onlyIn(paging, after, before)],
    ["Now watched with warnings only, because anyone may have sent it", onlyIn(warning, after, before)],
    ["Its loss can now page", onlyIn(raised, after, {})],
    ["No longer watched", onlyIn(former, before, after)],
  ] as const
  const sentences = parts.flatMap(([what, items]) =>
    items.length === 0 ? [] : `${what}: ${firstFew([...new Set(items)], SHOWN, (one) => defang(one, MAX_LENGTH))}.`,
  )
  if (unwatched.length > 0) sentences.push(unwatchedNote(unwatched, SHOWN))
  if (sentences.length === 0) return null
  const isControlNew = present.some((id) => after[id]!.reveals === "control")
  const caveat = isControlNew ? ["Being watched does not mean that a controller or its code is trusted."] : []
  const subject = name === undefined ? address : `${name} (${address})`
  return {
    title: `The watch of ${name ?? address} was updated`,
    text: [
      `${subject} on ${network} was inspected${Object.keys(before).length > 0 ? " again" : ""}.`,
      ...sentences,
      ...caveat,
    ].join(" "),
  }
}

/** Writes the note that names the holdings for which an address has no capacity. */
export const unwatchedNote = (holdings: ReadonlyArray<string>, shown = Infinity): string =>
  `The address has no room for more tokens, so these are not watched, or cannot page: ${firstFew(holdings, shown, (one) => defang(one, MAX_LENGTH))}. In the preset funds-leaving, list those that matter under tokens, or make room with exclude.`
