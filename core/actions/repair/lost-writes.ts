/*
 * Finds the succeeded deliveries of an action whose writes the program's database lacks, as after its restore.
 *
 * Deliveries are compared in the order in which they became due, which a retry renews. How far they agree is noted in the
 * program's database. So a comparison reads only what is new, and a restore takes the note back with the writes.
 */
import { Clock, Effect } from "effect"
import { paymentIdOf } from "../../model/sink-event.ts"
import { deliveryKey, type DeliveryName } from "../model/keys.ts"
import { currentStepOf, unwrap } from "../runner/correction.ts"
import { rowsToRead, type Step } from "../runner/standing.ts"
import { type AppliedRow, paymentKey, type PaymentRecord, readApplied } from "../store/applied.ts"
import type { Claimed } from "../store/claim.ts"
import { SUCCESS_MARKS } from "../store/deliveries.ts"
import { type Due, dueOf } from "../store/due.ts"
import type { DuePosition } from "../store/known-actions.ts"
import { readHandled } from "../store/records.ts"
import { IN_LIST, numberOf, type Session } from "../store/session.ts"
import type { RepairParts } from "./parts.ts"
import { readReversals } from "../store/reversals.ts"

const PAGE = 500

/** How far hosts' clocks may differ, which is a minute, with some margin. */
export const CLOCK_MARGIN_MS = 65_000

/** A succeeded delivery, and what it would do if it ran again. */
export interface LostWrite {
  readonly delivery: Due
  readonly step: Exclude<Step, { kind: "skip" }>
}

const readPositions = async (session: Session, after: DuePosition) => {
  const rows = await session.all<DuePosition & DeliveryName & { readonly mark: unknown }>(
    `select pk, due, action, reader as mark, (select e.id from blockwatcher_events e where e.seq = d.event_seq) as event
      from blockwatcher_action_deliveries d
      where state = 'succeeded' and (due, pk) > (?, ?) order by due, pk limit ${PAGE}`,
    [after.due, after.pk],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk), due: Number(row.due), mark: numberOf(row.mark) }))
}

/** Reads those of these deliveries that are their action's last word on a match. */
const readLatest = async (session: Session, pks: ReadonlyArray<number>) => {
  const rows = await session.all<Record<string, unknown>>(
    `select d.pk, d.action, d.attempts, d.due, d.awaited_key, d.reader, e.id, e.type, e.version, e.encoding, e.tenant,
        e.traceparent, e.depth, e.match_id, e.life, e.kind, e.network, e.emission, e.created_at, e.created_at as occurred_at,
        coalesce(e.payload, (select m.payload from matches m where m.pk = e.match_pk)) as payload
      from blockwatcher_action_deliveries d cross join blockwatcher_events e
      where d.pk ${IN_LIST[session.database]} and e.seq = d.event_seq and d.match_id is not null
        and (select 1 from blockwatcher_events l where l.match_id = e.match_id and l.seq > e.seq and (select 1
          from blockwatcher_action_deliveries n where n.event_seq = l.seq and n.action = d.action) = 1 limit 1) is null
      order by d.due, d.pk`,
    [pks],
  )
  return rows
    .map((row) => ({ delivery: dueOf(row), mark: numberOf(row["reader"]) }))
    .filter(({ delivery, mark }) => delivery.payload !== null && (mark === null || mark === SUCCESS_MARKS.standing))
}

/** Whether the rows of a delivery's match and payment are other than it has left them. */
const hasOtherRows = Effect.fnUntraced(function* (
  { kind, matchId, life, payload }: Claimed,
  rows: ReadonlyMap<string, ReadonlyArray<AppliedRow>>,
  { matches }: RepairParts,
) {
  const isApplied = rows.has(matchId!)
  const payment = paymentIdOf(payload!)
  const record = payment === undefined ? undefined : rows.get(paymentKey(payment))?.[0]
  if (record === undefined) return isApplied !== (kind === "match")
  const { standing } = JSON.parse(record.payload!) as PaymentRecord
  const own = standing[matchId!]
  if (kind === "match") return own === undefined || own.life < life!
  if (own !== undefined) return true
  // A retraction also ends the matches that the runtime has forgotten.
  const states = yield* Effect.forEach(Object.keys(standing), (id) => matches.state(id))
  return states.every((state) => state === null)
})

