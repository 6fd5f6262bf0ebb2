import { type Emission, emissionOf, type NewMatch } from "../../gates/emission.ts"
import type { NetworkRow } from "../network-row.ts"
import { all, type Queries, run } from "../queries.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { recipientsOf } from "./recipients.ts"

export const silencedSql = {
  newestRows: {
    sqlite: `SELECT id, pk, life, ended FROM matches WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4
      ORDER BY life DESC LIMIT 1`,
    postgres: `SELECT u.id, n.pk, n.life, n.ended FROM unnest($2::bigint[], $3::bigint[], $4::text[]) u(p, s, id)
      CROSS JOIN LATERAL (SELECT m.pk, m.life, m.ended FROM matches m
        WHERE m.network = $1 AND m.primary_pos = u.p AND m.secondary_pos = u.s AND m.id = u.id
        ORDER BY m.life DESC LIMIT 1) n`,
  },
}

/**
 * Prepares the deliveries of firing matches whose silence has ended. They take the place of the silenced ones and belong
 * to the same row, so a reorganisation retracts them. A match that was pruned gets a new row outside the feed.
 */
export function* unsilence(
  network: NetworkRow,
  alerts: ReadonlyArray<NewMatch>,
): Queries<{ readonly unsilenced: ReadonlyArray<Emission>; readonly others: ReadonlyArray<NewMatch> }> {
  const matches = alerts.filter(({ isUnsilenced }) => isUnsilenced === true)
  const newest = yield* all<[id: string, pk: number, life: number, ended: number]>(
    silencedSql.newestRows,
    network.id,
    matches.map(({ cursor }) => cursor.primary),
    matches.map(({ cursor }) => cursor.secondary),
    matches.map(({ id }) => id),
  )
  const canonical = new Map(newest.flatMap(([id, pk, life, ended]) => (ended === 0 ? [[id, { pk, life }]] : [])))
  const byPk = new Map(
    matches.flatMap((match) => (canonical.has(match.id) ? [[canonical.get(match.id)!.pk, match]] : [])),
  )
  const places = Array.from(byPk, ([pk, { cursor }]) => ({ pk, keptAt: cursor.primary }))
  const deliveries = [...byPk.keys()].flatMap(yield* recipientsOf(network.id, places))
  const replaced = deliveries.flatMap(({ pk, seq, sink, state }) =>
    state === "silenced" && byPk.get(pk)!.sinks.includes(sink) ? [seq] : [],
  )
  yield* run(matchRemovalSql.deleteDeliveries, replaced)
  const unsilenced = matches.map((match) =>
    emissionOf([{ match, ...(canonical.get(match.id) ?? { life: network.highestLife }) }], false),
  )
  return { unsilenced, others: alerts.filter(({ isUnsilenced }) => isUnsilenced !== true) }
}
