/*
 * A backfill also sends matches that are stored and that it does not find in the chain: an address may have left its
 * list, a node may have pruned the block, and only the live gate knows what it emitted.
 */
import { Array as Arrays, Effect, Predicate } from "effect"
import { newestOf } from "../../../../rules/gates/emission.ts"
import { compareCursors, type Cursor, formatCursor, isAfter, startOf } from "../../../../model/cursor.ts"
import { isEscalation, type Match } from "../../../../model/sink-event.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { exchangePaymentIds } from "../../../../flow/pipeline/stored-payment-ids.ts"
import type { Source } from "../../../../plugin/contract/source.ts"
import type { Backfill, BackfilledMatch, CanonicalMatch, MatchPlace } from "../../../../storage/storage.ts"
import type { Pieces } from "./pieces.ts"

type Stored = CanonicalMatch & Pick<Match, "event" | "alert">

/**
 * Whether a match is a reminder or an update, which a backfill does not send. It does send an escalation, without which
 * a theft would only warn.
 */
export const isLeftOut = (match: Pick<Match, "id" | "alert">): boolean =>
  match.alert?.reminder !== undefined && !isEscalation(match)

/** Reads the canonical matches of a backfill's monitor, one primary at a time. */
class StoredBlocks {
  readonly #job: Backfill
  readonly #to: Cursor
  readonly #rows: Array<CanonicalMatch> = []
  #place: MatchPlace | null

  constructor(job: Backfill, after: Cursor, to: Cursor) {
    this.#job = job
    this.#to = to
    this.#place = { cursor: { ...after, secondary: after.secondary + 1 }, id: "", life: 0 }
  }

