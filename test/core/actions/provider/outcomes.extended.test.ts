import { inspect } from "node:util"
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, type Calls } from "../../../../core/actions/define/action.ts"
import { EventStore } from "../../../../core/actions/event-store.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { waitUntil } from "../../../support/wait.ts"
import { watch } from "../../../support/watched-orm.ts"
import { Credit, entities, prepare, start } from "../program.ts"
import { jumpingClock } from "./clock.ts"
import { Declined, type Fate, Ledger, withTimeout } from "./ledger.ts"
import { eventFor, TAKEN } from "./orders.ts"

type Keyed = Omit<ReturnType<Ledger["operations"]>, "wire">

interface Run {
  /** Counts from 1. */
  readonly run: number
  readonly call: (provider: keyof Keyed, step: number, memo?: string) => ReturnType<Calls<Keyed>["card"]>
  /** Makes the commit of the first run conflict. */
  readonly conflictOnce: Effect.Effect<void>
}

const Ordered = eventFor("ordered", 1)

/** One runtime for all tests. Its action runs each test's code, with one attempt per retry. */
const makeShop = Effect.gen(function* () {
  const clock = yield* jumpingClock
  const ledger = new Ledger(clock.now)
  const { wire: _, ...keyed } = ledger.operations()
  const orders: Array<{ runs: number; readonly code: (run: Run) => Effect.Effect<unknown, unknown> }> = []
  const action = Action.make({
    name: "order",
    on: Ordered,
    calls: keyed,
    retry: { maxAttempts: 1 },
    run: ({ event: { payload }, calls, em }) => {
      const order = orders[Number(payload)]!
      const run = ++order.runs
      return order.code({
        run,
        call: (provider, step, memo = "") => calls[provider]({ order: payload, step, memo }),
        conflictOnce: Effect.sync(() => void (run === 1 && em.create(Credit, { id: TAKEN, amount: "" }))),
      })
    },
  })
  /** The next statements to fail, in order. */
  const outages: Array<RegExp> = []
  const statement = (sql: string) => {
    if (!outages[0]?.test(sql)) return
    outages.shift()
    throw new Error("Connection terminated unexpectedly")
  }
  const databases = {
    name: "runtime",
    storage: layerSqlite({ path: ":memory:" }),
    store: EventStore.layerRuntime({ entities, prepare: (orm) => prepare(watch(orm, { statement })) }),
  }
  const { actions, sql } = yield* clock.use(start(databases, [action], { settings: { retentionMs: 1_000 * HOUR_MS } }))
  yield* sql(`insert into credits (id, amount) values ('${TAKEN}', '')`)

  const order = Effect.fnUntraced(function* (
    fates: ReadonlyArray<ReadonlyArray<Fate>>,
    code: (typeof orders)[number]["code"],
  ) {
    const name = `${orders.length}`
    const id = `runtime:${orders.push({ runs: 0, code })}`
    ledger.plan(name, fates)
    const delivery = Effect.orDie(actions.get(id))
    /** Waits until the delivery rests, and returns its code or state. */
    const ended = waitUntil(
      "the delivery rests",
      Effect.map(delivery, ({ state }) => state !== "waiting" && state !== "running"),
    ).pipe(Effect.andThen(Effect.map(delivery, (view) => view.code ?? view.state)))
    yield* actions.emit(Ordered, name)
    const keys = () => [...new Set(ledger.requests(name).map(({ key }) => key))]
    return {
      id,
      first: yield* ended,
      ended,
      retry: Effect.andThen(actions.retry(id), ended),
      reason: Effect.map(delivery, ({ reason }) => reason),
      calls: Effect.map(
        Effect.flatMap(delivery, (view) => actions.calls([view])),
        (calls) => calls.get(id)!,
      ),
      keys,
      /** The requests with the numbers of their keys, such as `card 0, bank 1 paid`. */
      sent: () =>
        ledger
          .requests(name)
          .map(({ provider, key, receipt }) => `${provider} ${keys().indexOf(key)}${receipt ? " paid" : ""}`)
          .join(", "),
    }
  })
  return { order, actions, sql, clock, outages }
})

