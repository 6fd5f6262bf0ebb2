/*
 * Writes and reads the position tokens of the feed.
 *
 * The feed lists matches and retractions, and each network numbers its own items. To continue after a disconnect, a reader
 * therefore needs one number for each network. It gets them as one opaque token, so the server keeps nothing for it.
 *
 * A token is a JSON array in base64url, with three, four or five parts:
 *
 *   1. the version of this format
 *   2. the network that the request named, or null for all networks
 *   3. the last position read in each network, and the database's id under the name "@"
 *   4. the positions at which paging ends. It may be null only if the fifth part follows
 *   5. the network of the item that the token points at, which must be one of those in the third part. It may be
 *      left out if that has only one
 *
 * For example, a reader of all networks of database 7 has read mainnet up to 120 and base up to 45. Its token is
 * `[1, null, { "mainnet": 120, "base": 45, "@": 7 }]`. A server of database 8 refuses it, because its item 120 is another one.
 *
 * Other names that start with "@" are no networks either. They hold notes about the reader, which pass through this file
 * like positions. staleness.ts decides whether the feed still has all the items after a valid position.
 */
import { Struct } from "effect"
import { fromBase64Url, toBase64Url } from "../../base/base64url.ts"
import type { FeedEnd } from "../../storage/feed-item.ts"
import { InvalidPosition } from "../../definitions/error.ts"
import { isMark } from "./across-restore.ts"
import type { Confinement } from "./confinement.ts"

/** The last position read in each network. An absent network is read from its oldest item. */
export type Positions = ReadonlyMap<string, number>

/** A decoded position. */
export interface Token {
  readonly positions: Positions
  /** Where paging ends. Only the cursors of pages have it. */
  readonly bound: Positions | null
  /** The network of the item that the token points at, if the token names it. */
  readonly item?: string
  readonly database?: number
}

/** A token, and the network that its request named. That is null for a request for all networks. */
interface ScopedToken extends Token {
  readonly network: string | null
}

/** The network and the database for which a position token is valid. */
export interface TokenScope {
  /** The network that the request names. Without one, the token is for all networks. */
  readonly network?: string | undefined
  /** The database's id. A token from before 0.4.0 lacks it, and is valid for any database. */
  readonly database?: number | undefined
  /** Set if the reader may know of only some networks. */
  readonly confinement?: Confinement | undefined
}

const VERSION = 1

/** The database's id is written among the positions, under a name that no network can have. */
const DATABASE = "@"

const START_AGAIN = 'start again from null (now) or "0" (the oldest kept)'

/** The token for the oldest retained item. */
export const OLDEST = "0"

/**
 * The network of positions that have only one network and at most one other entry. This runs for each item that a reader
 * gets, so the keys of a larger map are not listed. `isMark` tells the notes from the networks.
 */
const onlyNetwork = (positions: Positions): string | undefined => {
  if (positions.size > 2) return undefined
  const networks = [...positions.keys()].filter((name) => !isMark(name))
  return networks.length === 1 ? networks[0] : undefined
}

/**
 * Writes a token.
 *
 * @param bound where paging ends, for the cursor of a page
 * @param item the network of the item that the token points at
 */
export const encodePosition = (
  { network, database }: TokenScope,
  positions: Positions,
  bound?: Positions,
  item?: string,
): string => {
  const parts: Array<unknown> = [VERSION, network ?? null, { ...Object.fromEntries(positions), [DATABASE]: database }]
  // A token with one network can only point at an item of that network, so it need not name it.
  const namesItem = item !== undefined && item !== onlyNetwork(positions)
  const boundPart = bound === undefined ? null : Object.fromEntries(bound)
  if (namesItem) parts.push(boundPart, item)
  else if (boundPart !== null) parts.push(boundPart)
  return toBase64Url(JSON.stringify(parts))
}

/** The position before the first item that was ever stored. Unlike `OLDEST`, it is stale once an item has been trimmed. */
export const BEGINNING = encodePosition({}, new Map())

/** Reads a token for a request, or says why it cannot be used. */
export const decodePosition = (
  text: string,
  { network, database, confinement }: TokenScope,
): Token | InvalidPosition => {
  if (text === OLDEST) return { positions: new Map(), bound: null }

  const parts = parseParts(text)
  if (parts === null) return notAPosition()
  if (parts[0] !== VERSION) return fromOtherVersion()

  const token = parseToken(parts)
  if (token === null) return notAPosition()
  if (token.database !== undefined && token.database !== database) return fromOtherDatabase()

  const requestedNetwork = network ?? null
  if (token.network !== null && confinement?.networks.has(token.network) === false) return forHiddenNetwork()
  if (token.network !== requestedNetwork) return forOtherNetwork(token.network, requestedNetwork)
  const decoded = Struct.omit(token, ["network"])
  return confinement === undefined ? decoded : onlyIn(confinement.networks, decoded)
}

