/* Finds the actions of other processes that get a match. `core/actions/subscribers` has the rules. */
import { canonicalJson } from "../../model/canonical.ts"
import type { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import { type EventTerms, matchType, type NewEvent, type Recipient } from "../events.ts"
import { all, type Queries } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"

/**
 * The rows of `blockwatcher_known_actions` in which processes announce their subscriptions, by their column `action`. No
 * action has such a name. The column `type` begins with the process's holder.
 */
export const PROCESS_ROWS = {
  /** Says until when deliveries wait for the process. */
  lease: "process lease",
  stopped: "process stopped",
  /** Only 0.10.0 wrote this mark, for a stopped process whose actions it dropped. */
  replaced: "process replaced",
  /** Holds a numbered piece of the JSON of the process's actions. */
  declaration: "process declaration",
} as const

const isOfKind = (kinds: ReadonlyArray<string>) => `action IN (${kinds.map((kind) => `'${kind}'`).join(", ")})`

/** The condition for every row of an announcement. */
export const IS_PROCESS_ROW = isOfKind(Object.values(PROCESS_ROWS))

const ROWS = "SELECT action, type, known_until FROM blockwatcher_known_actions"
const SAME_EVENT = `o.network = m.network AND o.primary_pos = m.primary_pos AND o.secondary_pos = m.secondary_pos
  AND o.ended = m.ended`

export const announcementSql = {
  announcedProcesses: sql`${ROWS} WHERE ${isOfKind([PROCESS_ROWS.lease, PROCESS_ROWS.stopped, PROCESS_ROWS.replaced])}`,
  announcedDeclarations: sql`${ROWS} WHERE ${IS_PROCESS_ROW}`,
  monitorsOfSameEvent: {
    sqlite: `SELECT m.pk, o.monitor FROM matches m CROSS JOIN matches o INDEXED BY matches_identity ON ${SAME_EVENT}
      WHERE m.pk = $1`,
    postgres: `SELECT m.pk, o.monitor FROM unnest($1::bigint[]) u(pk)
      CROSS JOIN LATERAL (SELECT * FROM matches WHERE pk = u.pk OFFSET 0) m
      CROSS JOIN LATERAL (SELECT monitor FROM matches o WHERE ${SAME_EVENT} ORDER BY o.id OFFSET 0) o`,
  },
  subscribedMonitors: sql`SELECT m.definition, (SELECT n.definition FROM networks n WHERE n.id = m.network)
    FROM monitors m WHERE m.id ${anyOf("$1", "text")}`,
}

/**
 * Finds for each enabled one of these monitors those that select the same on its chain. Copies behind a gate or on another
 * network report the same events, but not in the same commit.
 */
function* readCopies(
  ids: ReadonlyArray<string>,
  mayShareChain: EventTerms["mayShareChain"],
): Queries<ReadonlyMap<string, ReadonlyArray<string>>> {
  const monitors = (yield* all<[string, string]>(announcementSql.subscribedMonitors, ids))
    .map(([monitor, network]) => ({
      ...(JSON.parse(monitor) as MonitorDefinition),
      on: JSON.parse(network) as NetworkDefinition,
    }))
    .filter(({ enabled }) => enabled)
  const groups = Map.groupBy(monitors, ({ selector, predicate }) => canonicalJson([selector, predicate ?? null]))
  const copies = new Map<string, ReadonlyArray<string>>()
  for (const group of groups.values()) {
    for (const { id, network, on } of group)
      copies.set(
        id,
        group.flatMap((other) => (other.network === network || mayShareChain?.(on, other.on) ? other.id : [])),
      )
  }
  return copies
}

/** The actions that get each of these matches although this process does not subscribe them, by the match's `pk`. */
export function* readOtherRecipients(
  matches: ReadonlyArray<Pick<NewEvent, "pk" | "monitor">>,
  { others, mayShareChain }: Partial<EventTerms>,
): Queries<ReadonlyMap<number, ReadonlyArray<Recipient>>> {
  if (others === undefined || matches.length === 0) return new Map()
  const routing = yield* others.refresh()
  const wanted = [...Map.groupBy(matches, ({ monitor }) => monitor)].flatMap(([monitor, own]) =>
    routing.recipientsOf(matchType(monitor)).length > 0 ? own : [],
  )
  if (wanted.length === 0) return new Map()
  const copies = yield* readCopies(routing.monitors(), mayShareChain)
  const pks = wanted.map(({ pk }) => pk)
  const sameEvent = Map.groupBy(yield* all<[number, string]>(announcementSql.monitorsOfSameEvent, pks), ([pk]) => pk)
  return new Map(
    wanted.map(({ pk, monitor }) => {
      const twins = [...(copies.get(monitor) ?? []), ...(sameEvent.get(pk) ?? []).map(([, twin]) => twin)]
      return [pk, routing.recipientsOf(matchType(monitor), twins.map(matchType))]
    }),
  )
}