class Shop extends Context.Service<Shop, Effect.Success<typeof makeShop>>()("test/Shop") {}

layer(Layer.effect(Shop, makeShop), { excludeTestServices: true })("provider calls", (it) => {
  const test = (name: string, body: (shop: Shop["Service"]) => Generator<Effect.Effect<unknown, unknown>, void>) =>
    it.effect(name, () => Shop.use((shop) => Effect.gen(() => body(shop))))

  test("a rerun replays a refusal instead of asking again after the fallback has charged", function* ({ order }) {
    const errors: Array<Error> = []
    const { first, sent } = yield* order([["refuse"]], ({ call, conflictOnce }) =>
      call("bank", 0).pipe(
        Effect.tapError((error) => Effect.sync(() => errors.push(error))),
        Effect.catchIf(Schema.is(Declined), ({ limit }) => call("card", 1, `${limit}`)),
        Effect.andThen(conflictOnce),
      ),
    )
    assert.deepStrictEqual([first, sent(), errors.length], ["succeeded", "bank 0, card 1 paid", 2])
  })

  test("a rerun does not start before it has read the recorded calls", function* ({ order, outages }) {
    outages.push(/state = 'succeeded', code/, /set lease_until = /)
    const { first, sent } = yield* order([["refuse"]], ({ call }) =>
      call("bank", 0).pipe(Effect.catch(() => call("card", 1))),
    )
    assert.deepStrictEqual([first, sent(), outages], ["succeeded", "bank 0, card 1 paid", []])
  })

  test("a run that interrupts itself counts as a failed attempt", function* ({ order }) {
    const { first } = yield* order([], ({ run }) => (run === 1 ? Effect.interrupt : Effect.void))
    assert.strictEqual(first, "attempts_exhausted")
  })

  test("a provider that is down is skipped only if no earlier request may have reached it", function* ({ order }) {
    const fallingBack = (fates: ReadonlyArray<Fate>) =>
      order([fates], ({ call }) => call("bank", 0).pipe(Effect.catch(() => call("card", 1))))
    assert.strictEqual((yield* fallingBack(["unreachable"])).sent(), "bank 0, card 1 paid")
    const { retry, sent } = yield* fallingBack(["lose answer", "unreachable"])
    assert.deepStrictEqual([yield* retry, yield* retry], ["attempts_exhausted", "succeeded"])
    assert.strictEqual(sent(), "bank 0 paid, bank 0, bank 0")
  })

  test("a repeat that times out before it is sent leaves the first request in doubt", function* ({ order }) {
    const { retry, sent } = yield* order([["lose answer", "unreachable"]], ({ run, call }) =>
      run === 2
        ? Effect.raceFirst(call("bank", 0), Effect.fail("timeout"))
        : call("bank", 0).pipe(Effect.catch(() => call("card", 1))),
    )
    yield* Effect.replicateEffect(retry, 2)
    assert.strictEqual(sent(), "bank 0 paid, bank 0")
    assert.strictEqual(yield* retry, "succeeded")
  })

  test("a transport error or rate limit of a repeat says nothing about the first request", function* ({ order }) {
    for (const error of [{ _tag: "TransportError" }, { statusCode: 400, code: "rate_limit" }]) {
      const { retry, sent } = yield* order([["lose answer", { error }]], ({ call }) =>
        call("bank", 0).pipe(Effect.catch(() => call("card", 1))),
      )
      assert.deepStrictEqual([yield* retry, sent()], ["attempts_exhausted", "bank 0 paid, bank 0"])
    }
  })

  test("a refused call may be corrected, with a new key, unless a fallback has followed it", function* ({ order }) {
    const alone = yield* order([["refuse"]], ({ run, call }) => call("card", 0, `${run}`))
    assert.deepStrictEqual([yield* alone.retry, alone.sent()], ["succeeded", "card 0, card 1 paid"])
    const followed = yield* order([["refuse"]], ({ run, call, conflictOnce }) =>
      Effect.andThen(call("card", 0, `${run}`).pipe(Effect.catch(() => call("bank", 1))), conflictOnce),
    )
    assert.deepStrictEqual([followed.first, followed.sent()], ["call_diverged", "card 0, bank 1 paid"])
  })

  test("an error that cannot be recorded counts as a failed attempt", function* ({ order }) {
    const error = {
      get body() {
        throw new Error("the body was consumed")
      },
    }
    const { first, reason } = yield* order([[{ error }]], ({ call }) => Effect.ignore(call("lookup", 0)))
    assert.deepStrictEqual([first, yield* reason], ["attempts_exhausted", "the body was consumed"])
  })

  test("a handled failure of the last call is replayed after a conflict", function* ({ order }) {
    const { first, sent } = yield* order([["unreachable"]], ({ call, conflictOnce }) =>
      Effect.andThen(Effect.ignore(call("bank", 0)), conflictOnce),
    )
    assert.deepStrictEqual([first, sent()], ["succeeded", "bank 0"])
  })

  test("no fallback is sent while the call before it may have taken effect", function* ({ order }) {
    for (const fate of ["lose answer", "bad gateway", "garble answer", "hang after", "answer late"] as const) {
      const { reason, retry, sent } = yield* order([[fate]], ({ call }) =>
        withTimeout(call("bank", 0)).pipe(Effect.catch(() => call("card", 1))),
      )
      assert.include(yield* reason, "call bank may have taken effect")
      assert.strictEqual(yield* retry, "succeeded")
      assert.notInclude(sent(), "card")
    }
  })

  test("only a declared refusal allows a fallback, whatever another error says", function* ({ order }) {
    const errors = [new Error("declined"), new Error("HTTP 502"), { status: 402 }, { code: "ECONNREFUSED" }, "no", null]
    for (const error of errors) {
      const { sent, reason } = yield* order([[{ error }]], ({ call }) =>
        call("bank", 0).pipe(Effect.catch(() => call("card", 1))),
      )
      assert.strictEqual(sent(), "bank 0", inspect(error))
      assert.match((yield* reason)!, /^(?!.*\[object).*may have taken effect/)
    }
  })

  test("an action may not ignore an unanswered last call", function* ({ order }) {
    const { first } = yield* order([["hang before"]], ({ call }) => Effect.ignore(withTimeout(call("bank", 0))))
    assert.strictEqual(first, "attempts_exhausted")
  })

  test("a lookup that timed out before another call times out again without being sent", function* ({ order }) {
    const { first, sent } = yield* order([["hang before"]], ({ run, call, conflictOnce }) =>
      Effect.gen(function* () {
        const lookup = call("lookup", 0)
        const found = yield* Effect.isSuccess(withTimeout(run === 1 ? lookup : Effect.timeout(lookup, 1)))
        yield* call("card", 1, `${found}`)
        yield* conflictOnce
      }),
    )
    assert.deepStrictEqual([first, sent()], ["succeeded", "lookup 0, card 1 paid"])
  })

  test("a failure among concurrent calls is retried before the others are sent", function* ({ order }) {
    const { retry, sent } = yield* order([["unreachable"]], ({ call }) =>
      Effect.all([call("bank", 0), call("card", 1)], { concurrency: 2 }),
    )
    assert.deepStrictEqual([yield* retry, sent()], ["succeeded", "bank 0, bank 0 paid, card 1 paid"])
  })

  test("an action's own retry keeps the key of an unanswered call", function* ({ order }) {
    const { first, sent } = yield* order([["lose answer"]], ({ call, conflictOnce }) =>
      Effect.andThen(Effect.retry(call("bank", 0), { times: 1 }), conflictOnce),
    )
    assert.deepStrictEqual([first, sent()], ["succeeded", "bank 0 paid, bank 0"])
  })

  test("a rerun that changes or omits an unanswered call is parked until an operator resolves it", function* ({
    order,
    actions,
  }) {
    const reruns = [({ call }: Run) => call("card", 0), ({ call }: Run) => call("bank", 0, "other"), () => Effect.void]
    for (const rerun of reruns) {
      const { id, retry, ended, sent } = yield* order([["lose request"]], (run) =>
        run.run === 1 ? run.call("bank", 0) : rerun(run),
      )
      assert.deepStrictEqual([yield* retry, sent()], ["outcome_unknown", "bank 0"])
      yield* actions.resolve(id, { done: false })
      assert.strictEqual(yield* ended, "succeeded")
    }
  })

  test("an unhandled refusal parks the delivery, and a retry asks again with a new key", function* ({
    order,
    actions,
  }) {
    const { first, retry, ended, sent, calls, keys } = yield* order([["refuse"], ["refuse", "refuse"]], ({ call }) =>
      call("bank", 0).pipe(Effect.catch(() => call("card", 1))),
    )
    assert.deepStrictEqual([first, yield* retry], ["call_refused", "call_refused"])
    assert.deepInclude((yield* calls)[1], { state: "failed", key: keys()[2]! })
    yield* actions.retryAll({ states: ["parked"] })
    assert.deepStrictEqual([yield* ended, sent()], ["succeeded", "bank 0, card 1, card 2, card 3 paid"])
  })

  test("the key changes after an error that the provider stored under it, and only then", function* ({ order }) {
    const { retry, sent } = yield* order([["error", "lose answer", "unreachable"]], ({ call }) => call("card", 0))
    yield* Effect.replicateEffect(retry, 3)
    assert.strictEqual(sent(), "card 0, card 1 paid, card 1, card 1")
  })

  test("a key's age counts from the first request that may have taken effect", function* ({ order, clock, actions }) {
    const { id, retry, ended, reason, sent } = yield* order(
      [["unreachable", "lose answer", "lose answer"]],
      ({ call }) => call("card", 0),
    )
    for (const [hours, code] of [
      [30, "attempts_exhausted"],
      [13, "attempts_exhausted"],
      [13, "outcome_unknown"],
    ] as const) {
      clock.jump(hours * HOUR_MS)
      assert.strictEqual(yield* retry, code)
    }
    assert.include(yield* reason, "lasts only 86400000 ms")
    yield* actions.resolve(id, { done: true, result: 7 })
    assert.deepStrictEqual([yield* ended, sent()], ["succeeded", "card 0, card 0 paid, card 0"])
  })

  test("a refusal that an older version did not record is not sent again after its fallback", function* ({
    order,
    sql,
  }) {
    const { retry, sent, keys } = yield* order([["refuse"]], ({ call }) =>
      Effect.andThen(call("card", 0).pipe(Effect.catch(() => call("bank", 1))), Effect.fail("later")),
    )
    yield* sql(`delete from blockwatcher_provider_calls where idempotency_key = '${keys()[0]}'`)
    yield* sql(`update blockwatcher_provider_calls set idempotency_key = null where idempotency_key = '${keys()[1]}'`)
    assert.deepStrictEqual([yield* retry, sent()], ["call_diverged", "card 0, bank 1 paid"])
  })

  test("the reason shows why a promise was rejected, without the secrets in URLs", function* ({ order }) {
    const error = new Error("fetch failed", { cause: new Error("no route to https://bank.example/v1/secret?key=1") })
    const { reason } = yield* order([], () => Effect.tryPromise(() => Promise.reject(error)))
    assert.strictEqual(yield* reason, "fetch failed: no route to https://bank.example/***")
  })
})
