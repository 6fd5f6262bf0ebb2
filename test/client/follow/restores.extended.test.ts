import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Layer, Scope } from "effect"
import type { FollowOptions } from "../../../client/index.ts"
import { Blockwatcher, Feed } from "../../../core/index.ts"
import { restore, type RestoreMode } from "../../../core/storage/backup/restore.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../../core/storage/backup/databases.ts"
import { shortWaitsClock } from "../../simulation/clock.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { launchNode } from "../../support/process.ts"
import { resourcesOf } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { DATABASES } from "../../support/suites/databases.ts"
import { waitFor } from "../../support/wait.ts"
import { failureOf, following, startFront, take, TOKEN, wordsOf } from "./support.ts"

/** Networks that read one feed, each with a monitor of its name. Block n pays n. */
const setUp = Effect.fnUntraced(function* (ids: Array<string>, name = "SQLite", settings = {}) {
  const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
  const feed = new ScriptedFeed()
  const { url, serve } = yield* startFront
  const start = Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const resources = {
      networks: ids.map((id) => ({ id, module: "scripted", config: {} })),
      monitors: ids.map((id) => allTransfers([], { id, network: id })),
    }
    const layer = Blockwatcher.layer({
      storage: database.storage,
      plugins: [scriptedSource(feed)],
      resources,
      settings,
    })
    const runtime = yield* Layer.build(layer).pipe(
      Effect.tap((built) => serve(built)),
      Scope.provide(scope),
    )
    return { runtime, stop: Scope.close(scope, Exit.void) }
  })
  let life = yield* start
  const pay = Effect.fnUntraced(function* (count: number) {
    for (let i = 0; i < count; i++) feed.append([transfer(feed.blocks.length + 1)])
    for (const id of ids) yield* waitForCheckpoint(life.runtime, id, feed.blocks.length)
  })
  return {
    url,
    feed,
    pay,
    runtime: () => life.runtime,
    add: Effect.fnUntraced(function* (id: string) {
      ids.push(id)
      yield* resourcesOf(life.runtime).putNetwork({ id, module: "scripted", config: {} })
      yield* resourcesOf(life.runtime).putMonitor(allTransfers([], { id, network: id }))
      yield* pay(0)
    }),
    backup: backUp(database),
    restoreFrom: Effect.fnUntraced(function* (file: string, mode: RestoreMode = "new-generation") {
      yield* life.stop
      yield* restore(database, file, mode)
      life = yield* start
      yield* pay(0)
    }),
    /** Checks the next changes, and returns the position after them. */
    gives: Effect.fnUntraced(function* (after: string, expected: Array<string>, options: Partial<FollowOptions> = {}) {
      const changes = yield* take(expected.length, { url, after, ...options })
      assert.deepStrictEqual(changes.map(wordsOf), expected)
      return changes.at(-1)!.position
    }),
  }
})

