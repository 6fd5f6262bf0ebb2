import { Array, Clock, Effect } from "effect"
import type { Match, Transient } from "../../../core/plugin/index.ts"
import { Permanent, TooLarge } from "../../../core/plugin/index.ts"

/** How many matches are rendered together. Only those of a group that fails are tried alone. */
const GROUP = 32

/**
 * Finds the matches that keep a digest from rendering, and fails with them, so that the rest can be sent. If it finds
 * none before `deadline`, or they fail only together, the digest is split.
 */
export const blameMatches = Effect.fnUntraced(function* (
  matches: ReadonlyArray<Match>,
  { reason }: Permanent,
  render: (members: ReadonlyArray<Match>) => Effect.Effect<string, Permanent | Transient>,
  deadline: number,
): Effect.fn.Return<never, Permanent | TooLarge | Transient> {
  const failureOf = (members: ReadonlyArray<Match>) =>
    render(members).pipe(
      Effect.as(null),
      Effect.catchTag("Permanent", (failure) => Effect.succeed(failure.reason)),
    )
  const isLate = Effect.map(Clock.currentTimeMillis, (now) => now > deadline)
  const blamed: Array<{ readonly id: string; readonly reason: string }> = []
  for (const group of Array.chunksOf(matches, GROUP)) {
    if (yield* isLate) break
    if (group.length > 1 && group.length < matches.length && (yield* failureOf(group)) === null) continue
    for (const match of group) {
      if (yield* isLate) break
      // A template may count on a digest having two matches.
      const failure = (yield* failureOf([match])) === null ? null : yield* failureOf([match, match])
      if (failure !== null) blamed.push({ id: match.id, reason: failure })
    }
  }
  return yield* blamed.length === 0 ? new TooLarge({ reason }) : new Permanent({ reason, matches: blamed })
})
