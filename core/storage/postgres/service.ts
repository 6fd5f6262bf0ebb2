import { type EntityManager, LockMode } from "@mikro-orm/postgresql"
import { Clock, Effect, Layer, PubSub, Redacted, type Scope, Stream } from "effect"
import { alertOperations } from "../alerts/operations.ts"
import { GENERATION, inGeneration } from "../generation.ts"
import { makeListOperations } from "../lists.ts"
import { withMetrics } from "../metrics.ts"
import { deadLetterOperations } from "../operations/dead-letters.ts"
import { type Database, ONCE } from "../queries.ts"
import { Storage } from "../storage.ts"
import type { ResourceChanges } from "../stored.ts"
import { connection as makeConnection } from "./connection.ts"
import { runQueries, runWrites } from "./queries/runner.ts"
import { putAnswers, putSkipped, readAnswers, readAnswersBefore } from "./queries/answers.ts"
import { addEvents, emitOwed } from "./queries/events.ts"
import { readFeedPage, readFeedStates } from "./queries/feed.ts"
import { makeFeedNotifications } from "./feed-notifications.ts"
import { claim, handOver, renew } from "./queries/leases.ts"
import { changeStart, mint, mintLate } from "./queries/mint.ts"
import { makeNumbers } from "./queries/numbers.ts"
import type { OpenError } from "../open-error.ts"
import { open } from "./open.ts"
import { unusable } from "./unusable.ts"
import { openOrm } from "./orm.ts"
import { makePrune } from "./queries/prune.ts"
import { makeResources, RESOURCES, versionIn } from "../resources.ts"
import { lockNetworks, networksOf, releaseRows, removeNetwork } from "./queries/remove.ts"
import { finishRollback } from "./queries/rollback.ts"
import {
  countOwed,
  readAnchors,
  readPayloads,
  readBacklogs,
  readMatchState,
  readMonitorProgress,
  readOldestUndelivered,
  readOpenSlots,
  readUndelivered,
  readBacklogSinks,
  readProgress,
  readRecords,
} from "./queries/rows.ts"
import { settle } from "./queries/settle.ts"
import { sql } from "./queries/sql.ts"
import { invalidate, makeRetract, readInvalidation } from "./queries/retract.ts"
import { storable } from "./text.ts"
import { makeWriter } from "./writer.ts"

const at = <A, E>(f: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, f)

/** Serialises changes: the second one sees the version that the first one wrote. */
const lockVersion = (em: EntityManager): Promise<number> => versionIn(em, { lockMode: LockMode.PESSIMISTIC_WRITE })

/**
 * Locks the networks that the changes affect, then discards rows. Their writers must wait, because they also write
 * `effectiveFrom`, gate hits and deliveries. The version lock keeps monitors from moving to another network meanwhile.
 */
const release = async (em: EntityManager, changes: ResourceChanges, now: number): Promise<void> => {
  const { discard = [], putMonitors = [], deleteMonitors = [], deleteNetworks = [] } = changes
  const definitions = putMonitors.map(({ definition }) => definition)
  const monitors = [...definitions.map(({ id }) => id), ...deleteMonitors]
  const named = [
    ...definitions.map(({ network }) => network),
    ...deleteNetworks,
    ...(changes.lists ?? []).flatMap(({ networks }) => networks),
    ...(monitors.length > 0 ? await networksOf(em, monitors) : []),
  ]
  const locked = await lockNetworks(em, discard.length > 0 ? "all" : new Set(named))
  for (const by of discard) await releaseRows(em, locked, by, now)
}