describe("follow after a restore", () => {
  for (const name of DATABASES) {
    it.live(
      `gives each reset once, also to a consumer that stops between them (${name})`,
      () =>
        Effect.gen(function* () {
          const { url, pay, backup, restoreFrom, gives } = yield* setUp(["a", "b"], name)
          yield* pay(2)
          const behind = yield* gives("0", ["a 1"], { network: "a" })
          const file = yield* backup
          yield* pay(1)
          let { position } = (yield* take(6, { url, after: "0" })).at(-1)!
          yield* restoreFrom(file)
          for (const change of ["reset a 2", "reset b 2"]) position = yield* gives(position, [change])
          assert.sameMembers((yield* take(2, { url, after: position })).map(wordsOf), ["a 3", "b 3"])
          yield* gives(behind, ["reset a 2", "a 2", "a 3"], { network: "a" })
        }),
      { tags: [name] },
    )
  }

  it.live("gives another reset before the matches of a fork that is deeper than the first", () =>
    Effect.gen(function* () {
      const { url, feed, pay, backup, restoreFrom, gives } = yield* setUp(["a"])
      yield* pay(2)
      const after = yield* gives("0", ["a 1", "a 2"])
      yield* restoreFrom(yield* backup)
      const reset = yield* gives(after, ["reset a 2"])
      const seen: Array<string> = []
      yield* Effect.promise(async () => {
        const onConnect = () => feed.blocks.length === 2 && feed.fork(1, "b", [transfer(20)], [])
        for await (const change of following({ url, after: reset, onConnect }))
          if (seen.push(wordsOf(change)) === 3 || change.type === "apply") break
      })
      assert.deepStrictEqual(
        seen.filter((words) => words !== "revert"),
        ["reset a 1", "a 20"],
      )
      yield* restoreFrom(yield* backup)
      for (const old of [after, reset]) yield* gives(old, ["reset a 1", "revert", "a 20"])
    }),
  )

  it.live("leaves no gap if the wrong backup was restored first, or else throws", () =>
    Effect.gen(function* () {
      const { url, pay, backup, restoreFrom, gives } = yield* setUp(["a"])
      const older = yield* Effect.andThen(pay(1), backup)
      const newer = yield* Effect.andThen(pay(2), backup)
      const before = yield* gives("0", ["a 1", "a 2", "a 3"])
      yield* restoreFrom(older)
      const crossed = yield* gives(before, ["reset a 1", "a 2"])
      const fresh = yield* gives("0", ["a 1"])
      yield* restoreFrom(newer)
      yield* gives(crossed, ["reset a 1", "a 2", "a 3"])
      assert.strictEqual((yield* failureOf({ url, after: fresh })).code, "STALE_POSITION")
    }),
  )

  it.live("lets the reset cover a whole digest that began before the backup", () =>
    Effect.gen(function* () {
      const { url, pay, backup, restoreFrom, gives, runtime } = yield* setUp(["a"])
      const gate = { type: "threshold", count: 2, window: "1h" }
      yield* resourcesOf(runtime()).putMonitor(allTransfers([], { id: "pairs", network: "a", gate }))
      const file = yield* Effect.andThen(pay(1), backup)
      yield* pay(1)
      const pair = yield* take(2, { url, after: "0", monitor: "pairs" })
      assert.deepStrictEqual(
        pair.map((change) => change.type === "apply" && change.match.cursor.primary),
        [2, 2],
      )
      yield* restoreFrom(file)
      yield* gives(pair[1]!.position, ["reset a 1", "a 1", "a 2"], { monitor: "pairs" })
    }),
  )

  it.live("reverts a match of a lost backfill before it applies it again, also if the consumer stops in between", () =>
    Effect.gen(function* () {
      const { pay, backup, restoreFrom, gives, runtime } = yield* setUp(["a"])
      const only = { monitor: "past" }
      yield* pay(1)
      yield* resourcesOf(runtime()).putMonitor(allTransfers([], { id: "past", network: "a" }))
      const file = yield* Effect.andThen(pay(1), backup)
      const backfill = () => resourcesOf(runtime()).backfillMonitor("past", { from: 1, to: 1, sinks: [] })
      yield* backfill()
      const before = yield* gives("0", ["a 2", "a 1"], only)
      yield* restoreFrom(file)
      yield* backfill()
      const between = yield* gives(before, ["reset a 2", "revert"], only)
      const after = yield* gives(between, ["revert", "a 1"], only)
      yield* pay(1)
      yield* gives(after, ["a 3"], only)
    }),
  )

  it.live("gives no reset for a network that kept its progress", () =>
    Effect.gen(function* () {
      const { pay, backup, restoreFrom, gives, runtime } = yield* setUp(["a", "b"])
      const file = yield* Effect.andThen(pay(1), backup)
      yield* pay(2)
      const a = yield* gives("0", ["a 1", "a 2"], { network: "a" })
      const b = yield* gives("0", ["b 1", "b 2"], { network: "b" })
      yield* resourcesOf(runtime()).deleteMonitor("b")
      yield* resourcesOf(runtime()).deleteNetwork("b")
      yield* restoreFrom(file, "auto")
      yield* gives(a, ["a 3"], { network: "a" })
      yield* gives(b, ["reset b 1", "b 2"], { network: "b" })
    }),
  )

  it.live("throws if its items were pruned, but not if only those of other monitors were", () =>
    Effect.gen(function* () {
      const { url, pay, backup, restoreFrom, gives, runtime } = yield* setUp(["a"], "SQLite", {
        feedRetention: 2,
        journalDepth: 1,
      })
      yield* resourcesOf(runtime()).putMonitor(
        allTransfers([], { id: "quiet", network: "a", predicate: "args.value == 21" }),
      )
      yield* pay(1)
      const after = yield* gives("0", ["a 1"])
      yield* pay(19)
      yield* waitFor("it is pruned", Effect.isFailure(Context.get(runtime(), Feed).matches({ after })), Boolean)
      const file = yield* backup
      yield* pay(1)
      const { code, oldest } = yield* failureOf({ url, after })
      assert.strictEqual(code, "STALE_POSITION")
      assert.isString(oldest)
      yield* take(1, { url, after: oldest })
      yield* gives(after, ["a 21"], { monitor: "quiet" })
      yield* restoreFrom(file)
      assert.strictEqual((yield* failureOf({ url, after })).code, "STALE_POSITION")
      yield* gives(after, ["reset a 20", "a 21"], { monitor: "quiet" })
    }).pipe(Effect.provideService(Clock.Clock, shortWaitsClock())),
  )

  it.live("throws if items were pruned in a network that is newer than its position, or that it had not reached", () =>
    Effect.gen(function* () {
      const { url, pay, add, gives, runtime } = yield* setUp(["a"], "SQLite", { feedRetention: 2, journalDepth: 1 })
      const feed = Context.get(runtime(), Feed)
      const only = { url, monitor: "b" }
      const prune = Effect.gen(function* () {
        yield* pay(20)
        const isPruned = Effect.map(feed.matches({ network: "b" }), ({ items }) => items.length <= 2)
        yield* waitFor("it is pruned", isPruned, Boolean)
      })
      yield* pay(1)
      const after = yield* gives("0", ["a 1"])
      yield* add("b")
      yield* gives(after, ["b 1"])
      yield* prune
      const { code, oldest } = yield* failureOf({ ...only, after })
      assert.strictEqual(code, "STALE_POSITION")
      // A reader that accepts the gap starts at the oldest item.
      yield* Effect.asVoid(feed.open({ kinds: ["MatchEmitted"], monitor: "b", after, strict: false }))

      const starts = new Set<string>()
      for (const from of [oldest, "0"]) yield* take(1, { ...only, after: from, onConnect: (at) => starts.add(at) })
      for (const start of starts) yield* take(1, { ...only, after: start })
      yield* prune
      for (const start of starts)
        assert.strictEqual((yield* failureOf({ ...only, after: start })).code, "STALE_POSITION")
    }).pipe(Effect.provideService(Clock.Clock, shortWaitsClock())),
  )

  it.live("names a network that is newer than the backup, and undoes none of its matches", () =>
    Effect.gen(function* () {
      const { url, pay, add, backup, restoreFrom, gives } = yield* setUp(["a"])
      const file = yield* Effect.andThen(pay(1), backup)
      yield* add("b")
      const { position } = (yield* take(2, { url, after: "0" })).at(-1)!
      yield* restoreFrom(file)
      const { message, oldest } = yield* failureOf({ url, after: yield* gives(position, ["reset a 1"]) })
      assert.include(message, "the feed of b cannot")
      yield* gives(oldest!, ["b 1"])
    }),
  )

  it.live("lets tail print the reset and go on", () =>
    Effect.gen(function* () {
      const { url, pay, backup, restoreFrom } = yield* setUp(["a"])
      const file = yield* Effect.andThen(pay(1), backup)
      yield* pay(1)
      const command = [join(import.meta.dirname, "../../../bin/blockwatcher.js"), "tail", "--json", "--url", url]
      const tail = yield* launchNode(command, { cwd: tmpdir(), env: { BLOCKWATCHER_API_TOKEN: TOKEN } })
      yield* tail.waitUntil("it follows", () => tail.output.stderr.includes("Waiting"))
      yield* restoreFrom(file)
      const lines = () =>
        tail.output.stdout
          .split("\n")
          .slice(0, -1)
          .map((line) => JSON.parse(line))
      yield* tail.waitUntil("it goes on", () => lines().length === 4)
      const reset = { type: "reset", network: "a", after: { primary: 1, secondary: 2_147_483_647 } }
      assert.deepStrictEqual(lines().slice(2), [reset, lines()[1]])
      assert.strictEqual(yield* tail.stop, 0)
    }),
  )
})
