/* Dead letters of all networks, by sink and summary. Triggers maintain their counts, so no query here counts rows. */
import { columnsOf, computed, rowOf, type RowOf } from "../columns.ts"
import { kindsOf, type LetterFilter } from "../dead-letter.ts"
import { DeadLetterGroupEntity } from "../entities/activity.ts"
import { summaryOf } from "../migrations/0016-letter-groups.ts"
import type { Database, Read } from "../queries.ts"
import { amongJson, FENCE, indexedBy, JOIN, type Sql, sql, unindexed } from "../sql.ts"

/** The dead letters of one sink whose reasons start alike. Times are in ms since 1970. */
export interface LetterGroup {
  readonly sink: string
  readonly summary: string
  readonly count: number
  /** How many of the group's dead letters are of matches that still hold. Only those can be replayed. */
  readonly canonical: number
  /** How many of the group's dead letters are retractions. */
  readonly retractions: number
  readonly networks: ReadonlyArray<string>
  readonly oldestAt: number
  readonly newestAt: number
  /** The whole reason of the newest dead letter. */
  readonly reason: string
  /** Set if the oldest of its matches and retractions are payments that are replayed automatically. */
  readonly autoReplay?: true
}

export interface LetterGroupOperations {
  /** The networks with dead letters that pass a filter, ordered by id. */
  readonly letterNetworks: (
    filter: Partial<LetterFilter>,
  ) => Read<ReadonlyArray<{ readonly network: string; readonly letters: number }>>
  /** The `limit` largest groups, the largest first. */
  readonly letterGroups: (filter: Partial<LetterFilter>, limit: number) => Read<ReadonlyArray<LetterGroup>>
}

/** The summary of the delivery `d`. */
export const SUMMARY: Sql = { sqlite: summaryOf("sqlite", "d.reason"), postgres: summaryOf("postgres", "d.reason") }

const optional = (column: string, parameter: string) =>
  `(CAST(${parameter} AS text) IS NULL OR ${column} = ${parameter})`

const IS_SELECTED = sql`g.monitor = $1 AND ${optional("g.network", "$2")} AND ${unindexed("g.kind")} ${amongJson("$3")}`

const SELECTED = sql`FROM dead_letter_groups g WHERE ${IS_SELECTED} AND ${optional("g.sink", "$4")} AND ${optional("g.summary", "$5")}`

const g = columnsOf(DeadLetterGroupEntity, "g")
const NETWORK = rowOf({ network: g.network, letters: computed<number>("CAST(sum(g.letters) AS bigint)") })

/** The dead letters of a group that have one network and kind. */
const partOf = (ofMonitor: boolean) => {
  const end = (column: string, order: "ASC" | "DESC") => sql`(SELECT ${column}
    FROM deliveries d ${indexedBy(`deliveries_letters_group${ofMonitor ? "_monitor" : ""}`)}
    WHERE ${SUMMARY} = g.summary AND d.network = g.network AND d.sink = g.sink ${ofMonitor ? "AND d.dead_monitor = g.monitor" : ""}
    AND d.dead_kind = g.kind AND d.died > 0 ORDER BY d.died ${order} LIMIT 1)`
  return rowOf({
    ...g,
    oldestAt: computed<number>(end("d.settled_at", "ASC")),
    newestAt: computed<number>(end("d.settled_at", "DESC")),
    reason: computed<string | null>(end("d.reason", "DESC")),
    autoReplay: computed<number | null>(end("d.auto_replay", "ASC")),
  })
}

const PART = partOf(false)
const PART_OF_MONITOR = partOf(true)

const groups = (part: Sql): Sql => sql`SELECT ${part}
    FROM (SELECT g.sink, g.summary ${SELECTED} GROUP BY g.sink, g.summary
      ORDER BY sum(g.letters) DESC, g.sink, g.summary LIMIT $6 ${FENCE}) largest
    ${JOIN} dead_letter_groups g ON g.sink = largest.sink AND g.summary = largest.summary WHERE ${IS_SELECTED}
    ORDER BY g.sink, g.summary, g.network`

export const letterGroupSql = {
  letterNetworks: sql`SELECT ${NETWORK} ${SELECTED} GROUP BY g.network ORDER BY g.network`,
  letterGroups: groups(PART),
  letterGroupsOf: groups(PART_OF_MONITOR),
}

const toGroup = (parts: ReadonlyArray<RowOf<typeof PART>>): LetterGroup => {
  const sumOf = (wanted?: string) =>
    parts.reduce((sum, { kind, letters }) => sum + ((wanted ?? kind) === kind ? letters : 0), 0)
  const { sink, summary, newestAt, reason } = parts.reduce((a, b) => (b.newestAt > a.newestAt ? b : a))
  const sendable = parts.filter(({ kind, letters }) => kind !== "ended" && letters > 0)
  return {
    sink,
    summary,
    count: sumOf(),
    canonical: sumOf("match"),
    retractions: sumOf("retracted"),
    networks: [...new Set(parts.map(({ network }) => network))],
    oldestAt: Math.min(...parts.map((part) => part.oldestAt)),
    newestAt,
    reason: reason ?? "",
    ...(sendable.length > 0 && sendable.every(({ autoReplay }) => autoReplay === 1) && { autoReplay: true }),
  }
}

const valuesOf = (filter: Partial<LetterFilter>) => {
  const { monitor = "", network = null, sink = null, summary = null } = filter
  return [monitor, network, JSON.stringify(kindsOf(filter)), sink, summary]
}

export const letterNetworks = (filter: Partial<LetterFilter>) =>
  NETWORK.all(letterGroupSql.letterNetworks, ...valuesOf(filter))

export const letterGroupOperations = ({ read }: Database): LetterGroupOperations => ({
  letterNetworks: (filter) => read("letterNetworks", () => letterNetworks(filter)),

  letterGroups: (filter, limit) =>
    read("letterGroups", function* () {
      const parts =
        filter.monitor === undefined
          ? yield* PART.all(letterGroupSql.letterGroups, ...valuesOf(filter), limit)
          : yield* PART_OF_MONITOR.all(letterGroupSql.letterGroupsOf, ...valuesOf(filter), limit)
      const byGroup = Map.groupBy(parts, ({ sink, summary }) => `${sink} ${summary}`)
      return Array.from(byGroup.values(), toGroup).toSorted((a, b) => b.count - a.count)
    }),
})
