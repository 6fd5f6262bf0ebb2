import { Effect } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import {
  nextCursor,
  type InvalidationTuple,
  noStep,
  RetractProgress,
  type CanonicalTuple,
  type Step,
  toInvalidation,
} from "../../retracting.ts"
import { type EventTerms, goesToOutbox } from "../../events.ts"
import type { NewDelivery } from "../../minted-rows.ts"
import type { Invalidation, NewInvalidation, Retracted } from "../../storage.ts"
import type { Session } from "../connection.ts"
import { cutGates } from "./cut-gates.ts"
import { deliveryValues } from "./delivery-columns.ts"
import type { QueryFailed } from "../error.ts"
import { retractEvents } from "./events.ts"
import { letterSql } from "../../operations/dead-letters.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"
import { storable } from "../text.ts"

type DeliveryTuple = readonly [place: number, seq: number, sink: string, state: string]

export const readInvalidation = (session: Session, network: string): Effect.Effect<Invalidation | null, QueryFailed> =>
  Effect.map(session.all<InvalidationTuple>(sql.invalidation, [network]), ([tuple]) => toInvalidation(tuple))

export const invalidate = (
  { session, network }: Group,
  { from, cause, moveStart }: NewInvalidation,
): Effect.Effect<void, QueryFailed> =>
  Effect.map(session.run(sql.putInvalidation, [network.id, from.primary, from.secondary, storable(cause)]), () => {
    if (moveStart === true) network.lowerStart(from)
  })

/** Retracts matches: drops their undelivered rows and adds a retraction for each sink that may have received them. */
const end = Effect.fnUntraced(function* (
  group: Group,
  matches: ReadonlyArray<CanonicalTuple>,
  terms: EventTerms | undefined,
  now: number,
): Effect.fn.Return<number, QueryFailed> {
  if (matches.length === 0) return 0
  const { session, network } = group
  const shown = matches.filter(([, , , position]) => position !== null).length
  let position = shown === 0 ? 0 : network.takePositions(shown)
  const pks = matches.map(([pk]) => pk)
  yield* session.run(sql.endMatches, [pks, matches.map(([, , , shownAt]) => (shownAt === null ? null : position++))])
  // The deliveries of an emission are stored under the cursor of its newest member.
  const places = matches.map(([, primary, secondary, , keptPrimary, keptSecondary]) => ({
    primary: keptPrimary ?? primary,
    secondary: keptSecondary ?? secondary,
  }))
  const deliveries = yield* session.all<DeliveryTuple>(sql.deliveriesOf, [
    network.id,
    places.map(({ primary }) => primary),
    pks,
  ])
  const open = deliveries.filter(([, , , state]) => state === "pending" || state === "offered")
  if (open.length > 0) yield* session.run(sql.cancelOrDiscard, [now, open.map(([, seq]) => seq)])
  const dead = deliveries.filter(([, , , state]) => state === "dead")
  if (dead.length > 0) yield* session.run(sql.endLetters, [dead.map(([, seq]) => seq)])
  const attempted = deliveries.filter(([, , , state]) => state !== "pending" && state !== "cancelled")
  const seqs = yield* group.take("delivery", attempted.length)
  const isOutbox = (sink: string) => goesToOutbox(sink, terms)
  const rows = attempted.map(([place, , sink], i): NewDelivery => ({
    seq: seqs[i]!,
    sink,
    pk: pks[place - 1]!,
    cursor: places[place - 1]!,
    state: isOutbox(sink) ? "delivered" : "pending",
    slot: false,
    digest: null,
    dead: null,
  }))
  if (rows.length > 0) yield* session.run(sql.addDeliveries, [network.id, now, "retracted", ...deliveryValues(rows)])
  if (terms !== undefined) {
    const toOutbox = rows.flatMap(({ sink, pk }) => (isOutbox(sink) ? [pk] : []))
    yield* retractEvents(group, toOutbox, terms, now)
  }
  return shown
})

/** The canonical matches at or after a cursor. */
const findCanonical = ({ session, network }: Group, { primary, secondary }: Cursor, limit: number) =>
  session.all<CanonicalTuple>(sql.standing, [network.id, primary, secondary, limit])

/** Prepares the retraction steps. Each step resumes where the previous one stopped. */
export const makeRetract = () => {
  const progress = new RetractProgress()

  return {
    retract: Effect.fnUntraced(function* (
      group: Group,
      limit: number,
      terms: EventTerms | undefined,
      now: number,
    ): Effect.fn.Return<Step, QueryFailed> {
      const { session, network } = group
      const recorded = yield* readInvalidation(session, network.id)
      if (recorded === null || recorded.retracted) return noStep(network)
      const { from } = recorded
      const first = nextCursor(from)
      const start = progress.next(network, from)
      // An emission may span the invalidated cursor. Retract its earlier members first, while the later ones are still
      // canonical.
      const members = yield* session.all<CanonicalTuple>(sql.standingMembers, [
        network.id,
        first.primary,
        first.secondary,
        limit,
      ])
      const matches = members.length === limit ? [] : yield* findCanonical(group, start, limit - members.length)
      const shown = yield* end(group, [...members, ...matches], terms, now)
      const ended = members.length + matches.length
      const left = limit - ended
      const revived =
        left === 0
          ? 0
          : yield* session.run(letterSql.reviveDead.postgres, [network.id, first.primary, first.secondary, left])
      const cut = revived === left ? 0 : yield* cutGates(group, from, left - revived)
      const step = { matches: ended, feedPosition: network.feedPosition, shown }
      if (revived + cut === left) {
        const last = matches.at(-1)
        const next = last === undefined ? start : { primary: last[1], secondary: last[2] }
        return { retracted: { ...step, done: false }, reached: { epoch: network.epoch, from, next } }
      }
      // A late match may have been minted before the cursor that the steps have reached.
      const done = (yield* findCanonical(group, first, 1)).length === 0
      if (done) yield* session.run(sql.retracted, [network.id])
      return { retracted: { ...step, done }, reached: null }
    }),

    remember: (network: string, step: Step): Retracted => progress.remember(network, step),
  }
}
