import { Effect } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import { distinct, type Emission, emissionOf } from "../../../gates/emission.ts"
import { latenessOf } from "../../lateness.ts"
import { countRows, rowsOf, type RowTerms } from "../../minted-rows.ts"
import { refuseOvertaken } from "../../operations/list-fence.ts"
import { keepRecords } from "../../operations/networks.ts"
import type { LateMintInput, Minted, MintInput, NewMatch } from "../../storage.ts"
import type { QueryFailed } from "../error.ts"
import { deliveryValues, insertsOf } from "./inserts.ts"
import { passGates } from "./gates.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"
import { storeStates } from "../../operations/alerts.ts"
import { completeBackfilled } from "../../operations/backfill-recipients.ts"
import { advanceBackfill } from "../../operations/backfill-step.ts"
import { type ActivityTerms, countActivity } from "../../operations/monitor-activity.ts"
import { unsilence } from "../../operations/silenced.ts"
import { runQueries } from "./runner.ts"

/** Whether any match is stored in the range of these. If so, each must be looked up. */
const anyStored = (
  { session, network }: Group,
  matches: ReadonlyArray<NewMatch>,
): Effect.Effect<boolean, QueryFailed> => {
  const first = matches[0]?.cursor
  const last = matches.at(-1)?.cursor
  if (first === undefined || last === undefined) return Effect.succeed(false)
  return Effect.map(
    session.all(sql.anyInRange, [network.id, first.primary, last.primary, first.secondary]),
    (found) => found.length > 0,
  )
}

/** The life that each match starts. Matches that are already canonical are left out. */
const lives = Effect.fnUntraced(function* (
  { session, network }: Group,
  matches: ReadonlyArray<NewMatch>,
  mayExist: boolean,
): Effect.fn.Return<ReadonlyMap<NewMatch, number>, QueryFailed> {
  if (!mayExist) return new Map(matches.map((match) => [match, network.firstLife(match.cursor)]))
  const newest = yield* session.all<readonly [place: number, life: number, ended: number]>(sql.newestLives, [
    network.id,
    matches.map(({ cursor }) => cursor.primary),
    matches.map(({ cursor }) => cursor.secondary),
    matches.map(({ id }) => id),
  ])
  const known = new Map(newest.map(([place, life, ended]) => [place - 1, { life, ended }]))
  return new Map(
    matches.flatMap((match, i): ReadonlyArray<readonly [NewMatch, number]> => {
      const last = known.get(i)
      if (last === undefined) return [[match, network.firstLife(match.cursor)]]
      return last.ended === 1 || match.isRepeat === true ? [[match, network.lifeAfter(last.life)]] : []
    }),
  )
})

/** The checkpoint does not wait for late matches, and they are never minted as offered. */
interface Terms extends RowTerms, ActivityTerms {
  /** Whether matches may be stored already, so that each must be looked up. */
  readonly mayExist: boolean
}

/** Selects the distinct matches that start a new life and pass their gate. */
const toMint = Effect.fnUntraced(function* (
  group: Group,
  matches: ReadonlyArray<NewMatch>,
  { late, mayExist }: Terms,
): Effect.fn.Return<ReadonlyArray<Emission>, QueryFailed> {
  const batch = distinct(matches)
  const opened = yield* lives(group, batch, mayExist)
  const units = yield* passGates(group, batch, (match) => opened.has(match))
  const inBatch = new Set(batch)
  const held = units.flat().filter((match) => !inBatch.has(match))
  const reopened = held.length === 0 ? new Map<NewMatch, number>() : yield* lives(group, held, true)
  return units.flatMap((unit) => {
    const members = unit.flatMap((match) => {
      const life = opened.get(match) ?? reopened.get(match)
      return life === undefined ? [] : [{ match, life }]
    })
    return members.length === 0 ? [] : [emissionOf(members, !late)]
  })
})

