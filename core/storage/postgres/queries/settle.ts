import { Effect } from "effect"
import { restOfSettle } from "../../operations/deliveries.ts"
import type { DeliveryOutcome, SettleInput } from "../../storage.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { runQueries } from "./runner.ts"
import { sql } from "./sql.ts"
import { storable } from "../native.ts"

const none = (some: ReadonlyArray<unknown>) => some.map(() => null)

/**
 * Stores outcomes and offers. A statement may change a row only once: its first outcome wins, or else its last offer.
 */
const storeStates = Effect.fnUntraced(function* (
  group: Group,
  input: SettleInput,
  now: number,
): Effect.fn.Return<void, QueryFailed> {
  const { tried = [] } = input
  if (tried.length > 0) {
    yield* group.session.run(sql.tried, [
      group.network.id,
      tried.map(({ seq }) => seq),
      tried.map(({ attempts }) => attempts),
    ])
  }
  const outcomes = new Map<number, DeliveryOutcome>()
  for (const outcome of input.outcomes) if (!outcomes.has(outcome.seq)) outcomes.set(outcome.seq, outcome)
  const settled = [...outcomes.values()]
  const digests = new Map<number, string | null>(input.offered.map((seq) => [seq, null]))
  for (const { digest, seqs } of input.digests ?? []) for (const seq of seqs) digests.set(seq, digest)
  const offered = [...digests].filter(([seq]) => !outcomes.has(seq))
  if (settled.length + offered.length === 0) return
  const dead = settled.filter(({ state }) => state === "dead").length
  const deaths = (yield* group.take("died", dead)).values()
  yield* group.session.run(sql.settle, [
    group.network.id,
    now,
    [...settled.map(({ seq }) => seq), ...offered.map(([seq]) => seq)],
    [...settled.map(({ state }) => state), ...offered.map(() => "offered")],
    [...settled.map(({ attempts }) => attempts), ...none(offered)],
    [...settled.map(({ reason }) => (reason === null ? null : storable(reason))), ...none(offered)],
    [...settled.map(({ state }) => (state === "dead" ? deaths.next().value! : null)), ...none(offered)],
    [...none(settled), ...offered.map(([, digest]) => digest)],
    // `unnest` fills a shorter array with nulls.
    dead === 0 ? [] : settled.map(({ cause }) => cause ?? null),
    dead === 0 ? [] : settled.map(({ autoReplay }) => (autoReplay ? 1 : null)),
  ])
})

export const settle = (group: Group, input: SettleInput, now: number): Effect.Effect<void, QueryFailed> =>
  Effect.flatMap(storeStates(group, input, now), () => {
    const rest = restOfSettle(group.network.id, input)
    return rest === null ? Effect.void : runQueries(group.session, rest)
  })
