/* Acknowledges matches, and says who has. */
import { Clock, Effect } from "effect"
import { currentRequester } from "../../definitions/audit/changes.ts"
import { InvalidPosition, NotFound, Refused } from "../../definitions/error.ts"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { MatchView } from "../../definitions/views.ts"
import { type Acknowledgement, isFollowUp } from "../../model/acknowledgement.ts"
import { MAX_COMMENT_LENGTH } from "../../model/wording.ts"
import type { StorageError } from "../../storage/error.ts"
import { type Attention, needsAcknowledgement } from "../../storage/operations/acknowledgements.ts"
import { type MatchReference, Storage } from "../../storage/storage.ts"
import { searchesOf } from "./matches-page.ts"
import type { AcknowledgementState, AcknowledgeRequest } from "./item.ts"
import { findMatch } from "./lookups.ts"
import { itemFilter } from "./item-filter.ts"
import { aheadOf, decodePosition, newestOf } from "./position.ts"
import { staleness } from "./staleness.ts"
import { awaitSlice } from "./time-slices.ts"

/** Matches per statement, which keeps it to a few ms. */
const STEP = 256

export type AskedMatch = MatchReference & Pick<MatchView, "alert">

/** The match that holds the acknowledgement: for a follow-up, its escalation or firing match while that is stored or open. */
const holderOf = Effect.fnUntraced(function* (match: AskedMatch): Effect.fn.Return<AskedMatch, StorageError, Storage> {
  if (!isFollowUp(match.alert)) return match
  yield* awaitSlice
  return (yield* findMatch(match.alert!.escalation ?? match.alert!.id))?.match ?? match
})

const stateOf = Effect.fnUntraced(function* ({ id, life, alert }: AskedMatch, lives: ReadonlyArray<Attention>) {
  const row = lives.find((one) => one.life === (life ?? one.life))
  if (row !== undefined) return { acknowledgement: row.acknowledgement, isNeeded: needsAcknowledgement(row) }
  yield* awaitSlice
  const found = alert === undefined ? null : yield* (yield* Storage).openAlert(alert.id)
  const open = found?.id === id ? found : null
  return { acknowledgement: open?.acknowledgement ?? null, isNeeded: open?.acknowledgement === null }
})

export const acknowledgementsOf = Effect.fnUntraced(function* (matches: ReadonlyArray<AskedMatch>) {
  const storage = yield* Storage
  const states: Array<AcknowledgementState> = []
  for (let next = 0; next < matches.length; next += STEP) {
    yield* awaitSlice
    const holders = yield* Effect.forEach(matches.slice(next, next + STEP), (match) => holderOf(match))
    const lives = yield* storage.attentionOfLives(holders)
    for (const [i, holder] of holders.entries()) states.push(yield* stateOf(holder, lives[i]!))
  }
  return states
})

const acknowledgeOne = Effect.fnUntraced(function* (id: string, acknowledgement: Acknowledgement) {
  const storage = yield* Storage
  const found = yield* findMatch(id)
  if (found === null) return yield* new NotFound({ resource: "a stored match with this id" })
  const holder = yield* holderOf(found.match)
  const [lives] = yield* storage.attentionOfLives([holder])
  if (lives!.length === 0)
    return yield* storage.acknowledgeAlert(holder.alert?.id ?? holder.id, holder.id, acknowledgement)
  // An alert that is sent again, as after a restore, has several lives that hold.
  const pks = lives!.filter(({ isRetracted }, i) => i === 0 || !isRetracted).map(({ pk }) => pk)
  return Math.min(1, yield* storage.acknowledge(holder.network, pks, acknowledgement))
})

/** The last position to acknowledge in each network. */
const boundOf = Effect.fnUntraced(function* ({ network, upTo }: AcknowledgeRequest, monitors: MonitorTable) {
  const storage = yield* Storage
  const states = yield* storage.feedStates(network, new Map())
  if (upTo === undefined) return newestOf(states)
  const origin = { ...(network !== undefined && { network }), database: storage.databaseId }
  const token = decodePosition(upTo, origin)
  if (token instanceof InvalidPosition) return yield* token
  const { positions } = token
  const refusal = aheadOf(positions, states) ?? staleness(positions, itemFilter(origin, [], monitors), states)
  return refusal === null ? positions : yield* refusal
})

const acknowledgeAll = Effect.fnUntraced(function* (
  request: AcknowledgeRequest,
  monitors: MonitorTable,
  acknowledgement: Acknowledgement,
) {
  const storage = yield* Storage
  const extent = { after: new Map(), upTo: yield* boundOf(request, monitors) }
  let count = 0
  for (const search of searchesOf({ ...request, acknowledged: false }, monitors, extent, STEP)) {
    for (yield* search.seek; search.head !== undefined; yield* search.seek) {
      const pks: Array<number> = []
      while (search.head !== undefined && pks.length < STEP) pks.push(search.take().pk)
      yield* awaitSlice
      count += yield* storage.acknowledge(search.network, pks, acknowledgement)
    }
  }
  return count
})

const refused = (path: string, message: string) =>
  new Refused({ resource: "the acknowledgement", problems: [{ path, message }] })

/** The keys that narrow a request. One is required, or a forgotten id would acknowledge everything. */
const BOUNDS = ["network", "monitor", "severity", "search", "since", "until", "upTo"] as const

export const acknowledge = Effect.fn("Feed.acknowledge")(function* (
  request: AcknowledgeRequest,
  monitors: MonitorTable,
) {
  const { match } = request
  const comment = request.comment?.trim() || null
  if (comment !== null && comment.length > MAX_COMMENT_LENGTH)
    return yield* refused("comment", `has ${comment.length} characters; at most ${MAX_COMMENT_LENGTH} are accepted`)
  const bound = BOUNDS.find((name) => String(request[name] ?? "").trim() !== "")
  if (match !== undefined && bound !== undefined)
    return yield* refused(bound, 'cannot be combined with "match"; name one match, or give a filter')
  if (match === undefined && bound === undefined)
    return yield* refused("match", 'is missing; name a match, or give a filter such as "monitor", "severity" or "upTo"')
  const { actor, operation } = yield* currentRequester
  const acknowledgement = { by: operation?.request.actor ?? actor, at: yield* Clock.currentTimeMillis, comment }
  if (match !== undefined) return yield* acknowledgeOne(match, acknowledgement)
  return yield* acknowledgeAll(request, monitors, acknowledgement)
})
