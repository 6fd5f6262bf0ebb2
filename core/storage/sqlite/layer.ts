import { statSync } from "node:fs"
import { Clock, Effect, Layer, PubSub, type Scope, Stream } from "effect"
import { alertOperations } from "../alerts/operations.ts"
import { GENERATION, inGeneration } from "../generation.ts"
import { makeListOperations } from "../lists.ts"
import { withMetrics } from "../metrics.ts"
import { deadLetterOperations } from "../operations/dead-letters.ts"
import type { Database } from "../queries.ts"
import { Storage } from "../storage.ts"
import { connection as makeConnection } from "./connection.ts"
import { makeRunner } from "./queries/runner.ts"
import { makeAnswers } from "./queries/answers.ts"
import { makeEvents } from "./queries/events.ts"
import { makeFeedReads } from "./queries/feed.ts"
import { makeMint } from "./queries/mint.ts"
import type { OpenError } from "../open-error.ts"
import { open } from "./open.ts"
import { openOrm } from "./orm.ts"
import { rows } from "./native.ts"
import { makeReclaim } from "./reclaim.ts"
import { makePrune } from "./queries/prune.ts"
import { releaseRows, removeNetwork } from "./queries/remove.ts"
import { makeResources, RESOURCES, versionIn } from "../resources.ts"
import { makeFinishRollback } from "./queries/rollback.ts"
import { makeRowReads } from "./queries/rows.ts"
import { makeSettle } from "./queries/settle.ts"
import { sql } from "./queries/sql.ts"
import { makeOutboxBacklog } from "./queries/outbox-backlog.ts"
import { makeInvalidationRead, makeRetract } from "./queries/retract.ts"
import { makeWriter } from "./writer.ts"

const at = <A, E>(f: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, f)

const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0

