import { isDeepStrictEqual } from "node:util"
import { Effect } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import { isAfter, startOf } from "../../model/cursor.ts"
import { isAlertGate } from "../../model/gate.ts"
import type { Match } from "../../model/sink-event.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { checked } from "../../plugin/guard/shape.ts"
import { identifier } from "../../plugin/guard/source-shapes.ts"
import type { InterestSet, LateBatch, Skipped, SourceEvent } from "../../plugin/contract/source.ts"
import type { NewMatch } from "../../storage/storage.ts"
import type { InterestVersions } from "./interest-versions.ts"
import type { CompiledMonitor, MatchReport, Sighting } from "./matcher.ts"
import type { NetworkMonitors } from "./monitors.ts"
import { exchangePaymentIds } from "./stored-payment-ids.ts"

/** The interests of a version, by id. Each deferred sample is a batch of its own, and a large watch has thousands. */
const interestsById = oncePerObject(
  ({ interests }: InterestSet<unknown>) => new Map(interests.map((interest) => [interest.id, interest])),
)

/** Whether deferred events were read for another selector than the one that their monitor has now. */
export const isOutdated = ({ deferral, selector }: LateBatch, { current }: InterestVersions): boolean =>
  !isDeepStrictEqual(deferral && interestsById(current).get(deferral.interest)?.selector, selector)

/** The monitors that judge a late batch, and the cursor after which each does. */
export const judgesOf = (
  batch: LateBatch,
  { interests, effectiveFrom }: Pick<NetworkMonitors["Service"], "interests" | "effectiveFrom">,
) => {
  const { interests: version, deferral, selector, isBackdated } = batch
  if (isBackdated === true) {
    const from = (monitor: CompiledMonitor) =>
      monitor.gate !== null && isAlertGate(monitor.gate.gate) ? effectiveFrom(monitor) : startOf(0)
    return { monitors: interests.peek(version), effectiveFrom: from }
  }
  if (deferral === undefined || selector === undefined) return { monitors: interests.peek(version), effectiveFrom }
  const { current } = interests
  const monitors = interests.peek(current.version)
  const interest = interestsById(current).get(deferral.interest)
  // An edited absence needs all hits, but only those that could match before the edit have waited.
  if (interest?.mustBeOnTime === true) return { monitors, effectiveFrom }
  // An edit moves `effectiveFrom` past the events that still wait, yet the new definition judges them.
  const from = isOutdated(batch, interests) ? null : startOf(deferral.next ?? deferral.from)
  return {
    monitors,
    effectiveFrom: (monitor: CompiledMonitor) => (monitor.id === deferral.interest ? from : effectiveFrom(monitor)),
  }
}

const placeOf = (primary: number, monitor: string): string => `${primary} ${monitor}`

const withInterests = (event: SourceEvent, isKept: (interest: string) => boolean): SourceEvent => {
  const { cursor, index, time, sample = false, interests } = event
  return { cursor, index, time, sample, interests: interests.filter(isKept), fields: () => event.fields() }
}

/**
 * Limits late events to the monitors that are unchanged, and were in effect at their cursor.
 *
 * @param reason if set, the other monitors get one `skipped` for each primary
 */
export const limitToEffective = (
  late: ReadonlyArray<SourceEvent>,
  monitors: ReadonlyMap<string, CompiledMonitor>,
  effectiveFrom: NetworkMonitors["Service"]["effectiveFrom"],
  reason: string | undefined,
) => {
  const skipped = new Map<string, Skipped>()
  const events = late.map((event): SourceEvent => {
    const { cursor } = event
    const { primary } = cursor
    return withInterests(event, (interest) => {
      const monitor = monitors.get(interest)
      const from = monitor === undefined ? null : effectiveFrom(monitor)
      if (from !== null && isAfter(cursor, from)) return true
      if (reason !== undefined)
        skipped.set(placeOf(primary, interest), { interest, from: primary, to: primary, count: 1, reason })
      return false
    })
  })
  return { events, skipped: [...skipped.values()] }
}

const NO_HASH = "the source plugin found events late, but left their block's hash out of `resume`; correct the plugin"

/**
 * The skipped ranges for what was found in primaries without a hash. That is ignored, because it may be of another
 * fork.
 */
export const skippedWithoutHash = (
  found: ReadonlyArray<Pick<NewMatch, "monitor" | "cursor">>,
  hashes: ReadonlyMap<number, string>,
): ReadonlyArray<Skipped> => {
  const skipped = new Map<string, Skipped>()
  for (const { monitor: interest, cursor } of found) {
    const { primary } = cursor
    if (!hashes.has(primary))
      skipped.set(placeOf(primary, interest), { interest, from: primary, to: primary, count: 1, reason: NO_HASH })
  }
  return [...skipped.values()]
}