const make = Effect.fnUntraced(function* (
  url: Redacted.Redacted,
): Effect.fn.Return<Storage["Service"], OpenError, Scope.Scope> {
  const opened = yield* open(url)
  const connection = makeConnection(opened)
  const growth = yield* makeFeedNotifications(opened)
  const newEvents = yield* PubSub.sliding<void>(1)
  const { write, writeAs } = yield* makeWriter(connection, makeNumbers(), growth.publish, () => {
    PubSub.publishUnsafe(newEvents, undefined)
  })
  const { read } = connection
  const generation = yield* read("open", (session) => session.all<readonly [number]>(sql.counter, [GENERATION])).pipe(
    Effect.mapBoth({
      onSuccess: ([row]) => row?.[0] ?? 0,
      onFailure: ({ cause }) => unusable(Redacted.value(url), cause),
    }),
  )
  const resources = makeResources(connection, { lockVersion, release, removeNetwork })
  const prune = makePrune()
  const { retract, remember } = makeRetract()

  const database: Database = {
    read: (operation, queries) => read(operation, (session) => runQueries(session, queries())),
    write: (operation, owner, writes, options) =>
      at((now) =>
        writeAs(
          operation,
          owner,
          (group) =>
            runWrites(
              group.session,
              { addEvents: (...input) => addEvents(group, ...input) },
              writes(group.network, now),
            ),
          options,
        ),
      ),
    storable,
  }

  const storage = Storage.of({
    database: "postgres",
    generation,
    orm: (options) => openOrm(opened, options),
    cluster: {
      session: Effect.flatMap(
        Effect.promise(() => import("../cluster/session.ts")),
        ({ openSession }) => openSession(opened.pool),
      ),
      handOver: (owner, next) => writeAs("handOver", owner, (group) => handOver(group, next)),
    },
    resources: resources.read,
    resourcesVersion: read("resourcesVersion", (session) =>
      Effect.map(session.all<readonly [number]>(sql.counter, [RESOURCES]), ([row]) => row![0]),
    ),
    monitorProgress: (networks) => read("monitorProgress", (session) => readMonitorProgress(session, networks)),
    seeds: resources.seeds,
    ...makeListOperations(connection.unit, "FOR SHARE"),
    change: (changes) => at((now) => resources.change(changes, now)),

    claim: (network, lease) => write("claim", network, (group) => claim(group, lease, generation)),
    renew: (owner, ms) => writeAs("renew", owner, (group) => renew(group, ms)),
    release: (owner) => writeAs("release", owner, ({ network }) => Effect.sync(() => network.release())),
    begin: (owner, start) =>
      at((now) => writeAs("begin", owner, ({ network }) => Effect.sync(() => network.begin(start, now)))),
    changeStart: (owner, change) =>
      at((now) => writeAs("changeStart", owner, (group) => changeStart(group, change, now))),
    history: (owner, journalDepth) =>
      writeAs("history", owner, ({ network }) => Effect.sync(() => network.history(journalDepth))),
    mint: (owner, input) => at((now) => writeAs("mint", owner, (group) => mint(group, input, now), ONCE)),
    mintLate: (owner, input) => at((now) => writeAs("mintLate", owner, (group) => mintLate(group, input, now), ONCE)),
    settle: (owner, input) => at((now) => writeAs("settle", owner, (group) => settle(group, input, now))),
    checkpoint: (owner, cursor) =>
      at((now) =>
        writeAs("checkpoint", owner, ({ network }) => Effect.sync(() => network.advanceCheckpoint(cursor, now))),
      ),
    pause: (owner, paused) => writeAs("pause", owner, ({ network }) => Effect.sync(() => network.pause(paused))),
    prune: (owner, input) => at((now) => writeAs("prune", owner, (group) => prune(group, input, now))),

    ...alertOperations(database),

    invalidate: (owner, what) => writeAs("invalidate", owner, (group) => invalidate(group, what)),
    invalidation: (network) => read("invalidation", (session) => readInvalidation(session, network)),
    retract: (owner, limit, terms) =>
      at((now) => writeAs("retract", owner, (group) => retract(group, limit, terms, now))).pipe(
        Effect.map((step) => remember(owner.network, step)),
      ),
    rewind: (owner, journalDepth) =>
      at((now) => writeAs("rewind", owner, (group) => finishRollback(group, journalDepth, now))).pipe(
        Effect.flatMap((result) => result),
      ),

    pipeline: (network) => read("pipeline", (session) => readProgress(session, network)),
    owed: (network, sink, page) => read("owed", (session) => readUndelivered(session, network, sink, page)),
    openSlots: (network) => read("openSlots", (session) => readOpenSlots(session, network)),
    owedSinks: (network) => read("owedSinks", (session) => readBacklogSinks(session, network)),
    oldestOwed: (network, sink) => read("oldestOwed", (session) => readOldestUndelivered(session, network, sink)),
    countOwed: (network, sink, page) => read("countOwed", (session) => countOwed(session, network, sink, page)),
    debts: (by) => read("debts", (session) => readBacklogs(session, by)),
    payloads: (...input) => read("payloads", (session) => readPayloads(session, ...input)),
    anchors: (network, atOrBefore, limit) =>
      read("anchors", (session) => readAnchors(session, network, atOrBefore, limit)),
    records: (network, page) => read("records", (session) => readRecords(session, network, page)),
    answers: (network, keys, from, to) => read("answers", (session) => readAnswers(session, network, keys, from, to)),
    answersBefore: (network, key, primary) =>
      read("answersBefore", (session) => readAnswersBefore(session, network, key, primary)),
    putSkipped: (owner, monitors) => writeAs("putSkipped", owner, (group) => putSkipped(group, monitors)),
    putAnswers: (owner, answers) => writeAs("putAnswers", owner, (group) => putAnswers(group, answers)),
    emitOwed: (owner, terms, limit) =>
      at((now) => writeAs("emitOwed", owner, (group) => emitOwed(group, terms, limit, now))),
    newEvents: Stream.fromPubSub(newEvents),
    matchState: (matchId) => read("matchState", (session) => readMatchState(session, matchId)),

    feedPage: (page) => read("feedPage", (session) => readFeedPage(session, page)),
    feedGrowth: growth.positions,
    feedStates: (network) =>
      read("feedStates", (session) => readFeedStates(session, network)).pipe(
        Effect.map((states) => inGeneration(generation, states)),
      ),

    ...deadLetterOperations(database),
  })
  const size = read("size", (session) => session.say("SELECT pg_database_size(current_database())"))
  return yield* withMetrics(
    storage,
    Effect.map(size, ([row]) => Number(row![0])),
  )
})

export const layer = (url: string | Redacted.Redacted): Layer.Layer<Storage, OpenError> =>
  Layer.effect(Storage, make(typeof url === "string" ? Redacted.make(url) : url))
