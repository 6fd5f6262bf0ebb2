/* Reads how far the stored matches of a monitor reach. */
import type { Cursor } from "../../model/cursor.ts"
import { all, type Database, type Read } from "../queries.ts"
import { indexedBy, sql } from "../sql.ts"

export interface LastMatchOperations {
  /**
   * The primary of a monitor's last canonical match, and that of its last one without the id of a payment. Each is -1 if
   * there is none.
   *
   * @param withPayments a match revision that declares payments. A match of it that has no such id pays nothing.
   * @internal
   */
  readonly lastMatches: (
    network: string,
    monitor: string,
    withPayments: string,
  ) => Read<{ readonly any: number; readonly withoutPayment: number }>
  /** @internal Counts the canonical payments in the feed after a cursor, for each revision of a monitor. */
  readonly paymentsAfter: (
    network: string,
    after: Cursor,
  ) => Read<ReadonlyArray<{ readonly monitor: string; readonly revision: string; readonly count: number }>>
}

/** The pattern of a payment's payload. An event may have a field with that name too, so the key is looked for after the network. */
export const withPayment = (network = "network") => `'%"network":"' || ${network} || '","payment_id":%'`

export const lastMatchSql = {
  lastMatches: sql`SELECT max(primary_pos), max(CASE WHEN revision <> $3
      AND payload NOT LIKE ${withPayment()} THEN primary_pos END)
    FROM matches ${indexedBy("matches_monitor_position")} WHERE network = $1 AND monitor = $2 AND ended = 0`,
  paymentsAfter: sql`SELECT monitor, revision, count(*) FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND (primary_pos, secondary_pos) > ($2, $3) AND ended = 0 AND position IS NOT NULL
    AND payload LIKE ${withPayment()}
    GROUP BY monitor, revision`,
}

export const lastMatchOperations = ({ read }: Database): LastMatchOperations => ({
  lastMatches: (network, monitor, withPayments) =>
    read("lastMatches", function* () {
      const [row] = yield* all<[number | null, number | null]>(lastMatchSql.lastMatches, network, monitor, withPayments)
      return { any: row![0] ?? -1, withoutPayment: row![1] ?? -1 }
    }),
  paymentsAfter: (network, { primary, secondary }) =>
    read("paymentsAfter", function* () {
      const rows = yield* all<[string, string, number]>(lastMatchSql.paymentsAfter, network, primary, secondary)
      return rows.map(([monitor, revision, count]) => ({ monitor, revision, count }))
    }),
})
