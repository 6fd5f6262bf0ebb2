/* Decides how a Stream begins: in the feed alone, or with a lane for each network, and what its saved position is worth. */
import { Effect, Record, Result } from "effect"
import { DefinitionInvalid } from "../actions/error.ts"
import { InvalidPosition } from "../definitions/error.ts"
import { revisionOf } from "../model/canonical.ts"
import { nextOf } from "../model/cursor.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import { Storage } from "../storage/storage.ts"
import { namesOf, ofOtherMonitors, type Revisions, revisionsIn, warningOfEdits } from "../history/feed/monitor-mark.ts"
import { Chains, noLongerScannable, ownMonitor, type Scannable, storedMonitor } from "./monitors.ts"
import { notStored } from "./not-stored.ts"
import { type Place, type Position, readPosition, type Saved } from "./position.ts"

export interface FollowRequest {
  readonly monitors: ReadonlyArray<TypedMonitor>
  readonly from: Place["from"] | Readonly<Record<string, number>>
  readonly after: string | null
  readonly ifChanged: "rebuild" | "continue" | undefined
  /** Set for `Feed.batches`. */
  readonly isTable: boolean
}

export interface Plan {
  readonly revisions: Revisions
  /** This program's monitors, or null if the Stream follows the stored ones. */
  readonly own: ReadonlyArray<Scannable> | null
  /** The option `from` for each network of the monitors. */
  readonly from: ReadonlyMap<string, Place["from"]>
  /** A hash of `revisions` and `from`. */
  readonly definitions: string
  /** What is kept of the saved position. */
  readonly position: Position
  /** What becomes of a saved position of other definitions. Null if there is none, or it is of these. */
  readonly change: "rebuild" | "continue" | null
}

const refuse = (reason: string) => Effect.fail(new InvalidPosition({ reason }))

const onlyInFeed = (monitor: string, why: string, { isTable }: FollowRequest) => {
  const advice = isTable
    ? "Follow it with Feed.stream, or credit its matches in an action"
    : 'Start from "beginning" or "now", without `ifChanged: "rebuild"`'
  const message = `${why}, so only the feed can have its matches, and they cannot be read from the chain again. ${advice}`
  return new DefinitionInvalid({ what: `monitor "${monitor}"`, problems: [{ path: "", message }] })
}

const fromByNetwork = Effect.fnUntraced(function* (monitors: ReadonlyArray<Scannable>, { from }: FollowRequest) {
  const networks = new Set(monitors.map(({ network }) => network))
  if (typeof from !== "object") return new Map(networks.values().map((network) => [network, from]))
  const lacking = networks.values().find((network) => !Record.has(from, network))
  if (lacking !== undefined) return yield* refuse(`\`from\` has no block for the network "${lacking}"; add one`)
  return new Map(networks.values().map((network) => [network, from[network]!]))
})

/** Whether `from` still stands for the block at which a place began. "now" asks for no block. */
const hasSameStart = Effect.fnUntraced(function* (network: string, from: Place["from"], place: Place) {
  if (from === place.from || from === "now" || from === place.first) return true
  const start = from === "beginning" ? (yield* (yield* Storage).pipeline(network))?.start : null
  return start != null && nextOf(start) === place.first
})

/** What differs between a saved position and the Stream, as the end of "it was saved …". Null if nothing does. */
const differenceOf = Effect.fnUntraced(function* (saved: Saved, revisions: Revisions, from: Plan["from"]) {
  if (saved.isOfOtherDatabase) return "by another database"
  const before = revisionsIn(saved.positions)
  const changed = new Set([...before.keys(), ...revisions.keys()].filter((id) => before.get(id) !== revisions.get(id)))
  if (changed.size > 0) return `before a change of ${namesOf(changed)}`
  for (const [network, place] of saved.position!.places) {
    if (!(yield* hasSameStart(network, from.get(network) ?? place.from, place)))
      return `with another \`from\` for the network "${network}"`
  }
  return null
})