/** The late samples for plots, without those of another fork than the stored one. */
export const plottedOnChain = Effect.fnUntraced(function* (
  sightings: ReadonlyArray<Sighting>,
  hashes: ReadonlyMap<number, string>,
) {
  const { network, storage } = yield* OwnedNetwork
  const plotted = sightings.filter(({ monitor, cursor }) => monitor.plotted !== undefined && hashes.has(cursor.primary))
  const primaries = new Set(plotted.map(({ cursor }) => cursor.primary))
  for (const primary of primaries) {
    const [anchor] = yield* storage.anchors(network, primary, 1)
    if (anchor?.primary === primary && anchor.hash !== hashes.get(primary)) primaries.delete(primary)
  }
  return plotted.filter(({ cursor }) => primaries.has(cursor.primary))
})

/** Pairs matches with the stored ones of the same fingerprint, one to one, and those with the same id first. */
const pairWithStored = Effect.fnUntraced(function* (matches: ReadonlyArray<NewMatch>, { fingerprint }: LateBatch) {
  const pairs = new Map<NewMatch, Pick<NewMatch, "id" | "payload">>()
  if (fingerprint === undefined || matches.length === 0) return pairs
  const { network, storage } = yield* OwnedNetwork
  const from = matches[0]!.cursor.primary
  const to = matches.at(-1)!.cursor.primary
  const payloads = yield* storage.payloads(network, from, to, [...new Set(matches.map(({ monitor }) => monitor))])
  const read = (payload: string) => {
    const { id, monitor, event } = JSON.parse(payload) as Match
    return { id, payload, key: `${monitor} ${checked("the result of fingerprint", identifier, fingerprint(event))}` }
  }
  const stored = new Map(payloads.map(read).map((one) => [one.id, one]))
  const unpaired = new Map<NewMatch, string>()
  for (const match of matches) {
    const { id, key } = read(match.payload)
    const same = stored.get(id)
    if (same?.key === key) {
      pairs.set(match, same)
      stored.delete(id)
    } else unpaired.set(match, key)
  }
  const left = Map.groupBy(stored.values(), ({ key }) => key)
  for (const [match, key] of unpaired) {
    const twin = left.get(key)?.shift()
    if (twin !== undefined) pairs.set(match, twin)
  }
  return pairs
})

/**
 * Leaves out the late matches that are stored under another id, and keeps new ones from repeating the payment id of a
 * stored one. Matches that are stored under the same id stay in the list, because storage recognises them.
 */
export const withoutDuplicates = Effect.fnUntraced(function* (
  matches: ReadonlyArray<NewMatch>,
  batch: LateBatch,
  monitors: ReadonlyMap<string, CompiledMonitor>,
) {
  const pairs = yield* pairWithStored(matches, batch)
  if (pairs.size === 0) return matches
  const payloads = new Map(
    Map.groupBy(matches, ({ monitor }) => monitors.get(monitor))
      .entries()
      .flatMap(([monitor, own]) => exchangePaymentIds(monitor?.paymentIdPath, own, (one) => pairs.get(one)?.payload)),
  )
  return matches.flatMap((match) => {
    if (pairs.has(match) && pairs.get(match)!.id !== match.id) return []
    return payloads.has(match) ? { ...match, payload: payloads.get(match)! } : match
  })
})

/**
 * Narrows the skipped primaries of `limitToEffective` for a batch with a fingerprint, which has all events of its primaries
 * and not only the missed ones. What is left is where a monitor that ran before, unlike a new one, matches an event of which
 * it has no match.
 *
 * @param match matches events by today's monitors
 */
export const lostToEdits = Effect.fnUntraced(function* (
  skipped: ReadonlyArray<Skipped>,
  batch: LateBatch,
  monitors: ReadonlyMap<string, CompiledMonitor>,
  match: (events: ReadonlyArray<SourceEvent>) => MatchReport,
) {
  if (batch.fingerprint === undefined || skipped.length === 0) return skipped
  const { network, storage } = yield* OwnedNetwork
  const revisions = (yield* storage.formerRevisions()).filter((revision) => revision.network === network)
  const edited = new Set(revisions.map(({ monitor }) => monitor))
  const ofEdited = skipped.filter(({ interest }) => edited.has(interest))
  const doubted = new Set(ofEdited.map(({ from, interest }) => placeOf(from, interest)))
  const { matches, observations } = match(
    batch.events.map((event) =>
      withInterests(event, (interest) => doubted.has(placeOf(event.cursor.primary, interest))),
    ),
  )
  const pairs = yield* pairWithStored(matches, batch)
  const unstored = matches.filter((one) => !pairs.has(one))
  const lost = new Set([...unstored, ...observations].map(({ cursor, monitor }) => placeOf(cursor.primary, monitor)))
  return ofEdited.filter(({ from, interest }) => !monitors.has(interest) || lost.has(placeOf(from, interest)))
})
