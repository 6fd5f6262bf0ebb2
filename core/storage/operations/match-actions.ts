/* What the program's actions did with a match. The built-in sink accepts every match at once, so its delivery does not tell. */
import { Struct } from "effect"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { ActionDeliveryEntity, EventEntity } from "../entities/events.ts"
import { OUTBOX_SINK, RUNTIME_STORE } from "../events.ts"
import { all, type Queries } from "../queries.ts"
import { sql } from "../sql.ts"

/** What became of a match, or of its retraction, at one action. */
export interface ActionOutcome {
  /** The delivery's id, as the service `Actions` takes it. */
  readonly id: string
  readonly action: string
  readonly kind: "match" | "retracted"
  readonly state: keyof typeof STATE_WORDS
  /** The number of failed runs. */
  readonly attempts: number
  /** Why it is failed or parked, such as `attempts_exhausted`. */
  readonly code: string | null
  /** A description of `code`, or why the last run of a waiting delivery failed. */
  readonly reason: string | null
  /** When it succeeded, failed or was cancelled, in ms since 1970. */
  readonly settledAt: number | null
}

const d = columnsOf(ActionDeliveryEntity, "d")

const OUTCOME = rowOf({
  index: computed<number>({ sqlite: "$3", postgres: "u.index" }),
  kind: columnsOf(EventEntity, "e").kind.narrow<ActionOutcome["kind"]>(),
  state: d.state.narrow<ActionOutcome["state"]>(),
  ...Struct.pick(d, ["pk", "action", "attempts", "code", "reason", "settledAt"]),
})

export const matchActionSql = {
  actionOutcomes: {
    sqlite: `SELECT ${OUTCOME.sqlite} FROM blockwatcher_events e INDEXED BY blockwatcher_events_match
      CROSS JOIN blockwatcher_action_deliveries d ON d.event_seq = e.seq WHERE e.match_id = $1 AND e.life = $2`,
    postgres: `SELECT ${OUTCOME.postgres} FROM unnest($1::text[], $2::bigint[], $3::bigint[]) u(id, life, index)
      CROSS JOIN LATERAL (SELECT seq, kind FROM blockwatcher_events WHERE match_id = u.id AND life = u.life OFFSET 0) e
      CROSS JOIN LATERAL (SELECT * FROM blockwatcher_action_deliveries WHERE event_seq = e.seq OFFSET 0) d`,
  },
  sinkDefinition: sql`SELECT definition FROM sinks WHERE id = $1`,
}

/**
 * Reads the outcomes of matches that went to the sink `actions`, oldest first, by the `index` of each match. A server
 * without actions may have an ordinary sink with that id, whose matches get no entry.
 */
export function* readActionOutcomes(
  matches: ReadonlyArray<{ readonly id: string; readonly life: number; readonly index: number }>,
): Queries<ReadonlyMap<number, ReadonlyArray<ActionOutcome>>> {
  if (matches.length === 0) return new Map()
  const [sink] = yield* all<[definition: string]>(matchActionSql.sinkDefinition, OUTBOX_SINK)
  const isBuiltIn = sink !== undefined && JSON.parse(sink[0]).module === OUTBOX_SINK
  const rows = yield* OUTCOME.all(
    matchActionSql.actionOutcomes,
    matches.map(({ id }) => id),
    matches.map(({ life }) => life),
    matches.map(({ index }) => index),
  )
  const outcomes = new Map<number, Array<ActionOutcome>>(isBuiltIn ? matches.map(({ index }) => [index, []]) : [])
  for (const { index, pk, ...outcome } of rows.toSorted((a, b) => a.pk - b.pk))
    outcomes.getOrInsert(index, []).push({ id: `${RUNTIME_STORE}:${pk}`, ...outcome })
  return outcomes
}

const STATE_WORDS = {
  waiting: "is waiting",
  running: "is running",
  succeeded: "has succeeded",
  failed: "has failed",
  parked: "is parked",
  cancelled: "was cancelled",
}

/** An outcome as part of a sentence, such as `action "credit" has failed`. */
export const outcomeText = ({ kind, action, state }: ActionOutcome): string =>
  `${kind === "retracted" ? "the retraction at " : ""}action "${action}" ${STATE_WORDS[state]}`

/** Whether a delivery goes on only after an operator's decision. */
export const needsOperator = ({ state }: ActionOutcome): boolean => state === "failed" || state === "parked"