/** The plan of a Stream with these monitors. */
const planWith = Effect.fnUntraced(function* (
  monitors: ReadonlyArray<Scannable>,
  saved: Saved | null,
  request: FollowRequest,
) {
  const { ifChanged, isTable } = request
  const own = isTable || ifChanged !== undefined ? monitors : null
  const revisions = new Map(monitors.map(({ compiled }) => [compiled.id, compiled.matchRevision]))
  const from = yield* fromByNetwork(monitors, request)
  const definitions = revisionOf({ revisions: Object.fromEntries(revisions), from: Object.fromEntries(from) })
  const { lineage = crypto.randomUUID(), places = new Map<string, Place>(), left = [] } = saved?.position ?? {}
  const plan: Plan = { revisions, own, from, definitions, position: { lineage, places, left }, change: null }
  if (saved === null) return plan

  const difference = saved.position === null ? "without its blocks" : yield* differenceOf(saved, revisions, from)
  if (difference === null) return plan
  if (ifChanged === "rebuild") {
    const held = [...new Set([...left, ...places.keys()])]
    return { ...plan, position: { lineage, places: new Map(), left: held }, change: ifChanged } satisfies Plan
  }
  if (saved.position === null)
    return yield* refuse(
      'this position does not say which blocks you have, as one of feed.open or of release 0.13.0; pass `ifChanged: "rebuild"` to read them all again',
    )
  if (own === null) {
    const refusal = ofOtherMonitors([...revisions.keys()], saved.positions)
    if (refusal !== null) return yield* refusal
    const ignored = `a Stream continues from a position that was saved ${difference}. Pass \`ifChanged\` to say what that means`
    yield* Effect.logWarning(warningOfEdits(revisions, saved.positions) ?? ignored)
    return { ...plan, change: "continue" } satisfies Plan
  }
  if (ifChanged === undefined)
    return yield* refuse(
      `this position was saved ${difference}, so your table may lack earlier matches, or hold others. Pass ` +
        '`ifChanged: "rebuild"` to undo everything and read it again, or `ifChanged: "continue"` to apply the change from this position on',
    )
  const kept = places.entries().flatMap(([network, place]) => {
    if (!from.has(network)) return []
    // The numbers of another database mean nothing here, and neither do its retractions.
    const foreign = saved.isOfOtherDatabase && { feed: new Map([[network, 0]]), isUnsure: place.anchor === null }
    return [[network, { ...place, from: from.get(network)!, ...foreign }] as const]
  })
  return { ...plan, position: { lineage, places: new Map(kept), left }, change: ifChanged } satisfies Plan
})

/** Fails if a Stream that goes on in the feed alone had not finished reading its history from the node. */
const requireJoined = Effect.fnUntraced(function* (saved: Saved | null, monitor: string) {
  for (const [network, { isScanning, at }] of saved?.position?.places ?? []) {
    const to = isScanning ? (yield* (yield* Storage).pipeline(network))?.committed?.primary : undefined
    if (to !== undefined && to > at.primary) return yield* noLongerScannable(monitor, nextOf(at), to)
  }
})

/** Null if the Stream reads the feed alone. `feed.open` then judges its position. */
export const planOf = Effect.fnUntraced(function* (request: FollowRequest) {
  const chains = yield* Chains
  const { from, after, ifChanged, isTable } = request
  const needsChain = isTable || ifChanged === "rebuild" || (after === null && typeof from !== "string")
  const saved = after === null ? null : readPosition(after, (yield* Storage).databaseId)
  if (saved instanceof InvalidPosition) return needsChain ? yield* saved : null
  // Such a Stream has no history, or its position does not say which blocks it has.
  const isPlain = saved === null ? from === "now" : saved.position === null
  if (!needsChain && (isPlain || (saved?.isOfOtherDatabase && ifChanged === undefined))) return null

  const monitors: Array<Scannable> = []
  for (const monitor of request.monitors) {
    const { id } = monitor
    if (!chains.catalog.monitors.has(id)) return yield* notStored(id)
    const compiled =
      isTable || ifChanged !== undefined
        ? yield* ownMonitor(monitor)
        : Result.fromNullishOr(
            storedMonitor(chains, id),
            () => "has a gate, samples, a list or `payment`, or its source cannot scan",
          )
    if (Result.isSuccess(compiled)) monitors.push(compiled.success)
    else if (needsChain) return yield* onlyInFeed(id, compiled.failure, request)
    else return ifChanged === "continue" ? null : yield* Effect.as(requireJoined(saved, id), null)
  }
  return yield* planWith(monitors, saved, request)
})
