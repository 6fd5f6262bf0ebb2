/*
 * The correction of a plugin can change the ids of its matches, as when a field of `identity` becomes a `double`. A recheck
 * would then deliver the neighbours of a skipped event again. So it also recognises a stored match by its cursor.
 */
import { Effect } from "effect"
import { formatCursor } from "../../model/cursor.ts"
import type { Json } from "../../model/fields.ts"
import type { Match } from "../../model/sink-event.ts"
import type { CanonicalMatch, MatchPlace, NewMatch } from "../../storage/storage.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import type { CompiledMonitor } from "./matcher.ts"

/** The stored matches of a monitor in the primaries of these matches, whose ids are not among theirs. */
const readOthers = Effect.fnUntraced(function* (monitor: CompiledMonitor, found: ReadonlyArray<NewMatch>) {
  const { network, storage } = yield* OwnedNetwork
  const unstored = new Map(found.map((match) => [match.id, match]))
  const others: Array<CanonicalMatch> = []
  let place: MatchPlace | null = { cursor: { ...found[0]!.cursor, secondary: 0 }, id: "", life: 0 }
  while (place !== null) {
    const page: { readonly matches: ReadonlyArray<CanonicalMatch>; readonly next: MatchPlace | null } =
      yield* storage.canonicalMatches(network, monitor.id, place, found.at(-1)!.cursor.primary)
    for (const one of page.matches)
      if (!unstored.delete(one.id) && one.revision === monitor.matchRevision) others.push(one)
    place = page.next
  }
  return { unstored: [...unstored.values()], others }
})

const eventOf = ({ payload }: { readonly payload: string }): Json => (JSON.parse(payload) as Match).event

/** Counts the values that two events have in common. */
const likeness = (a: Json | undefined, b: Json | undefined): number =>
  typeof a === "object" && a !== null && typeof b === "object" && b !== null
    ? Object.entries(a).reduce((sum, [key, value]) => sum + likeness(value, (b as Record<string, Json>)[key]), 0)
    : Number(a === b)

/**
 * Leaves out the matches that are stored at their cursor under another id. Of several events with one cursor, a stored
 * match stands for the one that has most values in common with it. Monitors with a gate keep all their matches, because
 * what a gate stores has other ids anyway.
 *
 * @param matches all matches of their primaries, in order
 */
export const withoutRenamed = Effect.fnUntraced(function* (
  matches: ReadonlyArray<NewMatch>,
  monitors: ReadonlyMap<string, CompiledMonitor>,
) {
  const renamed = new Set<NewMatch>()
  for (const [id, found] of Map.groupBy(matches, ({ monitor }) => monitor)) {
    const monitor = monitors.get(id)!
    if (monitor.gate !== null) continue
    const { unstored, others } = yield* readOthers(monitor, found)
    const byCursor = Map.groupBy(unstored, ({ cursor }) => formatCursor(cursor))
    for (const stored of others) {
      const candidates = byCursor.get(formatCursor(stored.cursor)) ?? []
      const scores = candidates.map((match) => likeness(eventOf(stored), eventOf(match)))
      for (const twin of candidates.splice(scores.indexOf(Math.max(...scores)), 1)) renamed.add(twin)
    }
  }
  return matches.filter((match) => !renamed.has(match))
})
