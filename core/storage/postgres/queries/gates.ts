import { Effect } from "effect"
import { windowOf } from "../../../model/gate.ts"
import type { BulkHits } from "../../bulk.ts"
import { QueryFailed, SERIALIZATION_FAILURE } from "../error.ts"
import type { Group, Remote } from "../group.ts"
import { SESSION_HIT, sql } from "./sql.ts"

export const hitsOf = ({ session, network }: Group): Remote<BulkHits> => ({
  unstoredHits: Effect.fnUntraced(function* (gated) {
    const recorded = yield* session.all<readonly [place: number]>(sql.recordedHits, [
      network.id,
      gated.map(({ cursor }) => cursor.primary),
      gated.map(({ cursor }) => cursor.secondary),
      gated.map(({ monitor }) => monitor),
      gated.map(({ id }) => id),
    ])
    const places = new Set(recorded.map(([place]) => place - 1))
    return gated.filter((_, i) => !places.has(i))
  }),

  hitsIn: Effect.fnUntraced(function* (ranges) {
    const tuples = yield* session.all(sql.sessionHits, [
      network.id,
      ...(["monitor", "revision", "key", "consumed", "from", "to"] as const).map((field) =>
        ranges.map((range) => range[field]),
      ),
      ranges.map(({ remaining }) => remaining?.toString() ?? null),
    ])
    const found = tuples.map((tuple) => SESSION_HIT.decode(tuple))
    const byRange = Map.groupBy(found, ({ place }) => place - 1)
    return ranges.map((_, i) => (byRange.get(i) ?? []).map(({ hit }) => hit))
  }),

  addHits: (hits) => {
    const matches = hits.map(({ match }) => match)
    const kept = hits.map((hit) => hit.kept ?? hit.match.cursor)
    return session.run(sql.addHits, [
      network.id,
      hits.map(({ pk }) => pk),
      matches.map(({ monitor }) => monitor),
      matches.map(({ revision }) => revision),
      matches.map(({ gate }) => gate.key),
      matches.map(({ id }) => id),
      matches.map(({ cursor }) => cursor.primary),
      matches.map(({ cursor }) => cursor.secondary),
      matches.map(({ time }) => time),
      matches.map(({ gate }) => windowOf(gate.gate)),
      hits.map((hit) => (hit.kept === null ? 0 : 1)),
      kept.map(({ primary }) => primary),
      kept.map(({ secondary }) => secondary),
      matches.map(({ payload }) => payload),
      matches.map(({ gate }) => gate.amount?.toString() ?? null),
      matches.map(({ gate }) => gate.value ?? null),
    ])
  },

  // If their monitor has just left the network, the hits may be gone, and the transaction is retried.
  consumeHits: Effect.fnUntraced(function* (consumed) {
    const kept = [...consumed.values()]
    const payloads = new Map(
      consumed.size === 0
        ? []
        : yield* session.all<readonly [pk: number, payload: string]>(sql.consumeHits, [
            [...consumed.keys()],
            kept.map(({ primary }) => primary),
            kept.map(({ secondary }) => secondary),
          ]),
    )
    return payloads.size === consumed.size
      ? (pk: number) => payloads.get(pk)!
      : yield* new QueryFailed({ code: SERIALIZATION_FAILURE, reason: "hits of a gate were deleted meanwhile" })
  }),
})