const make = Effect.fnUntraced(function* (path: string): Effect.fn.Return<Storage["Service"], OpenError, Scope.Scope> {
  const connection = makeConnection(yield* open(path))
  const { native, run } = connection
  const newEvents = yield* PubSub.sliding<void>(1)
  const { write, writeAs } = yield* makeWriter(connection, () => void PubSub.publishUnsafe(newEvents, undefined))
  const resources = makeResources(
    // Every transaction holds the connection's lock, so it reads a consistent snapshot.
    { snapshot: connection.unit, unit: connection.erasingUnit },
    {
      lockVersion: versionIn,
      release: async (em, { discard = [] }, at) => {
        for (const by of discard) await releaseRows(em, by, at)
      },
      removeNetwork,
    },
  )
  const counter = rows<readonly [number]>(native, sql.counter)
  const generation = counter.get(GENERATION)?.[0] ?? 0
  const { mint, mintLate, changeStart } = makeMint(native)
  const settle = makeSettle(native)
  const prune = makePrune(native)
  const reclaim = makeReclaim(native)
  const invalidation = makeInvalidationRead(native)
  const { invalidate, retract, remember } = makeRetract(native)
  const finishRollback = makeFinishRollback(native)
  const { runQueries, runWrites } = makeRunner(native)
  const reads = makeRowReads(native)
  const answers = makeAnswers(native)
  const existing = native.prepare(sql.exists)
  const exists = (network: string): boolean => existing.get(network) !== undefined
  const feed = makeFeedReads(native)
  const events = makeEvents(native)
  const { emitOwed } = makeOutboxBacklog(native)

  const database: Database = {
    read: (operation, queries) => run(operation, () => runQueries(queries())),
    write: (operation, owner, writes) =>
      at((now) =>
        writeAs(operation, owner, (group, network) =>
          runWrites({ addEvents: (...input) => events.add(group, network.id, ...input) }, writes(network, now)),
        ),
      ),
    storable: (text) => text,
  }

  const storage = Storage.of({
    database: "sqlite",
    generation,
    orm: (options) => openOrm(connection, path, options),
    resources: resources.read,
    resourcesVersion: run("resourcesVersion", () => counter.get(RESOURCES)![0]),
    monitorProgress: (networks) => run("monitorProgress", () => reads.monitorProgress(networks)),
    seeds: resources.seeds,
    ...makeListOperations(connection.unit, ""),
    change: (changes) => at((now) => resources.change(changes, now)),

    claim: (network, lease) =>
      at((now) =>
        write("claim", (group) => group.networkOrNew(network).claim(lease, now, exists(network), generation)),
      ).pipe(Effect.flatMap(Effect.fromResult)),
    renew: (owner, ms) => at((now) => writeAs("renew", owner, (_, network) => network.renew(ms, now))),
    release: (owner) => writeAs("release", owner, (_, network) => network.release()),
    begin: (owner, start) => at((now) => writeAs("begin", owner, (_, network) => network.begin(start, now))),
    changeStart: (owner, change) =>
      at((now) => writeAs("changeStart", owner, (_, network) => changeStart(network, change, now))),
    history: (owner, journalDepth) => writeAs("history", owner, (_, network) => network.history(journalDepth)),
    mint: (owner, input) => at((now) => writeAs("mint", owner, (group, network) => mint(group, network, input, now))),
    mintLate: (owner, input) =>
      at((now) => writeAs("mintLate", owner, (group, network) => mintLate(group, network, input, now))),
    settle: (owner, input) =>
      at((now) => writeAs("settle", owner, (group, network) => settle(group, network, input, now))),
    checkpoint: (owner, cursor) =>
      at((now) => writeAs("checkpoint", owner, (_, network) => network.advanceCheckpoint(cursor, now))),
    pause: (owner, paused) => writeAs("pause", owner, (_, network) => network.pause(paused)),
    prune: (owner, input) =>
      at((now) => writeAs("prune", owner, (_, network) => prune(network, input, now))).pipe(
        Effect.flatMap((more) => (more ? Effect.succeed(true) : run("prune", reclaim))),
      ),

    ...alertOperations(database),

    invalidate: (owner, what) => writeAs("invalidate", owner, (_, network) => invalidate(network, what)),
    invalidation: (network) => run("invalidation", () => invalidation(network)),
    retract: (owner, limit, terms) =>
      at((now) => writeAs("retract", owner, (group, network) => retract(group, network, limit, terms, now))).pipe(
        Effect.map((step) => remember(owner.network, step)),
      ),
    rewind: (owner, journalDepth) =>
      at((now) => writeAs("rewind", owner, (_, network) => finishRollback(network, journalDepth, now))).pipe(
        Effect.flatMap(Effect.fromResult),
      ),

    pipeline: (network) => run("pipeline", () => reads.progress(network)),
    owed: (network, sink, page) => run("owed", () => reads.owed(network, sink, page)),
    openSlots: (network) => run("openSlots", () => reads.openSlots(network)),
    owedSinks: (network) => run("owedSinks", () => reads.owedSinks(network)),
    oldestOwed: (network, sink) => run("oldestOwed", () => reads.oldestOwed(network, sink)),
    countOwed: (network, sink, page) => run("countOwed", () => reads.countOwed(network, sink, page)),
    debts: (by) => run("debts", () => reads.backlogs(by)),
    payloads: (...input) => run("payloads", () => reads.payloads(...input)),
    anchors: (network, atOrBefore, limit) => run("anchors", () => reads.anchors(network, atOrBefore, limit)),
    records: (network, page) => run("records", () => reads.records(network, page)),
    answers: (network, keys, from, to) => run("answers", () => answers.between(network, keys, from, to)),
    answersBefore: (network, key, primary) => run("answersBefore", () => answers.before(network, key, primary)),
    putSkipped: (owner, monitors) => writeAs("putSkipped", owner, () => answers.putSkipped(owner.network, monitors)),
    putAnswers: (owner, list) => writeAs("putAnswers", owner, () => answers.put(owner.network, list)),
    emitOwed: (owner, terms, limit) =>
      at((now) => writeAs("emitOwed", owner, (group, network) => emitOwed(group, network, terms, limit, now))),
    newEvents: Stream.fromPubSub(newEvents),
    matchState: (matchId) => run("matchState", () => reads.matchState(matchId)),

    feedPage: (page) => run("feedPage", () => feed.page(page)),
    // SQLite has no notifications, so readers poll.
    feedGrowth: Stream.never,
    feedStates: (network) => run("feedStates", () => inGeneration(generation, feed.states(network))),

    ...deadLetterOperations(database),
  })
  return yield* withMetrics(
    storage,
    Effect.try(() => sizeOf(path) + sizeOf(`${path}-wal`)),
  )
})

/**
 * Storage in an SQLite file, or in memory with `":memory:"` (lost when the layer closes). Creates the file and its
 * folder, and migrates an older database.
 */
export const layerSqlite = (options: { readonly path: string }): Layer.Layer<Storage, OpenError> =>
  Layer.effect(Storage, make(options.path))
