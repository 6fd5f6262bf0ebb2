/* How a subscriber gets across a restore: which matches it must forget, and where it continues in the renumbered feed. */
import { type Cursor, isAfter, minCursor } from "../../model/cursor.ts"
import type { FeedState } from "../../storage/feed-item.ts"
import { firstNumber } from "../../storage/generation.ts"
import type { FeedRestore } from "../../storage/restores.ts"

type Positions = ReadonlyMap<string, number>

/**
 * A subscriber's last reset of a network, and the restore that caused it. It shows that a deeper rollback needs another
 * reset, and leads back to the backup if this generation is abandoned too.
 */
interface Mark extends Pick<FeedRestore, "end" | "shift"> {
  readonly after: Cursor
}

/**
 * The start of the name under which a mark is kept among the positions. No network can have such a name, and releases
 * that know no marks pass it on unchanged.
 */
const prefixOf = (network: string): string => `@${network} `

export const isMark = (name: string): boolean => name.startsWith("@")

const markOf = (positions: Positions, network: string): Mark | null => {
  const prefix = prefixOf(network)
  const name = positions.keys().find((key) => key.startsWith(prefix))
  const numbers = name?.slice(prefix.length).split(" ").map(Number)
  if (numbers?.length !== 4 || !numbers.every(Number.isSafeInteger)) return null
  const [end, shift, primary, secondary] = numbers as [number, number, number, number]
  return { end, shift, after: { primary, secondary } }
}

export const withoutNetwork = (positions: Positions, network: string): Map<string, number> =>
  new Map(positions.entries().filter(([name]) => name !== network && !name.startsWith(prefixOf(network))))

const lowest = (cursors: ReadonlyArray<Cursor | null>): Cursor | null =>
  cursors.reduce((a, b) => (a && b ? minCursor(a, b) : (a ?? b)), null)

/**
 * The cursor of a further reset that a subscriber needs, because the network has rolled back to before its last one;
 * null if it has not. The lost database may have shown it other forks there.
 */
const deeperReset = (mark: Mark | null, restore: FeedRestore | undefined): Cursor | null =>
  mark && restore?.after && isAfter(mark.after, restore.after) ? restore.after : null

/** Whether a restore keeps a subscriber from reading on in a network. */
export const mustCross = (positions: Positions, { network, firstPosition = 0, restores }: FeedState): boolean => {
  const position = positions.get(network) ?? 0
  if (position < firstPosition) return position > 0
  return restores !== undefined && deeperReset(markOf(positions, network), restores.at(-1)) !== null
}

/**
 * How far beyond a backup's end a position may be. One that is further may belong to another generation, which this
 * database never saw.
 */
const MAX_LOST = firstNumber(1) / 2

/** The index of the restore that ended a position's generation, or -1. */
const endingOf = (restores: ReadonlyArray<FeedRestore>, position: number): number =>
  restores.findLastIndex(
    ({ from, end, after }) => position >= firstNumber(from) && position <= end + (after === null ? 0 : MAX_LOST),
  )

export interface Crossing {
  /** The subscriber's position in this generation. It is below the first one if the backup had pruned later items. */
  readonly position: number
  /** The subscriber must forget its matches after this cursor. */
  readonly after: Cursor | null
}

/**
 * Works out where a subscriber continues after a restore. Null if the database cannot tell what it has seen: its position
 * is more than `MAX_LOST` past the backup, or it first subscribed in a generation that the restored backup does not know.
 */
export const crossingOf = (
  positions: Positions,
  { network, firstPosition = 0, restores = [] }: FeedState,
): Crossing | null => {
  const position = positions.get(network) ?? 0
  const mark = markOf(positions, network)
  if (position >= firstPosition) return { position, after: deeperReset(mark, restores.at(-1)) }

  const through = (first: number, start: number, needed: Cursor | null): Crossing => ({
    position: restores.slice(first).reduce((at, { end, shift }) => Math.min(at, end) + shift, start),
    after: lowest([needed, ...restores.slice(first).map(({ after }) => after)]),
  })
  const ending = endingOf(restores, position)
  if (ending >= 0) return through(ending, position, deeperReset(mark, restores[ending - 1]))
  if (mark === null) return null
  const inBackup = Math.min(position - mark.shift, mark.end)
  const earlier = endingOf(restores, inBackup)
  return earlier >= 0 ? through(earlier, inBackup, mark.after) : null
}

/**
 * A subscriber's positions once it has moved past a restore of one network. They include the mark of its reset, if any.
 */
export const crossed = (
  positions: Positions,
  { network, firstPosition = 0, restores = [] }: FeedState,
  { position, after }: Crossing,
): Positions => {
  const moved = withoutNetwork(positions, network).set(network, Math.max(position, firstPosition))
  const last = restores.at(-1)
  if (after === null || last === undefined) return moved
  return moved.set(prefixOf(network) + [last.end, last.shift, after.primary, after.secondary].join(" "), 0)
}
