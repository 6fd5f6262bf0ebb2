/* Which sinks have a stored match. */
import { Struct } from "effect"
import { levelsOf, type MonitorDefinition } from "../../model/resource.ts"
import { MatchIndex } from "../../model/match-index.ts"
import { type RouteDefinition, sinksOfRoutes, withRoutedSinks } from "../../model/routing.ts"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { DeliveryEntity } from "../entities/rows.ts"
import { isSetAsideSql } from "../letter-reason.ts"
import { all, type Queries } from "../queries.ts"
import { sql } from "../sql.ts"

const d = columnsOf(DeliveryEntity)
const RECIPIENT = rowOf({
  pk: d.matchPk,
  ...Struct.pick(d, ["seq", "sink", "state", "attempts"]),
  kind: d.kind.narrow<Recipient["kind"]>(),
  isUnattempted: computed("CAST((attempts = 0 OR state = 'unconfirmed') AND reason IS NOT NULL AS integer)").map(
    Boolean,
  ),
  isSetAside: computed(`CAST(${isSetAsideSql("reason")} AS integer)`).map(Boolean),
})

export const recipientSql = {
  deliveriesOf: {
    // Without the plus signs, SQLite compiles this again for each match.
    sqlite: `SELECT ${RECIPIENT.sqlite} FROM deliveries
      WHERE network = +$1 AND primary_pos = +$2 AND match_pk = +$3 ORDER BY seq`,
    postgres: `SELECT n.* FROM unnest($2::bigint[], $3::bigint[]) WITH ORDINALITY u(p, pk, place)
      CROSS JOIN LATERAL (SELECT ${RECIPIENT.postgres} FROM deliveries d
        WHERE d.network = $1 AND d.primary_pos = u.p AND d.match_pk = u.pk OFFSET 0) n
      ORDER BY u.place, n.seq`,
  },
  monitorDefinition: sql`SELECT definition FROM monitors WHERE id = $1`,
  routeDefinitions: sql`SELECT definition FROM routes WHERE id > '' ORDER BY id`,
}

export interface Recipient {
  readonly pk: number
  readonly seq: number
  readonly sink: string
  readonly state: string
  readonly attempts: number
  readonly kind: "match" | "retracted"
  /** Whether the delivery became a dead letter without an attempt, as when the predicate fails. */
  readonly isUnattempted: boolean
  /** Whether it is of a payment that is set aside, or was until it was discarded. It was never sent. */
  readonly isSetAside: boolean
}

/**
 * The deliveries of matches, oldest first, by the key of their match.
 * @param matches `keptAt` is the primary of the match, or of its emission's newest member
 */
export function* recipientsOf(
  network: string,
  matches: ReadonlyArray<{ readonly pk: number; readonly keptAt: number }>,
): Queries<(pk: number) => ReadonlyArray<Recipient>> {
  const rows = yield* RECIPIENT.all(
    recipientSql.deliveriesOf,
    network,
    matches.map(({ keptAt }) => keptAt),
    matches.map(({ pk }) => pk),
  )
  const byMatch = Map.groupBy(rows, ({ pk }) => pk)
  return (pk) => byMatch.get(pk) ?? []
}

/** Whether a sink may have got a delivery. One that is unconfirmed or set aside has attempts only after a restore. */
export const mayHaveArrived = ({ state, attempts, isSetAside }: Recipient): boolean =>
  state === "unconfirmed" || isSetAside ? attempts > 0 : !["pending", "cancelled", "silenced"].includes(state)

/** The state of an unfinished delivery that is dropped: `discarded` if it may have arrived, and otherwise `cancelled`. */
export const DROPPED_STATE = `CASE WHEN state = 'pending' OR (state = 'unconfirmed' AND attempts = 0) THEN 'cancelled' ELSE 'discarded' END`

/** Whether a sink has got a delivery, or will get it without anybody's help. */
export const isServed = (one: Recipient): boolean =>
  ["unconfirmed", "pending", "offered", "delivered"].includes(one.state) && !isDeadLetter(one)

/** Whether a sink will get a delivery without anybody's help, and has not yet. */
export const isOnItsWay = (one: Recipient): boolean => isServed(one) && one.state !== "delivered"

/** Whether a delivery is a dead letter, or becomes one when its block is confirmed. */
export const isDeadLetter = ({ state, isUnattempted }: Recipient): boolean =>
  state === "dead" || (state === "unconfirmed" && isUnattempted)

export const hasFailed = (one: Recipient): boolean => isDeadLetter(one) || one.state === "discarded"

/** For a match outside the feed: whether nobody has seen it, because its predicate failed. */
export const isUnseen = (recipients: ReadonlyArray<Recipient>): boolean =>
  recipients.length > 0 && recipients.every((one) => hasFailed(one) && one.isUnattempted && !one.isSetAside)

/** The sinks that a monitor's new matches go to, with those of routes. A disabled or deleted monitor has none. */
export function* liveSinksOf(network: string, monitor: string): Queries<ReadonlyArray<string>> {
  const [stored] = yield* all<[string]>(recipientSql.monitorDefinition, monitor)
  const definition: MonitorDefinition | undefined = stored && JSON.parse(stored[0])
  if (definition?.network !== network || !definition.enabled) return []
  const routes = (yield* all<[string]>(recipientSql.routeDefinitions)).map(([text]): RouteDefinition =>
    JSON.parse(text),
  )
  const index = new MatchIndex(routes, sinksOfRoutes)
  return [...new Set(levelsOf(definition).flatMap((level) => withRoutedSinks(index.of(level), level)))]
}