  /** The matches of the next primary that has any. Empty if that is after `last`. */
  readonly next = Effect.fnUntraced(function* (this: StoredBlocks, last = Infinity) {
    const { network, storage } = yield* OwnedNetwork
    const rows = this.#rows
    while (this.#place !== null && this.#place.cursor.primary <= Math.min(last, rows[0]?.cursor.primary ?? last)) {
      const page = yield* storage.canonicalMatches(network, this.#job.monitor, this.#place, this.#to.primary)
      rows.push(...page.matches.filter(({ cursor }) => !isAfter(cursor, this.#to)))
      this.#place = page.next
      yield* Effect.yieldNow
    }
    const block = Arrays.takeWhile(rows, ({ cursor }) => cursor.primary <= Math.min(last, rows[0]!.cursor.primary))
    return rows
      .splice(0, block.length)
      .toSorted((a, b) => compareCursors(a.cursor, b.cursor) || a.pk - b.pk)
      .map((row): Stored => ({ ...(JSON.parse(row.payload) as Match), ...row }))
  })
}

/**
 * A stored match as a backfill sends it. It has no `alert`, because the backfill has not opened that and must not
 * resolve it.
 */
const asBackfilled = ({ id, cursor, time, payload, event }: Stored): BackfilledMatch => ({
  id,
  cursor,
  time,
  payload,
  event,
  isStored: true,
})

const transactionOf = ({ event: { transaction }, cursor }: Pick<Stored, "event" | "cursor">): unknown =>
  Predicate.hasProperty(transaction, "hash") ? transaction.hash : formatCursor(cursor)

/** How a monitor's events are recognised when they are read again. */
interface Recognition {
  readonly fingerprint: Source<unknown>["fingerprint"]
  readonly paymentIdPath: string | undefined
}

const blockHashOf = ({ event: { block } }: Pick<Stored, "event">): unknown =>
  Predicate.hasProperty(block, "hash") ? block.hash : undefined

/** The matches of one primary. */
interface Joined {
  readonly matches: ReadonlyArray<BackfilledMatch>
  /** Whether found matches were left out, because they may be corrections of stored ones. */
  readonly isCorrected: boolean
}

/**
 * Joins what was found in one primary with what is stored there. If a stored match is of another version of the primary, and
 * its event is no longer there, only the stored matches count. A backfill retracts nothing, so a sink would hold both versions.
 */
const join = (
  { revision }: Backfill,
  found: ReadonlyArray<BackfilledMatch>,
  stored: ReadonlyArray<Stored>,
  { fingerprint, paymentIdPath }: Recognition,
): Joined => {
  if (stored.length === 0) return { matches: found, isCorrected: false }
  const foundIds = new Set(found.map(({ id }) => id))
  const storedById = new Map(stored.map((one) => [one.id, one]))
  const others = new Set(stored.filter(({ id, alert }) => !foundIds.has(id) && alert === undefined))
  // A node that numbers logs differently gives the same event another id.
  const twins = Map.groupBy(others, ({ event }) => fingerprint?.(event))
  // So does a selector of another kind, as when `transaction` becomes `native_transfer`.
  const byTransaction = Map.groupBy(others, transactionOf)
  const pairs = new Map(
    found.map((match) => [
      match,
      storedById.get(match.id) ?? (fingerprint && twins.get(fingerprint(match.event))?.shift()),
    ]),
  )
  const payloads = exchangePaymentIds(paymentIdPath, found, (match) => pairs.get(match)?.payload)
  const paired = found.map((match): BackfilledMatch => {
    const twin = pairs.get(match)
    if (twin !== undefined && others.delete(twin)) return asBackfilled(twin)
    const lookalikes = (byTransaction.get(transactionOf(match)) ?? []).filter(
      (other) => other.revision !== revision && other.event["kind"] !== match.event["kind"],
    )
    return { ...match, payload: payloads.get(match) ?? match.payload, lookalikes }
  })
  // The monitor may have been edited because these were wrong.
  const rest = Array.from(others, (match): BackfilledMatch =>
    match.revision === revision ? asBackfilled(match) : { ...asBackfilled(match), obstacle: "earlierRevision" },
  )
  const hash = found[0] && blockHashOf(found[0])
  const isOfOtherVersion = (match: Stored) => hash !== undefined && (blockHashOf(match) ?? hash) !== hash
  const isNew = (match: BackfilledMatch) => match.isStored !== true && !storedById.has(match.id)
  const isCorrected = others.values().some(isOfOtherVersion) && paired.some(isNew)
  const kept = isCorrected ? paired.filter((match) => !isNew(match)) : paired
  return { matches: [...kept, ...rest].toSorted((a, b) => compareCursors(a.cursor, b.cursor)), isCorrected }
}

/** Takes the next match of a backfill, and the id that it shares with the other members of its emission. */
type Emit<E, R> = (match: BackfilledMatch, emission: string | null) => Effect.Effect<void, E, R>

const CORRECTED =
  "it has changed since its matches were made, and a backfill cannot retract those; they stay, and its new events are not delivered, so correct them at the receiver"

/**
 * For a monitor that judges each event alone: passes on the found matches and the stored ones, in order.
 *
 * @param skip reports a primary whose found matches are left out
 */
export const withStored = <E, R>(
  job: Backfill,
  to: Cursor,
  recognition: Recognition,
  emit: Emit<E, R>,
  skip: Pieces["skip"],
) => {
  const blocks = new StoredBlocks(job, startOf(job.next), to)
  /** The matches that were found in the current primary. */
  const found: Array<BackfilledMatch> = []

  const emitAll = Effect.fnUntraced(function* (read: ReadonlyArray<BackfilledMatch>, stored: ReadonlyArray<Stored>) {
    const { matches, isCorrected } = join(job, read, stored, recognition)
    if (isCorrected) {
      const { primary } = read[0]!.cursor
      skip({ from: primary, to: primary, reason: CORRECTED })
    }
    for (const match of matches) yield* emit(match, null)
  })

  /** Passes on all matches before a primary, because nothing more will be found there. */
  const reach = Effect.fnUntraced(function* (next: number) {
    const primary = found[0]?.cursor.primary
    if (primary !== undefined && primary >= next) return
    if (primary !== undefined) yield* emitAll(found.splice(0), yield* blocks.next(primary))
    for (let block; (block = yield* blocks.next(next - 1)).length > 0;) yield* emitAll([], block)
  })

  const add: Emit<Effect.Error<ReturnType<typeof reach>>, R | OwnedNetwork> = (match) =>
    Effect.map(reach(match.cursor.primary), () => void found.push(match))
  return { add, reach }
}

/**
 * Passes on what the network has emitted after the monitor's `effectiveFrom`. An alert must fire and resolve within the
 * range, because the network resolves it only at the sinks that it has told itself.
 */
export const emitLive = Effect.fnUntraced(function* <E, R>(job: Backfill, after: Cursor, to: Cursor, emit: Emit<E, R>) {
  const fired = new Set<string>()
  const resolved = new Set<string>()
  const forAlerts = new StoredBlocks(job, after, to)
  for (let block; (block = yield* forAlerts.next()).length > 0;) {
    for (const { id, alert, cursor } of block) {
      if (alert === undefined || isLeftOut({ id, alert }) || cursor.primary < job.from) continue
      ;(alert.status === "firing" ? fired : resolved).add(alert.id)
    }
  }

  const blocks = new StoredBlocks(job, after, to)
  /** Matches by the primary in which their emission ends. */
  const waiting = new Map<number, Array<Stored>>()
  for (let block; (block = yield* blocks.next()).length > 0;) {
    for (const match of block) {
      const { alert, keptAt, cursor } = match
      if (alert !== undefined && (isLeftOut(match) || !fired.has(alert.id) || cursor.primary < job.from)) continue
      waiting.getOrInsert(keptAt, []).push(match)
    }
    const { primary } = block[0]!.cursor
    const emissions = [...Map.groupBy(waiting.get(primary) ?? [], ({ emission, id }) => emission ?? id).values()]
    waiting.delete(primary)
    for (const match of emissions.toSorted((a, b) => compareCursors(newestOf(a), newestOf(b))).flat()) {
      const isOpen = match.alert !== undefined && !resolved.has(match.alert.id)
      yield* emit({ ...asBackfilled(match), ...(isOpen && { obstacle: "openAlert" }) }, match.emission)
    }
  }
})