/** Makes the function that compares the page of deliveries after a position. Its `next` is undefined at the end. */
export const makeComparison = Effect.fnUntraced(function* (action: string, parts: RepairParts) {
  const { runtime, written, registry, retentionMs } = parts
  const names = registry.namesOf(action)
  const firstApplied = yield* Effect.cached(
    written.read("read applied matches", async (session) => {
      const [row] = await session.all<{ readonly pk: unknown }>(
        `select min(delivery_pk) as pk from blockwatcher_applied_matches where action ${IN_LIST[session.database]}`,
        [names],
      )
      return numberOf(row!.pk) ?? Infinity
    }),
  )

  /**
   * Whether a delivery without a mark was run by `whileStanding` under 0.9.0, and not by an `Action.make` of that name. The
   * action must have applied an earlier match, and the sweep must not explain why the handled record is gone.
   */
  const wasStanding = Effect.fnUntraced(function* ({ pk, due }: Due) {
    return due > (yield* Clock.currentTimeMillis) - retentionMs / 2 && pk > (yield* firstApplied)
  })

  const lostAmong = Effect.fnUntraced(function* (pks: ReadonlyArray<number>) {
    if (pks.length === 0) return []
    const latest = yield* runtime.read("read succeeded deliveries", (session) => readLatest(session, pks))
    const unproven = latest.map((one) => ({ ...one, ...unwrap(one.delivery) }))
    const ids = unproven.flatMap(({ original }) => rowsToRead(original, paymentIdOf(original.payload!), registry))
    const found = yield* written.read("read applied matches", (session) => readApplied(session, ids))
    const rows = Map.groupBy(found, ({ key }) => key)
    const lost: Array<LostWrite> = []
    for (const { delivery, mark, original, orphan } of unproven) {
      if (orphan === undefined && !(yield* hasOtherRows(original, rows, parts))) continue
      if (mark !== SUCCESS_MARKS.standing && !(yield* wasStanding(delivery))) continue
      // This also rules out what a later event has changed between the reads.
      const step = yield* currentStepOf(delivery, parts)
      if (step.kind !== "skip") lost.push({ delivery, step })
    }
    if (lost.length === 0) return lost
    // After a restore of the runtime's database, a credit that was reversed by hand looks like a lost one.
    const reversed = yield* readReversals(names, parts)
    return lost.filter(({ delivery }) => delivery.kind !== "match" || !reversed.has(delivery.matchId!))
  })

  return Effect.fnUntraced(function* (after: DuePosition): Effect.fn.Return<ComparedPage, Error> {
    const page = yield* runtime.read("read succeeded deliveries", (session) => readPositions(session, after))
    const own = page.filter((one) => names.includes(one.action))
    const keys = own.map((one) => deliveryKey(runtime.name, one))
    // A run's handled record commits with its writes. A step that only records has none, and old ones are swept.
    const handled =
      own.length === 0
        ? new Set()
        : yield* written.read("read delivery records", (session) => readHandled(session, keys))
    const unhandled = own.filter((_, i) => !handled.has(keys[i]!))
    const sweptBefore = (yield* Clock.currentTimeMillis) - retentionMs / 2 + CLOCK_MARGIN_MS
    const { standing } = registry.actions.get(action)!
    return {
      lost: standing ? yield* lostAmong(unhandled.map(({ pk }) => pk)) : [],
      hasPlainLoss: !standing && unhandled.some(({ mark, due }) => mark === SUCCESS_MARKS.plain && due > sweptBefore),
      dues: page.map(({ due }) => due),
      next: page[PAGE - 1],
    }
  })
})

export interface ComparedPage {
  readonly lost: ReadonlyArray<LostWrite>
  /** Whether the action is an `Action.make` that has lost a run. Nothing tells whether that may be repeated. */
  readonly hasPlainLoss: boolean
  /** When each of its deliveries became due, in ms. */
  readonly dues: ReadonlyArray<number>
  readonly next: DuePosition | undefined
}
