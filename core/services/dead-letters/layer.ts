import { Effect, Fiber, Layer, Struct } from "effect"
import { counted } from "../../base/format.ts"
import { byDefinition } from "../../flow/delivery/attempt-policy.ts"
import { type DeadLetterRow, type LetterFilter, noReplay } from "../../storage/dead-letter.ts"
import { actionOf } from "../../storage/events.ts"
import { FEED_LEDGER } from "../../model/set-aside.ts"
import type { Ownership } from "../../runtime/network/lifecycle.ts"
import { sendNamedPayments, sendPayment } from "./set-aside.ts"
import { isUnjudged, setAsideIn } from "../../storage/letter-reason.ts"
import { Storage } from "../../storage/storage.ts"
import {
  deadLetterCursor,
  deadLetterId,
  parseDeadLetterCursor,
  parseDeadLetterId,
} from "../../storage/dead-letter-id.ts"
import { acrossNetworks, type NetworkLetters } from "./across-networks.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Conflict, InvalidPosition, NotFound, NotReplayable } from "../../definitions/error.ts"
import { clampPage, MAX_PAGE_SIZE } from "../../history/feed/page-size.ts"
import { awaitSlice } from "../../history/feed/time-slices.ts"
import { letterSize, mergedLetters } from "../../history/replays/letter-pages.ts"
import { replayAll } from "../../history/replays/replay-all.ts"
import { sinkRefusal } from "../../history/replays/replays.ts"
import { neededRetractions, nextNeededRetractions, warnOfDiscarded } from "../../history/replays/risks.ts"
import { filterOf, groupId, type LetterSelection } from "../../history/replays/selection.ts"
import { deadRetractionWarning } from "../../history/replays/warning-texts.ts"
import { type Change, type DeadLetter, DeadLetters, type DeadLettersRequest } from "../dead-letters.ts"

/** Rows per transaction, which keeps each to a few ms. */
const STEP = 256

const NO_MATCH = "the event does not match its monitor, so its dead letters were removed, and nothing was sent"

const badCursor = new InvalidPosition({
  reason: "this is not a dead-letter cursor: pass the cursor of an item, or null to begin with the oldest",
})

const placeOf = (after: string | null) => {
  const died = after === null ? 0 : parseDeadLetterCursor(after)
  return died === null ? Effect.fail(badCursor) : Effect.succeed(died)
}

