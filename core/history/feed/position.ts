import { Struct } from "effect"
import { isCriticalIn } from "../../model/sink-event.ts"
import type { FeedEnd, FeedState, StoredFeedItem } from "../../storage/feed-item.ts"
import { InvalidPosition, StalePosition } from "../../definitions/error.ts"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import { crossed, crossingOf, isMark, mustCross, withoutNetwork } from "./across-restore.ts"
import type { MatchFilter } from "./item.ts"

/** The last position read in each network. An absent network is read from its oldest item. */
export type Positions = ReadonlyMap<string, number>

/** A decoded position. */
export interface Token {
  readonly positions: Positions
  /** Where paging ends. Only the cursors of pages have it. */
  readonly bound: Positions | null
  /** The network of the item that it points at, if it says so. */
  readonly item?: string
  readonly database?: number
}

/** The network and the database for which a position token is valid. */
export interface TokenScope {
  /** The network that the request names. Without one, the token is for all networks. */
  readonly network?: string | undefined
  /** The database's id. A token from before 0.4.0 lacks it, and is valid for any database. */
  readonly database?: number | undefined
}

const VERSION = 1

/**
 * The database's id is written among the positions, under a name that no network can have. Releases before 0.4.0 take
 * it for a deleted network, so tokens also hold after a downgrade, and at a server of a cluster that is not upgraded
 * yet.
 */
const DATABASE = "@"

const START_AGAIN = 'start again from null (now) or "0" (the oldest kept)'

/** The token for the oldest retained item. */
export const OLDEST = "0"

const onlyNetwork = (positions: Positions): string | undefined => {
  const networks = positions.size > 2 ? [] : [...positions.keys()].filter((name) => !isMark(name))
  return networks.length === 1 ? networks[0] : undefined
}

export const encodePosition = (
  { network, database }: TokenScope,
  positions: Positions,
  bound?: Positions,
  item?: string,
): string => {
  const parts: Array<unknown> = [VERSION, network ?? null, { ...Object.fromEntries(positions), [DATABASE]: database }]
  // A token of one network points at an item of it. Next to the database's id, releases before 0.4.0 must be told so.
  const named = (database === undefined ? undefined : onlyNetwork(positions)) ?? item
  if (named !== undefined) parts.push(bound === undefined ? null : Object.fromEntries(bound), named)
  else if (bound !== undefined) parts.push(Object.fromEntries(bound))
  return Buffer.from(JSON.stringify(parts)).toString("base64url")
}

/** Reads a token for a request, or says why it cannot be used. */
export const decodePosition = (text: string, { network, database }: TokenScope): Token | InvalidPosition => {
  if (text === OLDEST) return { positions: new Map(), bound: null }
  const parts = parseParts(text)
  if (parts !== null && parts[0] !== VERSION)
    return new InvalidPosition({
      reason: `this position was made by another version of the feed: ${START_AGAIN}`,
    })
  const token = parts === null ? null : parseToken(parts)
  if (token === null)
    return new InvalidPosition({
      reason: 'this is not a position of the feed: pass the position of an item, or "0" for the oldest kept',
    })
  if (token.database !== undefined && token.database !== database)
    return new InvalidPosition({
      reason:
        "this position comes from another database: check the server's address and its database. If that was replaced, " +
        'read again from "0" (the oldest kept), and skip the matches whose ids you already have',
    })
  if (token.network !== (network ?? null))
    return new InvalidPosition({
      reason:
        `this position was made for ${scopeName(token.network)}, but the request names ${scopeName(network ?? null)}: ` +
        "use it with the network argument that it came from",
    })
  return Struct.omit(token, ["network"])
}

/** The positions that come before the item of a token. */
export const positionsBefore = ({ positions, item }: Token): Positions =>
  new Map(
    Array.from(positions, ([network, position]) => [
      network,
      network === item || positions.size === 1 ? Math.max(0, position - 1) : position,
    ]),
  )

const scopeName = (network: string | null): string => (network === null ? "all networks" : `network '${network}'`)

/** The parts of a token of any version, or null. */
const parseParts = (text: string): ReadonlyArray<unknown> | null => {
  try {
    const parts: unknown = JSON.parse(Buffer.from(text, "base64url").toString("utf8"))
    return Array.isArray(parts) && Number.isSafeInteger(parts[0]) ? parts : null
  } catch {
    return null
  }
}

const parseToken = (parts: ReadonlyArray<unknown>): (Token & { readonly network: string | null }) | null => {
  const [, network, named, bounded, item] = parts
  const positions = parsePositions(named)
  const bound = parsePositions(bounded)
  if (positions === null || (network !== null && typeof network !== "string")) return null
  const database = positions.get(DATABASE)
  positions.delete(DATABASE)
  const token = { network, positions, bound, ...(database !== undefined && { database }) }
  if (parts.length === 3 || (parts.length === 4 && bound !== null)) return token
  const isOfItem = parts.length === 5 && typeof item === "string" && positions.has(item)
  return isOfItem && (bounded === null || bound !== null) ? { ...token, item } : null
}

const parsePositions = (json: unknown): Map<string, number> | null => {
  if (typeof json !== "object" || json === null || Array.isArray(json)) return null
  const entries = Object.entries(json)
  return entries.every((entry): entry is [string, number] => Number.isSafeInteger(entry[1]) && entry[1] >= 0)
    ? new Map(entries)
    : null
}

/** The newest position of each network. */
export const newestOf = (states: ReadonlyArray<FeedEnd>): Map<string, number> =>
  new Map(states.map((state) => [state.network, state.position]))

