/* An acknowledgement is a column of its match. So it costs a commit nothing, and is pruned and backed up with the match. */
import { type Acknowledgement, isFollowUp } from "../../model/acknowledgement.ts"
import type { GradedMatch } from "../../model/former-revision.ts"
import { gateFieldsOf } from "../../model/sink-event.ts"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { type Database, type Queries, type Read, run } from "../queries.ts"
import { anyOf, indexedBy, sql } from "../sql.ts"
import type { MatchReference } from "./lookups.ts"

/** How far people have dealt with one life of a match. */
export interface Attention extends GradedMatch {
  readonly life: number
  readonly acknowledgement: Acknowledgement | null
  /** Whether the match waits for a person: it has no acknowledgement, and is no follow-up of an alert. */
  readonly isUnacknowledged: boolean
  readonly isRetracted: boolean
  /** Whether the match is in the feed, or spared. */
  readonly isListed: boolean
}

export interface AcknowledgementOperations {
  /** The `Attention` of the matches whose rows still exist, in no order. */
  readonly attentionOf: (pks: ReadonlyArray<number>) => Read<ReadonlyArray<Attention>>
  /** The `Attention` of all stored lives of each match, the newest first. */
  readonly attentionOfLives: (matches: ReadonlyArray<MatchReference>) => Read<ReadonlyArray<ReadonlyArray<Attention>>>
  /** @internal The `Attention` of the stored matches of a primary that have this `alert.incident`. */
  readonly attentionOfIncident: (network: string, primary: number, key: string) => Read<ReadonlyArray<Attention>>
  /** Acknowledges the matches that have no acknowledgement yet, and returns their number. Any server may call it. */
  readonly acknowledge: (network: string, pks: ReadonlyArray<number>, acknowledgement: Acknowledgement) => Read<number>
}

const m = columnsOf(MatchEntity, "m")

export const HAS_ALERT = `m.payload LIKE '%},"alert":%'`

/** The computed column that says whether the gate made a row of `matches` critical. It is `isCriticalIn` in SQL. */
export const IS_CRITICAL = computed(
  `CAST(payload LIKE '%},"alert":{"status":"%,"key":"%,"since":%,"id":"%,"severity":"critical"}}' AS integer)`,
).map(Boolean)

const ATTENTION = rowOf({
  pk: m.pk,
  revision: m.revision,
  life: m.life,
  monitor: m.monitor,
  isCritical: IS_CRITICAL,
  isRetracted: m.ended.map(Boolean),
  isListed: computed("coalesce(m.position, (SELECT s.position FROM spared_matches s WHERE s.match_pk = m.pk))").map(
    Boolean,
  ),
  json: m.acknowledgement,
  payloadOfAlert: computed<string>(`CASE WHEN m.acknowledgement IS NULL AND ${HAS_ALERT} THEN m.payload ELSE '' END`),
}).map(({ json, payloadOfAlert, ...row }): Attention => ({
  ...row,
  acknowledgement: json === null ? null : JSON.parse(json),
  isUnacknowledged: json === null && !isFollowUp(gateFieldsOf(payloadOfAlert).alert),
}))

const OF_LIFE = rowOf({ index: computed<number>({ sqlite: "$5", postgres: "u.index" }), attention: ATTENTION })

export const acknowledgementSql = {
  attentionOf: sql`SELECT ${ATTENTION} FROM matches m WHERE m.pk ${anyOf("$1")}`,
  attentionOfIncident: sql`SELECT ${ATTENTION} FROM matches m ${indexedBy("matches_identity")}
    WHERE m.network = $1 AND m.primary_pos = $2 AND m.payload LIKE $3 ORDER BY m.secondary_pos, m.id`,
  attentionOfLives: {
    sqlite: `SELECT ${OF_LIFE.sqlite} FROM matches m INDEXED BY matches_identity
      WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4 ORDER BY life DESC`,
    postgres: `SELECT ${OF_LIFE.postgres}
      FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[], $5::bigint[]) u(network, p, s, id, index)
      CROSS JOIN LATERAL (SELECT * FROM matches
        WHERE network = u.network AND primary_pos = u.p AND secondary_pos = u.s AND id = u.id ORDER BY life DESC OFFSET 0) m`,
  },
  acknowledge: {
    sqlite: `UPDATE matches SET acknowledgement = $3
      WHERE pk IN (SELECT value FROM json_each($2)) AND acknowledgement IS NULL`,
    // Like every writer, it locks the network before any match. Otherwise it could deadlock with a rollback.
    postgres: `UPDATE matches SET acknowledgement = $3
      WHERE EXISTS (SELECT 1 FROM pipelines WHERE network = $1 FOR UPDATE)
      AND pk = ANY(ARRAY(SELECT jsonb_array_elements_text($2::jsonb)::bigint)) AND acknowledgement IS NULL`,
  },
}

export const attentionOf = (pks: ReadonlyArray<number>): Queries<ReadonlyArray<Attention>> =>
  ATTENTION.all(acknowledgementSql.attentionOf, pks)

export const needsAcknowledgement = ({ isUnacknowledged, isRetracted }: Attention): boolean =>
  isUnacknowledged && !isRetracted

export const acknowledgementOperations = ({ read }: Database): AcknowledgementOperations => ({
  attentionOf: (pks) => read("attentionOf", () => attentionOf(pks)),

  attentionOfIncident: (network, primary, key) =>
    read("attentionOfIncident", () =>
      ATTENTION.all(acknowledgementSql.attentionOfIncident, network, primary, `%"incident":"${key}"%`),
    ),

  attentionOfLives: (matches) =>
    read("attentionOfLives", function* () {
      const rows = yield* OF_LIFE.all(
        acknowledgementSql.attentionOfLives,
        matches.map(({ network }) => network),
        matches.map(({ cursor }) => cursor.primary),
        matches.map(({ cursor }) => cursor.secondary),
        matches.map(({ id }) => id),
        [...matches.keys()],
      )
      const byMatch = Map.groupBy(rows, ({ index }) => index)
      return matches.map((_, i) => (byMatch.get(i) ?? []).map(({ attention }) => attention))
    }),

  // It is one statement, which commits by itself, so `read` can run it.
  acknowledge: (network, pks, acknowledgement) =>
    read("acknowledge", () =>
      run(acknowledgementSql.acknowledge, network, JSON.stringify(pks), JSON.stringify(acknowledgement)),
    ),
})
