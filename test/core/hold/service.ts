/* A service that credits deposits and pays withdrawals. It sets no option, and its bank forgets nothing and checks nothing. */
import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { defineEntity, p } from "@mikro-orm/core"
import { Clock, Context, Effect, Exit, Layer, Schema, Scope } from "effect"
import {
  Action,
  Actions,
  Blockwatcher,
  EventStore,
  EventType,
  faults,
  Match,
  Provider,
  Resources,
  Storage,
} from "../../../core/index.ts"
import { SourcePlugin } from "../../../core/plugin/index.ts"
import { AuditLog } from "../../../core/services/audit-log.ts"
import { restore, type RestoreMode } from "../../../core/storage/backup/restore.ts"
import { postgresTool } from "../../support/programs.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { backUp, newPath, onPostgres, onSqlite, type TestDatabase } from "../storage/backup/databases.ts"

export const MINUTE = 60_000

const Entry = defineEntity({ name: "Entry", properties: { id: p.text().primary(), amount: p.integer() } })

const Withdrawal = Schema.Struct({ id: Schema.String, amount: Schema.Int })
const Requested = EventType.make({ name: "requested", version: 1, schema: Withdrawal })
const Reserved = EventType.make({ name: "reserved", version: 1, schema: Withdrawal })
const Deposit = Match.of("all", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) }))

const UNFINISHED = "select 1 from blockwatcher_action_deliveries where state in ('waiting', 'running')"

const sumOf = (entries: ReadonlyArray<{ readonly amount: number }>) =>
  entries.reduce((sum, { amount }) => sum + amount, 0)

const credit = Action.whileStanding({
  name: "credit",
  on: Deposit,
  apply: async ({ em, event }) =>
    void em.create(Entry, { id: crypto.randomUUID(), amount: Number(event.payload.args.value) }),
  revert: async ({ em, event }) =>
    void em.create(Entry, { id: crypto.randomUUID(), amount: -Number(event.payload.args.value) }),
})

const reserve = Action.async({
  name: "reserve",
  on: Requested,
  oneAtATime: () => "the account",
  run: async ({ em, emit, event: { payload } }) => {
    if (sumOf(await em.find(Entry, {})) < payload.amount) return
    em.create(Entry, { id: payload.id, amount: -payload.amount })
    await emit(Reserved, payload)
  },
})

/** The scripted source, as one of a real chain whose events are payments. */
const realChain = (feed: ScriptedFeed, more: object) => {
  const plugin = scriptedSource(feed)
  return SourcePlugin.make({
    ...plugin,
    describe: (selector) => ({ ...plugin.describe(selector), paymentId: "block.hash" }),
    make: (config) =>
      Effect.map(plugin.make(config), (source) => ({ ...source, isLocal: Effect.succeed(false), ...more })),
  })
}

const run = (tool: string, ...args: ReadonlyArray<string>) => wait(() => promisify(execFile)(postgresTool(tool), args))

/** Dumps a database with `pg_dump`, and returns the step that puts the dump back with `pg_restore`. */
export const dump = Effect.fnUntraced(function* (url: string) {
  const file = yield* newPath
  yield* run("pg_dump", "--format=custom", `--file=${file}`, url)
  return (into = url) => run("pg_restore", "--clean", "--if-exists", `--dbname=${into}`, file)
})

interface Options {
  readonly hasLedger?: boolean
  readonly hasPayouts?: boolean
  /** The PostgreSQL database of an event store of its own. */
  readonly storeUrl?: string
  /** The runtime's PostgreSQL database, instead of a new one. */
  readonly url?: string
  /** Further members of the source. */
  readonly source?: object
}

interface StartOptions {
  /** Starts it without actions and definitions, like a script. */
  readonly onlyEmits?: boolean
  readonly resources?: object
  readonly startAfter?: Effect.Effect<void>
}