const insert = Effect.fnUntraced(function* (
  group: Group,
  emissions: ReadonlyArray<Emission>,
  terms: Terms,
  now: number,
): Effect.fn.Return<Minted, QueryFailed> {
  const { session, network } = group
  if (emissions.length === 0) {
    yield* runQueries(session, countActivity(network.id, terms, { matches: [], events: [] }, now))
    return { rows: [], silenced: [], feedPosition: network.feedPosition, shown: 0 }
  }
  const counts = countRows(emissions)
  const take = (name: "match" | "delivery" | "died") =>
    Effect.map(group.take(name, counts[name]), (taken) => {
      const numbers = taken.values()
      return () => numbers.next().value!
    })
  let position = counts.shown === 0 ? 0 : network.takePositions(counts.shown)
  const {
    matches: minted,
    deliveries,
    undelivered,
    silenced,
    events,
  } = rowsOf(network.id, emissions, terms, {
    match: yield* take("match"),
    delivery: yield* take("delivery"),
    died: yield* take("died"),
    shown: () => position++,
  })
  yield* session.run(sql.mint, [
    network.id,
    now,
    "match",
    latenessOf(terms),
    minted.map(({ pk }) => pk),
    minted.map(({ match }) => match.id),
    minted.map(({ life }) => life),
    minted.map(({ match }) => match.monitor),
    minted.map(({ match }) => match.revision),
    minted.map(({ match }) => match.cursor.primary),
    minted.map(({ match }) => match.cursor.secondary),
    minted.map(({ match }) => match.time),
    minted.map((one) => one.position),
    minted.map(({ emission }) => emission),
    minted.map(({ kept }) => kept?.primary ?? null),
    minted.map(({ kept }) => kept?.secondary ?? null),
    minted.map(({ match }) => match.payload),
    ...deliveryValues(deliveries),
  ])
  yield* insertsOf(group).addEvents(events, terms, now)
  const left = yield* runQueries(session, countActivity(network.id, terms, { matches: minted, events }, now))
  return { rows: undelivered, silenced, feedPosition: network.feedPosition, shown: counts.shown, ...left }
})

/** Mints a batch, with its anchors, its records and the monitors that take effect in it. */
export const mint = Effect.fnUntraced(function* (
  group: Group,
  input: MintInput,
  now: number,
): Effect.fn.Return<Minted, QueryFailed> {
  const { session, network } = group
  const refusal = yield* runQueries(session, refuseOvertaken(network, input))
  if (refusal !== null) return refusal
  // A statement may change a row only once, so the last anchor for a height wins.
  const anchors = [...new Map(input.anchors.map(({ primary, hash }) => [primary, hash]))]
  if (anchors.length > 0) {
    yield* session.run(sql.putAnchors, [
      network.id,
      anchors.map(([primary]) => primary),
      anchors.map(([, hash]) => hash),
    ])
  }
  if (input.effective.length > 0) {
    yield* session.run(sql.effective, [
      network.id,
      input.effective.map(({ monitor }) => monitor),
      input.effective.map(({ matchRevision }) => matchRevision),
      input.effective.map(({ from }) => from.primary),
      input.effective.map(({ from }) => from.secondary),
    ])
  }
  yield* runQueries(session, keepRecords(network.id, input))
  const mayExist = yield* anyStored(group, input.matches)
  const matches = yield* runQueries(session, storeStates(network.id, input))
  const terms = { ...input, late: false, mayExist }
  const minted = yield* insert(group, yield* toMint(group, matches, terms), terms, now)
  network.advanceMinted(input.upTo)
  if (input.checkpoint !== null) network.advanceCheckpoint(input.checkpoint, now)
  return minted
})

/** Mints the late matches whose hash equals the stored anchor. */
export const mintLate = Effect.fnUntraced(function* (
  group: Group,
  input: LateMintInput,
  now: number,
): Effect.fn.Return<Minted, QueryFailed> {
  const { session, network } = group
  if (input.anchors.length > 0) {
    yield* session.run(sql.addAnchors, [
      network.id,
      input.anchors.map(({ primary }) => primary),
      input.anchors.map(({ hash }) => hash),
    ])
  }
  const { matches, records = [] } = input
  const primaries = [...new Set([...matches, ...records].map(({ cursor }) => cursor.primary))]
  const recorded = new Map(
    yield* session.all<readonly [primary: number, hash: string]>(sql.anchorsAt, [network.id, primaries]),
  )
  const isProven = ({ cursor, hash }: { readonly cursor: Cursor; readonly hash: string }) =>
    recorded.get(cursor.primary) === hash
  yield* runQueries(session, keepRecords(network.id, { records: records.filter(isProven) }))
  const terms = { ...input, late: true, offer: new Map(), durable: new Set<string>(), mayExist: true }
  const alerts = input.alerts === undefined ? [] : yield* runQueries(session, storeStates(network.id, input.alerts))
  const { others, unsilenced } = yield* runQueries(session, unsilence(network, alerts))
  const proven = matches.filter(isProven)
  const completed = yield* runQueries(session, completeBackfilled(network.id, proven))
  const emissions = yield* toMint(group, [...proven, ...others], terms)
  const backfilled =
    input.backfill === undefined ? [] : yield* runQueries(session, advanceBackfill(network, input.backfill))
  const minted = yield* insert(group, [...unsilenced, ...completed, ...emissions, ...(backfilled ?? [])], terms, now)
  return backfilled === null ? { ...minted, isRefused: true } : minted
})
