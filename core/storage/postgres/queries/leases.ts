import { Effect, Exit, Result } from "effect"
import type { Held } from "../../error.ts"
import type { Lease, Owner } from "../../storage.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"

/** The database's time in ms, read after the row is locked. Processes on all machines share this clock. */
const clockOf = ({ session }: Group): Effect.Effect<number, QueryFailed> =>
  Effect.map(session.all<readonly [number]>(sql.clock, []), ([row]) => row![0])

/** Takes a network over, if its lease allows it. */
export const claim = Effect.fnUntraced(function* (
  group: Group,
  lease: Lease,
  generation: number,
): Effect.fn.Return<Exit.Exit<Owner, Held>, QueryFailed> {
  const { session, network } = group
  const exists = !network.deleted || (yield* session.all(sql.exists, [network.id])).length > 0
  const claimed = network.claim(lease, yield* clockOf(group), exists, generation)
  if (Result.isFailure(claimed)) return Exit.fail(claimed.failure)
  yield* group.forgetNumbers
  return Exit.succeed(claimed.success)
})

export const handOver = (group: Group, next: Pick<Lease, "holder" | "ms">): Effect.Effect<void, QueryFailed> =>
  Effect.map(clockOf(group), (clock) => group.network.handOver(next, clock))

export const renew = (group: Group, ms: number): Effect.Effect<void, QueryFailed> =>
  Effect.map(clockOf(group), (clock) => group.network.renew(ms, clock))