/** Refuses positions beyond the end of the feed, which must come from another database. */
export const aheadOf = (positions: Positions, states: ReadonlyArray<FeedEnd>): InvalidPosition | null => {
  const state = states.find(({ network, position }) => (positions.get(network) ?? 0) > position)
  return state === undefined
    ? null
    : new InvalidPosition({
        reason:
          `this position is ahead of all that the feed of network '${state.network}' holds, so it comes from another ` +
          `database: ${START_AGAIN}`,
      })
}

/** An item of the feed, or what is noted of trimmed ones. */
type Item = StoredFeedItem | FeedState["trims"][number]

const isCritical = (item: StoredFeedItem): boolean =>
  item.kind === "match" ? isCriticalIn(item.payload) : item.isCritical === true

/** A request's filter, in storage's terms. */
export interface ItemFilter extends TokenScope {
  readonly monitor?: string
  readonly kinds: ReadonlyArray<"match" | "retracted">
  readonly strict?: boolean
  readonly selects?: (network: string, item: Item) => boolean
}

/**
 * Makes the `ItemFilter` of a request. An unknown monitor passes every severity, because another server may just have
 * created it.
 */
export const itemFilter = (
  { network, database, monitor, severity }: MatchFilter & TokenScope,
  kinds: ItemFilter["kinds"],
  monitors: MonitorTable,
): ItemFilter => ({
  kinds,
  network,
  database,
  ...(monitor !== undefined && { monitor }),
  ...(severity !== undefined && {
    selects: (ofNetwork, item) => {
      const { revisions } = monitors
      const known =
        "pk" in item
          ? [revisions.severityOf(ofNetwork, { ...item, isCritical: isCritical(item) }) ?? []].flat()
          : revisions.severitiesOf(ofNetwork, item.monitor)
      return known.length === 0 || known.some((one) => severity.includes(one))
    },
  }),
})

/**
 * The name under which a token keeps the position up to which a strict subscriber accepts a network's trims. A
 * subscriber that starts at the oldest item needs it until it has read that far. Matches and retractions are trimmed
 * separately, so a trimmed retraction at 400 can lie behind kept matches at 100 to 399. No network can have this name.
 */
export const waiverOf = (network: string): string => `@@${network}`

/**
 * The position after which a reader must get every item of a network, so that a later trim is a gap. Undefined if no
 * trim there is a gap for this reader.
 */
export const owedAfter = (positions: Positions, { strict }: ItemFilter, network: string): number | undefined => {
  const position = positions.get(network)
  return strict ? Math.max(position ?? 0, positions.get(waiverOf(network)) ?? 0) : position
}

const lastTrimOf = ({ trims }: FeedState): number => trims.reduce((last, trim) => Math.max(last, trim.position), 0)

/** Lowers each waiver to the last trim so far, so that a subscriber which starts now is told of any later one. */
export const withNarrowWaivers = (positions: Positions, states: ReadonlyArray<FeedState>): Positions => {
  const narrowed = new Map(positions)
  for (const state of states) {
    const waiver = positions.get(waiverOf(state.network))
    if (waiver !== undefined) narrowed.set(waiverOf(state.network), Math.min(waiver, lastTrimOf(state)))
  }
  return narrowed
}

/** The positions before the oldest retained items. */
export const oldestOf = (states: ReadonlyArray<FeedState>, { strict }: ItemFilter): Positions =>
  new Map(
    states
      .filter(({ trims }) => strict && trims.length > 0)
      .map((state) => [waiverOf(state.network), lastTrimOf(state)]),
  )

const isTrimmed = (position: number | undefined, filter: ItemFilter, { network, trims }: FeedState): boolean =>
  position !== undefined && trims.some((trim) => trim.position > position && wouldShow(filter, network, trim))

/**
 * Returns an error if a position is from before a restore, or an item that passes the filter was trimmed after it. The
 * error's token keeps the valid positions, and restarts the other networks at their oldest item.
 */
export const staleness = (
  positions: Positions,
  filter: ItemFilter,
  states: ReadonlyArray<FeedState>,
): StalePosition | null => {
  const stale = states.filter(
    (state) => mustCross(positions, state) || isTrimmed(owedAfter(positions, filter, state.network), filter, state),
  )
  if (stale.length === 0) return null
  const kept = stale.reduce((rest, { network }) => withoutNetwork(rest, network), new Map(positions))
  if (!filter.strict) return new StalePosition({ oldest: encodePosition(filter, kept) })
  // Trimming goes on while someone looks into the gap.
  for (const { network, position } of stale) kept.set(waiverOf(network), position)
  return new StalePosition({ oldest: encodePosition(filter, kept), networks: stale.map(({ network }) => network) })
}

/**
 * Like `staleness`, but the error also tells a subscriber how to get across a restore, in the networks where that
 * leaves no gap. Each reset's position has crossed only in the networks so far, so a subscriber that stops there is
 * told of the others again.
 */
export const stalenessWithResets: typeof staleness = (positions, filter, states) => {
  const stale = staleness(positions, filter, states)
  if (stale === null) return null
  let moved = positions
  const resets = []
  for (const state of states) {
    const crossing = mustCross(positions, state) ? crossingOf(positions, state) : null
    if (crossing === null || isTrimmed(crossing.position, filter, state)) continue
    moved = crossed(moved, state, crossing)
    if (crossing.after !== null)
      resets.push({ network: state.network, after: crossing.after, position: encodePosition(filter, moved) })
  }
  if (moved === positions) return stale
  return new StalePosition({ oldest: stale.oldest, resets, resume: encodePosition(filter, moved) })
}

/** Whether the filter shows items of this network, monitor and kind. */
export const wouldShow = (filter: ItemFilter, network: string, item: Item): boolean =>
  (filter.network === undefined || filter.network === network) &&
  (filter.monitor === undefined || filter.monitor === item.monitor) &&
  filter.kinds.includes(item.kind) &&
  (filter.selects?.(network, item) ?? true)