/** The network that a name among the positions belongs to. Notes about a network are named "@@id" or "@id …". */
const networkIn = (name: string): string => name.replace(/^@@?/, "").split(" ", 1)[0]!

/** The positions and notes of only these networks. */
export const ofNetworks = (networks: ReadonlySet<string>, positions: Positions): Positions =>
  new Map(positions.entries().filter(([name]) => networks.has(networkIn(name))))

/** The id of the database that a token is from. Undefined if it names none, or is no token. */
export const databaseIn = (text: string): number | undefined => parseToken(parseParts(text) ?? [])?.database

/**
 * A token without its other networks. A reader can write any token, and would otherwise learn from the answer whether a
 * network exists.
 */
const onlyIn = (networks: ReadonlySet<string>, token: Token): Token => ({
  ...token,
  positions: ofNetworks(networks, token.positions),
  bound: token.bound && ofNetworks(networks, token.bound),
})

const notAPosition = () =>
  new InvalidPosition({
    reason: 'this is not a position of the feed: pass the position of an item, or "0" for the oldest kept',
  })

const fromOtherVersion = () =>
  new InvalidPosition({ reason: `this position was made by another version of the feed: ${START_AGAIN}` })

const fromOtherDatabase = () =>
  new InvalidPosition({
    reason:
      "this position comes from another database: check the server's address and its database. If that was replaced, " +
      'read again from "0" (the oldest kept), and skip the matches whose ids you already have',
  })

const forHiddenNetwork = () =>
  new InvalidPosition({ reason: `this position was made for a network that you may not read: ${START_AGAIN}` })

const forOtherNetwork = (ofToken: string | null, ofRequest: string | null) =>
  new InvalidPosition({
    reason:
      `this position was made for ${scopeName(ofToken)}, but the request names ${scopeName(ofRequest)}: ` +
      "use it with the network argument that it came from",
  })

const scopeName = (network: string | null): string => (network === null ? "all networks" : `network '${network}'`)

/** The parts of a token of any version, or null if the text is no token. */
const parseParts = (text: string): ReadonlyArray<unknown> | null => {
  const json = fromBase64Url(text)
  if (json === null) return null
  try {
    const parts: unknown = JSON.parse(json)
    return Array.isArray(parts) && Number.isSafeInteger(parts[0]) ? parts : null
  } catch {
    return null
  }
}

/** Reads the parts of a token of this version. Returns null if one is malformed. */
const parseToken = (parts: ReadonlyArray<unknown>): ScopedToken | null => {
  const [, network, positionsPart, boundPart, item] = parts
  if (network !== null && typeof network !== "string") return null

  const positions = parsePositions(positionsPart)
  if (positions === null) return null
  const database = positions.get(DATABASE)
  positions.delete(DATABASE)

  const bound = parsePositions(boundPart)
  const token = { network, positions, bound, ...(database !== undefined && { database }) }
  switch (parts.length) {
    case 3:
      return token
    case 4:
      return bound === null ? null : token
    case 5: {
      const isBoundValid = boundPart === null || bound !== null
      const isItemValid = typeof item === "string" && positions.has(item)
      return isBoundValid && isItemValid ? { ...token, item } : null
    }
    default:
      return null
  }
}

const isPositionEntry = (entry: [string, unknown]): entry is [string, number] => {
  const [, position] = entry
  return typeof position === "number" && Number.isSafeInteger(position) && position >= 0
}

const parsePositions = (json: unknown): Map<string, number> | null => {
  if (typeof json !== "object" || json === null || Array.isArray(json)) return null
  const entries: Array<[string, unknown]> = Object.entries(json)
  return entries.every(isPositionEntry) ? new Map(entries) : null
}

/** The positions just before the item that a token points at. Only the position of that item's network moves back. */
export const positionsBefore = ({ positions, item }: Token): Positions => {
  const itemNetwork = item ?? onlyNetwork(positions)
  const before = new Map<string, number>()
  for (const [network, position] of positions)
    before.set(network, network === itemNetwork ? Math.max(0, position - 1) : position)
  return before
}

/** The newest position of each network. */
export const newestOf = (states: ReadonlyArray<FeedEnd>): Map<string, number> =>
  new Map(states.map((state) => [state.network, state.position]))

/** Refuses positions beyond the end of the feed, which must come from another database. */
export const aheadOf = (positions: Positions, states: ReadonlyArray<FeedEnd>): InvalidPosition | null => {
  const exceeded = states.find(({ network, position: newest }) => (positions.get(network) ?? 0) > newest)
  if (exceeded === undefined) return null
  return new InvalidPosition({
    reason:
      `this position is ahead of all that the feed of network '${exceeded.network}' holds, so it comes from another ` +
      `database: ${START_AGAIN}`,
  })
}
