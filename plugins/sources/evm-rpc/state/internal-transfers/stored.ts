import { BigInt as BigInts, Record } from "effect"
import type { Point } from "../../../../shared/extremes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import type { MemberAnswers, SampleBlock } from "../sample.ts"

/* What a balance has sent to wallets of its own watch. Each reading stores the list anew, so it follows its fork. */

/** What went to one receiver between two samples. Times are in seconds. */
export interface Move {
  /** The earlier sample, and the balance there. */
  readonly block: SampleBlock
  readonly balance: bigint
  /** That of the later sample. */
  readonly time: number
  readonly receiver: string
  /** Where it is now, by the key of each holding. Only this is no fall. */
  readonly held: Record<string, bigint>
  /** How much of it is in no watched holding any more, and when that last grew. */
  left: bigint
  leftAt: number
}

type Stored = Omit<Move, "balance" | "held" | "left"> & {
  readonly balance: string
  readonly held: Readonly<Record<string, string>>
  readonly left: string
}

const keyOf = ({ key }: StateRequest): string => `moves ${key}`

export const hasMoves = ({ answers }: MemberAnswers, request: StateRequest): boolean => keyOf(request) in answers

/** Oldest first. Those to receivers that are `trusted` by now are left out, or they would count twice. */
export const movesIn = (
  { answers }: MemberAnswers,
  request: StateRequest,
  trusted: ReadonlySet<string> | undefined,
): Array<Move> =>
  (JSON.parse(answers[keyOf(request)] ?? "[]") as ReadonlyArray<Stored>)
    .filter(({ receiver }) => !trusted?.has(receiver))
    .map((move) => ({
      ...move,
      balance: BigInt(move.balance),
      held: Record.map(move.held, (value) => BigInt(value)),
      left: BigInt(move.left),
    }))

export const noteMoves = ({ answers }: MemberAnswers, request: StateRequest, moves: ReadonlyArray<Move>): void => {
  answers[keyOf(request)] = JSON.stringify(moves, (_, value) => (typeof value === "bigint" ? `${value}` : value))
}

export const heldOf = (moves: ReadonlyArray<Move>): bigint =>
  BigInts.sumAll(moves.flatMap(({ held }) => Object.values(held)))

export const leftOf = (moves: ReadonlyArray<Move>): bigint => BigInts.sumAll(moves.map(({ left }) => left))

/**
 * Counts what is still held as sent to trusted receivers. If funds have left within the window that were moved before it,
 * the balance from before the move becomes a point again, so that neither the window's end nor a gap hides that.
 */
export const withMoves = <P extends Point & { readonly block: SampleBlock }>(
  points: ReadonlyArray<P>,
  moves: ReadonlyArray<Move>,
): ReadonlyArray<P> => {
  if (moves.length === 0) return points
  const first = points[0]!
  const byBlock = Map.groupBy(moves, ({ block }) => block.number)
  const later = points
    .slice(1)
    .map((point, i) => ({ ...point, trusted: point.trusted + heldOf(byBlock.get(points[i]!.block.number) ?? []) }))
  const earlier = moves.filter(
    ({ block, leftAt }) => block.number < first.block.number && leftAt > (first.block.timestamp ?? 0),
  )
  if (earlier.length === 0) return [first, ...later]
  const { balance: value, block } = earlier[0]!
  const trusted = BigInts.max(0n, value - first.value - leftOf(earlier))
  return [{ ...first, value, block }, { ...first, trusted }, ...later]
}