export const makeService = Effect.fnUntraced(function* (name: "SQLite" | "PostgreSQL", options: Options = {}) {
  const { hasLedger = true, hasPayouts = true, storeUrl, source = {} } = options
  const place = name === "SQLite" ? yield* newPath : (options.url ?? (yield* newDatabase))
  let database: TestDatabase = name === "SQLite" ? onSqlite(place) : onPostgres(place)
  const feed = new ScriptedFeed()
  feed.append([])

  let offsetMs = 0
  const real = yield* Clock.Clock
  const now = () => real.currentTimeMillisUnsafe() + offsetMs
  const clock: Clock.Clock = Object.create(real, {
    currentTimeMillisUnsafe: { value: now },
    currentTimeMillis: { value: Effect.sync(now) },
  })
  const onClock = Effect.provideService(Clock.Clock, clock)

  const paid: Array<number> = []
  const bank = { isDown: false }
  const payOut = Provider.operation({
    name: "payout",
    repeat: "keyed",
    input: Withdrawal,
    output: Schema.Null,
    refusal: Schema.Never,
    call: async ({ amount }) => {
      paid.push(amount)
      return null
    },
  })
  const pay = Action.async({
    name: "pay",
    on: Reserved,
    calls: { payOut },
    retry: { maxAttempts: 10_000, initialBackoffMs: 50, maxBackoffMs: 50 },
    run: async ({ calls, event }) => {
      if (bank.isDown) throw new Error("the bank is down")
      await calls.payOut(event.payload)
    },
  })

  const allActions = [...(hasLedger ? [credit] : []), ...(hasPayouts ? [reserve, pay] : [])]
  const networks = [{ id: "test", module: "scripted", config: {} }]
  const definitions = hasLedger ? { networks, monitors: [allTransfers(["actions"])] } : {}

  const startWith = Effect.fnUntraced(function* (given: StartOptions) {
    const { onlyEmits = false, resources: declared = definitions, startAfter } = given
    const scope = yield* Scope.fork(yield* Effect.scope)
    const storage = Context.get(yield* Layer.buildWithScope(database.storage, scope), Storage)
    let isKilled = false
    const signOut: typeof storage.signOut = (...args) => (isKilled ? Effect.void : storage.signOut(...args))
    const layer = Blockwatcher.layer({
      storage: Layer.succeed(Storage, { ...storage, signOut }),
      eventStore: (storeUrl === undefined
        ? EventStore.layerRuntime({ entities: [Entry], prepare: (orm) => orm.schema.update({ safe: true }) })
        : EventStore.postgres(storeUrl, [Entry])) as Layer.Layer<EventStore, Error, Storage>,
      plugins: [realChain(feed, source)],
      ...(startAfter && { startAfter }),
      ...(!onlyEmits && { actions: allActions, resources: declared }),
    })
    const runtime = yield* Layer.buildWithScope(layer, scope)
    const [actions, resources] = [Context.get(runtime, Actions), Context.get(runtime, Resources)]
    const { orm } = Context.get(runtime, EventStore)
    const stop = Scope.close(scope, Exit.void)
    const network = Effect.map(resources.networks, ([first]) => first!)
    const parked = Effect.map(actions.list({ state: "parked" }), ({ deliveries }) => deliveries)
    // One statement, because a run can end and cause the next one between two.
    const isResting = wait(async () => (await orm.em.getConnection().execute(UNFINISHED)).length === 0)
    const state = Effect.gen(function* () {
      return {
        balance: sumOf(yield* wait(() => orm.em.fork().find(Entry, {}))),
        paid: [...paid],
        parked: (yield* parked).map(({ action, code }) => `${action} ${code}`).toSorted(),
      }
    })
    /** Waits until no delivery waits or runs, and tells what has come of them. */
    const settled = Effect.andThen(waitFor("the deliveries rest", isResting, Boolean), state)
    const emit = (id: string, amount: number, key: string | null = id) =>
      onClock(actions.emit(Requested, { id, amount }, key === null ? {} : { key }))

    return {
      actions,
      resources,
      network,
      parked,
      settled,
      stop,
      emit,
      /** Ends it without the mark of a clean stop. */
      kill: Effect.suspend(() => ((isKilled = true), stop)),
      faults: Effect.provideContext(faults, runtime),
      audit: Context.get(runtime, AuditLog),
      hold: Effect.map(
        resources.hold,
        (hold) => hold && { cause: hold.cause as string, payouts: hold.payouts, networks: hold.networks },
      ),
      refusal: (given = {}) => Effect.map(Effect.flip(resources.releaseHold(given)), ({ message }) => message),
      withdraw: (id: string, amount: number, key?: null) => Effect.andThen(emit(id, amount, key), settled),
      /** What the operator writes into the books by hand. */
      enter: (id: string, amount: number) => wait(() => orm.em.fork().insert(Entry, { id, amount })),
      until: (expected: Partial<Effect.Success<typeof state>>) =>
        waitFor(
          JSON.stringify(expected),
          settled,
          (found) => JSON.stringify(found) === JSON.stringify({ ...found, ...expected }),
        ),
      untilPaused: waitFor("the network waits", network, ({ state: shown }) => shown === "PAUSED"),
      untilRead: Effect.suspend(() =>
        waitFor(
          "the network has caught up",
          network,
          ({ checkpoint }) => checkpoint?.cursor.primary === feed.blocks.length,
        ),
      ),
    }
  })
  const start = (given: StartOptions = {}) => onClock(startWith(given))

  const deposit = (amount: number) => feed.append([{ ...transfer(amount), time: now() }])

  return {
    place,
    feed,
    bank,
    start,
    deposit,
    database: () => database,
    use: (other: TestDatabase) => void (database = other),
    advance: (ms: number) => void (offsetMs += ms),
    /** Starts it for the first time, with a balance. */
    open: Effect.fnUntraced(function* (balance: number) {
      const first = yield* start()
      yield* first.resources.releaseHold()
      if (hasLedger) deposit(balance)
      else yield* first.enter("opening", balance)
      yield* first.until({ balance })
      return first
    }),
    restore: (file: string, mode: RestoreMode) => Effect.suspend(() => onClock(restore(database, file, mode))),
    /** Backs up both blockwatcher's tables and the books, and returns the guide's way to restore them after a loss. */
    backUpAll: Effect.gen(function* () {
      if (name === "SQLite") {
        const file = yield* backUp(database)
        return Effect.flatMap(newPath, (path) => onClock(restore((database = onSqlite(path)), file, "auto")))
      }
      const putBack = yield* dump(place)
      return Effect.gen(function* () {
        yield* putBack()
        return yield* onClock(restore(database, yield* backUp(database), "new-generation"))
      })
    }),
  }
})
