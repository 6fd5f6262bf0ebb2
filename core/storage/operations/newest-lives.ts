import type { NewMatch } from "../../rules/gates/emission.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import type { Queries } from "../queries.ts"

const m = columnsOf(MatchEntity)
const lifeIn = ({ id, pk, life, ended }: typeof m) =>
  rowOf({ id, newest: rowOf({ pk, life, isEnded: ended.map((value) => value === 1) }) })
const LIFE = lifeIn(m)
const JOINED_LIFE = lifeIn({ ...columnsOf(MatchEntity, "n"), id: columnsOf(MatchEntity, "u").id })

export const lifeSql = {
  newestLives: {
    // Without the plus signs, SQLite compiles this again for each match.
    sqlite: `SELECT ${LIFE.sqlite} FROM matches
      WHERE network = +$1 AND primary_pos = +$2 AND secondary_pos = +$3 AND id = +$4 ORDER BY life DESC LIMIT 1`,
    postgres: `SELECT ${JOINED_LIFE.postgres} FROM unnest($2::bigint[], $3::bigint[], $4::text[]) u(p, s, id)
      CROSS JOIN LATERAL (SELECT m.pk, m.life, m.ended FROM matches m
        WHERE m.network = $1 AND m.primary_pos = u.p AND m.secondary_pos = u.s AND m.id = u.id
        ORDER BY m.life DESC LIMIT 1) n`,
  },
}

/** The newest stored life of each of these matches that has one, by the match's id. */
export function* newestLives(
  network: string,
  matches: ReadonlyArray<Pick<NewMatch, "id" | "cursor">>,
): Queries<Map<string, { readonly pk: number; readonly life: number; readonly isEnded: boolean }>> {
  const found = yield* LIFE.all(
    lifeSql.newestLives,
    network,
    matches.map(({ cursor }) => cursor.primary),
    matches.map(({ cursor }) => cursor.secondary),
    matches.map(({ id }) => id),
  )
  return new Map(found.map(({ id, newest }) => [id, newest]))
}
