/* Each store has its own keys, so a keyed emit into another store than its subscribers' can be paid twice. */
import { assert, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Effect, Layer, Logger } from "effect"
import { Action, EventStore, layerSqlite } from "../../../core/index.ts"
import { temporaryFolder } from "../../support/process.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { Deposited, Noted } from "./contract/fixtures.ts"
import { pay, PAYOUT } from "./contract/keys.ts"
import { type Databases, entities, prepare, start, type Started } from "./program.ts"

/** The databases of processes that share a runtime. `runtime` has no event store, and the others name theirs `program`. */
const makeDatabases = Effect.map(temporaryFolder, (folder) => {
  const storage = layerSqlite({ path: `${folder}/runtime.db` })
  const withStore = (file: string): Databases => {
    const orm = Effect.acquireRelease(
      wait(() => MikroORM.init({ entities, dbName: `${folder}/${file}.db`, driverOptions: { timeout: 0 } })),
      (opened) => wait(() => opened.close()),
    )
    return { name: "program", storage, store: Layer.unwrap(Effect.map(orm, (opened) => EventStore.layer(opened))) }
  }
  const runtime: Databases = { name: "runtime", storage, store: EventStore.layerRuntime({ entities, prepare }) }
  return { runtime, program: withStore("program"), other: withStore("other") }
})

/** Starts a process with `pay`, and waits until it has announced its store. */
const startWorker = Effect.fnUntraced(function* (databases: Databases) {
  const worker = yield* start(databases, [pay])
  const marks = worker.runtimeSql(
    `select 1 from blockwatcher_known_actions where action like 'store of %' and type = '${databases.name}'`,
  )
  yield* waitFor("the store is announced", marks, ({ length }) => length > 0)
  return worker
})

/** Runs a worker that has stopped a day ago. */
const runYesterday = Effect.fnUntraced(function* (databases: Databases) {
  const { runtimeSql } = yield* Effect.andThen(Effect.scoped(startWorker(databases)), start(databases, []))
  yield* runtimeSql("update blockwatcher_known_actions set known_until = known_until - 86400000 where known_until > 0")
}, Effect.scoped)

const request = ({ actions }: Started, options = {}) => actions.emit(Deposited, PAYOUT, { key: "secret", ...options })

/** Makes the request in a run, whose emit is not refused if no action in its store would get the event. */
const ask = Action.make({ name: "ask", on: Noted, run: ({ emit }) => emit(Deposited, PAYOUT, { key: "secret" }) })
const requestInRun = ({ actions, until }: Started) =>
  Effect.andThen(actions.emit(Noted, { text: "" }), until("succeeded", "ask"))

/** Runs a script that stops right after its work, and returns its warnings about stores. */
const runScript = Effect.fnUntraced(function* (
  databases: Databases,
  actions: ReadonlyArray<Action<any, never>>,
  work: (started: Started) => Effect.Effect<unknown, unknown> = request,
) {
  const lines: Array<string> = []
  const logger = Logger.make(({ message }) => lines.push(String(message)))
  yield* start(databases, actions).pipe(Effect.flatMap(work), Effect.scoped, Effect.provide(Logger.layer([logger])))
  return lines.filter((line) => line.includes("keyed events") || line.includes("cannot check"))
})

const faultsOf = ({ actions }: Started) =>
  Effect.map(actions.stuck, (all) => all.filter(({ cause }) => cause === "action_keys_elsewhere"))

it.live.each([
  { worker: "program", script: "runtime", has: [], says: /into the event store "runtime".*store "program"/ },
  { worker: "runtime", script: "program", has: [ask], says: /into the event store "program".*store "runtime"/ },
  { worker: "program", script: "runtime", has: [pay], says: /into the event store "runtime".*store "program"/ },
  { worker: "program", script: "other", has: [ask], says: /"program", but .* another database with that name/ },
] as const)("a script on $script beside a worker on $worker is warned once, and leaves a fault (%#)", (given) =>
  Effect.gen(function* () {
    const databases = yield* makeDatabases
    const worker = yield* startWorker(databases[given.worker])
    const work = (one: Started): Effect.Effect<unknown, unknown> =>
      given.script === "runtime" ? Effect.replicateEffect(request(one), 2) : requestInRun(one)
    const lines = yield* runScript(databases[given.script], given.has, work)
    assert.lengthOf(lines, 1)
    assert.match(lines[0]!, given.says)
    assert.notInclude(lines[0], "secret")
    const [fault, ...others] = yield* faultsOf(worker)
    assert.isEmpty(others)
    assert.strictEqual(fault?.name, "pay")
    assert.match(fault!.text, given.says)
  }),
)

it.live("a script's keyed emit is refused if the action that subscribes never reads its store", () =>
  Effect.gen(function* () {
    const { runtime, program } = yield* makeDatabases
    const worker = yield* startWorker(runtime)
    const { message } = yield* Effect.flip(request(yield* start(program, [])))
    assert.include(message, "the same eventStore")
    assert.isEmpty(yield* faultsOf(worker))
  }),
)

it.live("a script is warned of an emit in its transaction, and while the worker sleeps", () =>
  Effect.gen(function* () {
    const { runtime, program } = yield* makeDatabases
    yield* runYesterday(program)
    const inTransaction = (started: Started) =>
      Effect.flatMap(Effect.context<never>(), (services) =>
        wait(() =>
          started.orm.em.fork().transactional((em) => Effect.runPromiseWith(services)(request(started, { em }))),
        ),
      )
    for (const has of [[], [pay]]) assert.lengthOf(yield* runScript(runtime, has, inTransaction), 1)
  }),
)

it.live(
  "nothing warns of the same store, of one that the action has left, or of events without a key or subscriber",
  () =>
    Effect.gen(function* () {
      const { runtime, program } = yield* makeDatabases
      yield* runYesterday(runtime)
      const worker = yield* startWorker(program)
      for (const has of [[], [pay]]) assert.isEmpty(yield* runScript(program, has))
      const harmless = ({ actions }: Started) =>
        Effect.andThen(actions.emit(Deposited, PAYOUT), Effect.flip(actions.emit(Noted, { text: "" }, { key: "k" })))
      assert.isEmpty(yield* runScript(runtime, [], harmless))
      assert.isEmpty(yield* faultsOf(worker))
    }),
)
