/*
 * The position of a Stream that can read the chain. It is a token of the feed (history/feed/position.ts), so `feed.open` and GraphQL
 * accept it, with one more mark: which blocks the reader has in each network. The numbers of the feed are then only a short
 * cut, and pruning makes no position stale.
 */
import { Option, Record, Schema, Struct } from "effect"
import { InvalidPosition } from "../definitions/error.ts"
import { Cursor } from "../model/cursor.ts"
import { BLOCKS, markedFor, marksWith, type Revisions } from "../history/feed/monitor-mark.ts"
import { databaseIn, decodePosition, encodePosition, ofNetworks, type Positions } from "../history/feed/position.ts"

const Anchor = Schema.NullOr(Schema.Struct({ primary: Schema.Int, hash: Schema.String }))

const Blocks = Schema.Struct({
  /** The option `from` for this network, and the block that it stands for. */
  from: Schema.Union([Schema.Int, Schema.Literals(["beginning", "now"])]),
  first: Schema.Int,
  /** The revisions that a `Feed.stream` began with. A backfill of any other finds matches that no scan has given it. */
  revisions: Schema.Array(Schema.String),
  /** The reader has all matches up to here, and no later ones. */
  at: Cursor,
  /** The hash that the network had at `at`. Null unless the reader had then read the feed to its end. */
  anchor: Anchor,
  /** Set after a retraction or a restore: the fork may have begun before `at`, and only the feed knows where. */
  isUnsure: Schema.Boolean,
  /** The feed's number when it last took the reader back, or 0. A backup from before then has other blocks than the reader. */
  wentBackAt: Schema.Int,
  /** The end of what came from the node. The feed counts only after it. */
  scanned: Cursor,
  /** A hash that proves the fork of the scanned blocks, since nothing retracts those. Null once they are final. */
  scanAnchor: Anchor,
  /** Whether the next blocks come from the node too. */
  isScanning: Schema.Boolean,
})

/** How far a reader has come in one network. */
export type Place = typeof Blocks.Type & {
  /** The network's part of a token: the number of the last item that was read, and the notes about restores. */
  readonly feed: Positions
}

const Mark = Schema.Struct({
  /** A random id that all later positions inherit. It tells which Streams write to one table. */
  lineage: Schema.String,
  /** A network is missing until the reader has had its first undo. */
  blocks: Schema.Record(Schema.String, Blocks),
  /** The networks whose matches from before a rebuild the reader has yet to undo. */
  left: Schema.Array(Schema.String),
  /** The feed's number in each network. Another reader that has passed the mark on has other numbers. */
  numbers: Schema.Array(Schema.Int),
})

const decodeMark = Schema.decodeUnknownOption(Schema.fromJsonString(Mark))

export interface Position extends Pick<typeof Mark.Type, "lineage" | "left"> {
  readonly places: ReadonlyMap<string, Place>
}

/** A position that a reader has saved. `position` is null for any other token of the feed. */
export interface Saved {
  readonly positions: Positions
  readonly position: Position | null
  readonly isOfOtherDatabase: boolean
}

/** @param others the feed's end in the networks that the Stream does not read */
export const writePosition = (
  database: number,
  revisions: Revisions,
  { lineage, left, places }: Position,
  others: Positions,
): string => {
  const positions = markedFor(revisions, [], others)
  for (const { feed } of places.values()) for (const [name, value] of feed) positions.set(name, value)
  const blocks = Record.fromEntries(places.entries().map(([id, place]) => [id, Struct.omit(place, ["feed"])] as const))
  const numbers = Object.keys(blocks).map((network) => positions.get(network) ?? 0)
  const mark: typeof Mark.Type = { lineage, blocks, left, numbers }
  return encodePosition({ database }, positions.set(BLOCKS + JSON.stringify(mark), 0))
}

export const readPosition = (text: string, database: number): Saved | InvalidPosition => {
  const written = databaseIn(text) ?? database
  const token = decodePosition(text, { database: written })
  if (token instanceof InvalidPosition) return token
  const { positions } = token
  const saved = { positions, position: null, isOfOtherDatabase: written !== database }
  const mark = Option.getOrNull(decodeMark(marksWith(BLOCKS, positions)[0]))
  if (mark === null) return saved
  const all = Object.entries(mark.blocks)
  if (all.some(([network], i) => (positions.get(network) ?? 0) !== mark.numbers[i])) return saved
  const places = all.map(([id, blocks]) => [id, { ...blocks, feed: ofNetworks(new Set([id]), positions) }] as const)
  return { ...saved, position: { lineage: mark.lineage, left: mark.left, places: new Map(places) } }
}