const make = Effect.gen(function* () {
  const storage = yield* Storage
  const { catalog, sinks, supervisor, claimed, endReplays } = yield* Engine
  const scope = yield* Effect.scope

  const ownershipOf = Effect.fnUntraced(function* (network: string) {
    yield* existing(network)
    return yield* (yield* claimed(network)).ownership
  })

  const existing = (network: string): Effect.Effect<void, NotFound> =>
    catalog.networks.has(network)
      ? Effect.void
      : Effect.fail(new NotFound({ resource: `network "${network}"`, known: [...catalog.networks.keys()].toSorted() }))

  const withStorage = Effect.provideService(Storage, storage)

  const checked = (selection: LetterSelection) =>
    Effect.suspend(() =>
      withStorage(
        filterOf(
          selection,
          catalog,
          sinks.all().map(({ definition }) => definition.id),
        ),
      ),
    )

  const networks = (selection: LetterSelection) => Effect.flatMap(checked(selection), storage.letterNetworks)

  /** The feed and single actions have dead letters only of payments that are set aside, and are always there. */
  const refusalOf = (sink: string): string | null =>
    sink === FEED_LEDGER || actionOf(sink) !== null ? null : sinkRefusal(sink, sinks.handle(sink))

  const requireAvailable = (sink: string): Effect.Effect<void, Conflict> => {
    const reason = refusalOf(sink)
    return reason === null ? Effect.void : Effect.fail(new Conflict({ reason }))
  }

  /** Whether this process is replaying a dead letter. Unlike a command, a read neither waits for a network nor restarts it. */
  const isUnderWay = (network: string) =>
    supervisor(network).pipe(
      Effect.flatMap(({ ownership }) => ownership),
      Effect.map(({ replays }) => replays.isUnderWay),
      Effect.orElseSucceed(() => () => false),
    )

  const viewsOf = (network: string) =>
    Effect.map(isUnderWay(network), (underway) => (letter: DeadLetterRow): DeadLetter => {
      const row = Struct.omit(letter, ["cause", "autoReplay"])
      const whyNot = noReplay(row) ?? (refusalOf(row.sink) !== null || underway(row.seq) ? "CONFLICT" : null)
      const setAside = setAsideIn(row.reason)
      return { ...row, id: deadLetterId(row), replayable: whyNot === null, whyNot, ...(setAside && { setAside }) }
    })

  const readPage = Effect.fnUntraced(function* (filters: ReadonlyArray<LetterFilter>, after: number, limit: number) {
    const next = mergedLetters(filters, after)
    const rows: Array<DeadLetterRow> = []
    let payload = 0
    for (let row = yield* next; row !== undefined; row = yield* next) {
      if (rows.length >= limit || payload >= MAX_PAGE_SIZE) return { rows, hasNextPage: true }
      rows.push(row)
      payload += letterSize(row)
    }
    return { rows, hasNextPage: false }
  }, withStorage)

  /** Discards dead letters, and warns of those among `retractions`. */
  const discardHeld = Effect.fnUntraced(function* (
    { owner, decide }: Ownership,
    seqs: ReadonlyArray<number>,
    retractions: ReadonlyArray<DeadLetterRow>,
  ) {
    const payments = yield* storage.setAsideAmong(seqs)
    for (const seq of payments) yield* decide(seq, "discarded")
    const discarded = payments.length + (yield* storage.discard(owner, seqs))
    if (discarded > 0) yield* warnOfDiscarded(retractions.filter(({ seq }) => seqs.includes(seq)))
    return discarded
  })

  const ofNetwork: NetworkLetters = {
    replayAll: Effect.fn("DeadLetters.replayAll")(function* (selection, first, after, options) {
      const { sendUnjudged = false, recipient, paymentId } = options
      const { replays, judge, decide } = yield* ownershipOf(selection.network)
      const place = yield* placeOf(after)
      const filter = { ...(yield* checked(selection)), network: selection.network }
      if (recipient !== undefined || paymentId !== undefined)
        return yield* withStorage(sendNamedPayments(catalog, decide, filter, { recipient, paymentId }, first))
      if (filter.sink !== undefined) yield* requireAvailable(filter.sink)
      const what = { filter, after: place, first, refusalOf, judge, sendUnjudged }
      // Forked, so that the replay continues if the caller goes away.
      const { end, ...counts } = yield* Fiber.join(yield* Effect.forkIn(withStorage(replayAll(replays, what)), scope))
      return { ...counts, endCursor: end === null ? null : deadLetterCursor(end) }
    }),

    discardAll: Effect.fn("DeadLetters.discardAll")(function* (selection, { first = Infinity, until }) {
      const ownership = yield* ownershipOf(selection.network)
      const filter = { ...(yield* checked(selection)), network: selection.network }
      // Limit it to the current count: the operator has not seen dead letters that arrive meanwhile.
      let left = Math.min(first, yield* storage.deadLetterCount(filter))
      let discarded = 0
      for (let after = 0; left > 0;) {
        yield* awaitSlice
        const keys = yield* storage.deadLetterKeys(filter, { after, limit: Math.min(left, STEP) })
        if (keys.length === 0) break
        const retractions = yield* nextNeededRetractions(storage, filter, { after, limit: STEP })
        after = keys.at(-1)![1]
        const seqs = keys.flatMap(([seq, , createdAt]) => (createdAt > (until?.getTime() ?? Infinity) ? [] : [seq]))
        left = seqs.length === 0 ? 0 : left - seqs.length
        discarded += yield* ownership.replays.holding(seqs, (held) =>
          held.length === 0 ? Effect.succeed(0) : discardHeld(ownership, held, retractions),
        )
      }
      yield* Effect.logInfo(`${counted(discarded, "dead letter was", "dead letters were")} discarded on request`).pipe(
        Effect.annotateLogs({ ...filter }),
      )
      return discarded
    }),
  }

  return DeadLetters.of({
    ...acrossNetworks(networks, ofNetwork),

    networks,

    list: Effect.fn("DeadLetters.list")(function* ({ first, after, ...selection }: DeadLettersRequest) {
      const place = yield* placeOf(after)
      const filter = yield* checked(selection)
      const counts =
        filter.network === undefined
          ? yield* storage.letterNetworks(filter)
          : [
              {
                network: filter.network,
                letters: yield* storage.deadLetterCount({ ...filter, network: filter.network }),
              },
            ]
      const filters = counts.map(({ network }) => ({ ...filter, network }))
      const { rows, hasNextPage } = yield* readPage(filters, place, clampPage(first))
      const views = new Map<string, (row: DeadLetterRow) => DeadLetter>()
      for (const network of new Set(rows.map((row) => row.network))) views.set(network, yield* viewsOf(network))
      const needed = new Set(yield* neededRetractions(storage, rows))
      const items = rows.map((row) => ({
        cursor: deadLetterCursor(row.died),
        node: { ...views.get(row.network)!(row), ...(needed.has(row) && { warning: deadRetractionWarning(row) }) },
      }))
      const totalCount = counts.reduce((sum, { letters }) => sum + letters, 0)
      return { items, hasNextPage, endCursor: items.at(-1)?.cursor ?? null, totalCount }
    }),

    groups: Effect.fn("DeadLetters.groups")(function* (selection = {}, first) {
      const groups = yield* storage.letterGroups(yield* checked(selection), clampPage(first))
      return groups.map((group) => ({ ...group, id: groupId(group) }))
    }),

    replay: Effect.fn("DeadLetters.replay")(function* (id, { sendUnjudged = false } = {}) {
      const { network, seq } = yield* keyOf(id)
      const { replays, judge, decide } = yield* ownershipOf(network)
      const letter = yield* storage.deadLetter(network, seq)
      if (letter === null) return yield* missing(id)
      const code = noReplay(letter)
      if (code !== null) return yield* new NotReplayable({ id, code })
      if (replays.isUnderWay(seq)) return yield* underWay(id)
      yield* requireAvailable(letter.sink)
      if (setAsideIn(letter.reason) !== undefined)
        return (yield* sendPayment(decide, seq)) ? { delivered: true, deadLetter: null } : yield* missing(id)
      const failedAgain = Effect.gen(function* () {
        const kept = yield* storage.deadLetter(network, seq)
        return { delivered: false, deadLetter: kept === null ? null : (yield* viewsOf(network))(kept) }
      })
      if (isUnjudged(letter) && !sendUnjudged) {
        // Forked, so that the replay continues if the caller goes away.
        const judgements = yield* Fiber.join(yield* Effect.forkIn(judge([letter]), scope))
        const judgement = judgements.get(letter.matchId)!
        if (judgement === "matched") return { delivered: true, deadLetter: null }
        if (judgement === "unmatched") return { delivered: false, deadLetter: null, warning: NO_MATCH }
        if (judgement === "failed") return yield* failedAgain
        return yield* new Conflict({ reason: judgement.left })
      }
      const replayed = yield* replays.send(letter, byDefinition)
      switch (replayed._tag) {
        case "Delivered":
          return { delivered: true, deadLetter: null }
        case "Dead":
          return yield* failedAgain
        case "Left":
          return yield* new Conflict({ reason: replayed.reason })
        case "Refused":
          return yield* replayed.why === "NOT_FOUND" ? missing(id) : new NotReplayable({ id, code: replayed.why })
      }
    }),

    endReplays,

    discard: Effect.fn("DeadLetters.discard")(function* (id) {
      const { network, seq } = yield* keyOf(id)
      const ownership = yield* ownershipOf(network)
      const letter = yield* storage.deadLetter(network, seq)
      const retractions = yield* neededRetractions(storage, letter === null ? [] : [letter])
      const discarded = yield* ownership.replays.holding([seq], (held): Change<number> =>
        held.length === 0 ? Effect.fail(underWay(id)) : discardHeld(ownership, held, retractions),
      )
      if (discarded === 0) return yield* missing(id)
      yield* Effect.logInfo("a dead letter was discarded on request").pipe(Effect.annotateLogs({ network }))
    }),

    offerRetractions: Effect.fn("DeadLetters.offerRetractions")(function* (network, sink) {
      const { owner, requeue } = yield* ownershipOf(network)
      const handle = sinks.handle(sink)
      // A FAILED sink is accepted: it sends them with the rest of its backlog once it is fixed.
      if (handle.isMissing || handle.paused !== null) yield* requireAvailable(sink)
      // Retractions can fail again while this loop runs, so stop at the first repeated one.
      const seen = new Set<number>()
      while (true) {
        const rows = yield* requeue(sink, storage.offerRetractions(owner, sink, STEP))
        const before = seen.size
        for (const { seq } of rows) seen.add(seq)
        if (rows.length < STEP || seen.size - before < rows.length) break
      }
      yield* Effect.logInfo(`${counted(seen.size, "retraction is", "retractions are")} queued again on request`).pipe(
        Effect.annotateLogs({ network, sink }),
      )
      return seen.size
    }),
  })
})

const missing = (id: string): NotFound => new NotFound({ resource: `dead letter "${id}"` })

const keyOf = (id: string) => {
  const key = parseDeadLetterId(id)
  return key === null ? Effect.fail(missing(id)) : Effect.succeed(key)
}

const underWay = (id: string): Conflict =>
  new Conflict({ reason: `dead letter "${id}" is being replayed; check again when the replay has finished` })

export const layerDeadLetters = Layer.effect(DeadLetters, make)
