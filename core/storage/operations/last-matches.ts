/* Reads how far the stored matches of a monitor reach. */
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
}

export const lastMatchSql = {
  // An event may have a field with that name too, so the key is looked for in its place after the network.
  lastMatches: sql`SELECT max(primary_pos), max(CASE WHEN revision <> $3
      AND payload NOT LIKE '%"network":"' || network || '","payment_id":%' THEN primary_pos END)
    FROM matches ${indexedBy("matches_monitor_position")} WHERE network = $1 AND monitor = $2 AND ended = 0`,
}

export const lastMatchOperations = ({ read }: Database): LastMatchOperations => ({
  lastMatches: (network, monitor, withPayments) =>
    read("lastMatches", function* () {
      const [row] = yield* all<[number | null, number | null]>(lastMatchSql.lastMatches, network, monitor, withPayments)
      return { any: row![0] ?? -1, withoutPayment: row![1] ?? -1 }
    }),
})
