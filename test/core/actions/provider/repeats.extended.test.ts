import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, type Scope } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import { EventStore } from "../../../../core/actions/event-store.ts"
import { type Operation, Provider, ProviderRefused } from "../../../../core/actions/define/provider.ts"
import type { PostDefinition } from "../../../../core/actions/provider/post.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { type Answer, respond, startReceiver } from "../../../support/receiver.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { waitFor } from "../../../support/wait.ts"
import { Credit, entities, prepare, start } from "../program.ts"
import { eventFor } from "./orders.ts"

const UUID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/
const HEX = /^[\da-f]{64}$/
const ID = "runtime:1"
const LOST: Answer = { kind: "reset" }
const PAID = respond(200)
const REFUSED = respond(400)
const Withdrawal = eventFor("withdrawal", 1)

/** A bank that gives these answers, and the database of a program that pays one withdrawal through it. */
const exchange = Effect.fnUntraced(function* (...answers: ReadonlyArray<Answer>) {
  const bank = yield* startReceiver()
  bank.next(...answers)
  const databases = {
    name: "runtime",
    storage: layerSqlite({ path: `${yield* temporaryFolder}/state.db` }),
    store: EventStore.layerRuntime({ entities, prepare }),
  }
  const post = (options: Partial<PostDefinition<Schema.Json, Schema.Json>> = {}) =>
    Provider.post({ name: "payout", url: bank.origin, repeat: "keyed", ...options })

  /** Starts a release, which makes one attempt for each retry, and refunds after the errors that `refunds` accepts. */
  const release = Effect.fnUntraced(function* (
    payOut: Operation<Schema.Json, Schema.Json, any, never>,
    { refunds = (error: any): boolean => error instanceof ProviderRefused, ownRetries = 0 } = {},
  ) {
    const pay = Action.make({
      name: "pay",
      on: Withdrawal,
      calls: { payOut },
      retry: { maxAttempts: 1 },
      run: ({ calls, em }) =>
        calls.payOut(null).pipe(
          Effect.retry({ times: ownRetries }),
          Effect.as("paid"),
          Effect.catchIf(refunds, () => Effect.succeed("refunded")),
          Effect.map((id) => em.create(Credit, { id, amount: "" })),
        ),
    })
    const { actions, sql } = yield* start(databases, [pay], { settings: { drainTimeoutMs: 0, retentionMs: 600_000 } })
    const delivery = Effect.orDie(actions.get(ID))
    /** Waits until the delivery rests, and returns what it has booked, or else its code. */
    const ended = Effect.gen(function* () {
      const { code } = yield* waitFor("it rests", delivery, ({ state }) => state !== "waiting" && state !== "running")
      return (yield* sql("select id from credits")).map(({ id }) => id).join() || code
    })
    return {
      actions,
      sql,
      ended,
      withdraw: Effect.andThen(actions.emit(Withdrawal, ""), ended),
      retry: Effect.andThen(actions.retry(ID), ended),
      resolve: (done: boolean) => Effect.andThen(actions.resolve(ID, { done, result: null }), ended),
      shownKey: Effect.flatMap(delivery, (view) => Effect.map(actions.calls([view]), (all) => all.get(ID)![0]!.key)),
    }
  })
  return { bank, post, release, keys: () => bank.requests.map(({ headers }) => `${headers["idempotency-key"]}`) }
})

const test = (name: string, body: () => Effect.fn.Return<void, unknown, Scope.Scope>) =>
  it.live(name, () => Effect.gen(body))

describe("keyFormat", () => {
  test("makes the first key and the next one UUIDs of version 4", function* () {
    const { post, release, keys } = yield* exchange(REFUSED, LOST, PAID)
    const { withdraw, retry, shownKey } = yield* release(post({ keyFormat: "uuid" }), { refunds: () => false })
    assert.deepEqual([yield* withdraw, yield* retry, yield* retry], ["call_refused", "attempts_exhausted", "paid"])
    for (const key of keys()) assert.match(key, UUID)
    const shown = yield* shownKey
    assert.deepEqual(
      keys().map((key) => key === shown),
      [false, true, true],
    )
  })

  for (const [before, after] of [
    ["hex", "uuid"],
    ["uuid", "hex"],
  ] as const) {
    const [old, current] = before === "hex" ? [HEX, UUID] : [UUID, HEX]

    test(`a change to ${after} leaves an unanswered call its key`, function* () {
      const { post, release, keys } = yield* exchange(LOST, REFUSED, PAID)
      yield* Effect.scoped(Effect.flatMap(release(post({ keyFormat: before })), ({ withdraw }) => withdraw))
      const { retry } = yield* release(post({ keyFormat: after, rejectsRepeats: false }), { refunds: () => false })
      assert.deepEqual([yield* retry, yield* retry, keys()[1]], ["call_refused", "paid", keys()[0]])
      assert.match(keys()[0]!, old)
      assert.match(keys()[2]!, current)
    })

    test(`after a change to ${after}, a call that was never to be repeated shows its key and stays parked`, function* () {
      const { post, release, keys } = yield* exchange(LOST)
      const once = post({ keyFormat: before, repeat: "never" })
      yield* Effect.scoped(Effect.flatMap(release(once), ({ withdraw }) => withdraw))
      const { actions, retry, shownKey } = yield* release(post({ keyFormat: after }))
      yield* actions.cancel(ID)
      assert.deepEqual([yield* retry, keys()], ["outcome_unknown", [yield* shownKey]])
      assert.match(keys()[0]!, old)
    })
  }
})

describe("rejectsRepeats", () => {
  /** The row with which 0.12.0 noted that it had taken the rejection of a repeat for a refusal. */
  const REFUSED_REPEAT = `insert into blockwatcher_provider_calls
      (delivery, place, operation, arguments_hash, state, result, idempotency_key, sent_at)
    values ('refused repeats:runtime', 1, 'payout', '', 'refused', 'pay', 'the-key', 0)`

  test("a bulk retry skips a refused repeat of 0.12.0 until it is dismissed", function* () {
    const { post, release } = yield* exchange(REFUSED, PAID)
    const { actions, sql, withdraw } = yield* release(post(), { refunds: () => false })
    assert.strictEqual(yield* withdraw, "call_refused")
    yield* sql(REFUSED_REPEAT)
    const retryAll = actions.retryAll({ states: ["parked"], action: "pay" })
    assert.deepInclude(yield* retryAll, { changed: 0, skipped: 1 })
    yield* actions.dismiss(ID)
    assert.deepInclude(yield* retryAll, { changed: 1 })
  })

  for (const [status, needsNewKey] of [
    [400, false],
    [403, false],
    [404, false],
    [409, false],
    [400, true],
    [500, true],
  ] as const) {
    test(`parks a repeat that gets a ${status}, if needsNewKey says ${needsNewKey}`, function* () {
      const { post, release, keys } = yield* exchange(LOST, respond(status))
      const { actions, withdraw, retry, resolve } = yield* release(post({ needsNewKey: () => needsNewKey }))
      assert.deepEqual([yield* withdraw, yield* retry], ["attempts_exhausted", "outcome_unknown"])
      assert.include(yield* actions.retryAll({ states: ["parked"] }), { changed: 0 })
      assert.deepEqual([yield* resolve(true), keys(), yield* actions.stuck], ["paid", [keys()[0]!, keys()[0]!], []])
    })
  }

  test("parks after a process ended during its call, and an operator ends a real refusal", function* () {
    const { bank, post, release, keys } = yield* exchange({ kind: "hang" }, REFUSED, REFUSED)
    yield* release(post()).pipe(
      Effect.flatMap(({ actions }) => actions.emit(Withdrawal, "")),
      Effect.andThen(bank.waitUntil((requests) => requests.length === 1, 60_000)),
      Effect.scoped,
    )
    const { ended, resolve } = yield* release(post())
    assert.deepEqual([yield* ended, yield* resolve(false), new Set(keys()).size], ["outcome_unknown", "refunded", 2])
  })

  test("parks an action's own retry, although it declares no refusals and catches everything", function* () {
    const { post, release } = yield* exchange(LOST, REFUSED)
    const payOut = { ...post(), refusal: Schema.Never }
    const { withdraw, resolve } = yield* release(payOut, { refunds: () => true, ownRetries: 3 })
    assert.deepEqual([yield* withdraw, yield* resolve(true)], ["outcome_unknown", "paid"])
  })

  test("goes on repeating through an outage and a rate limit, and commits no guess", function* () {
    const { post, release, keys } = yield* exchange(LOST, respond(503), respond(429), LOST, PAID)
    const { withdraw, retry } = yield* release({ ...post(), refusal: Schema.Never }, { refunds: () => true })
    yield* Effect.andThen(withdraw, Effect.replicateEffect(retry, 3))
    assert.deepEqual([yield* retry, new Set(keys()).size], ["paid", 1])
  })

  for (const [rejectsRepeats, first] of [
    [true, 429],
    [undefined, 429],
    [false, 500],
  ] as const) {
    test(`lets a refusal after a ${first} stand without a fault, if it is ${rejectsRepeats}`, function* () {
      const { post, release } = yield* exchange(respond(first), REFUSED)
      const { actions, withdraw, retry } = yield* release(post({ rejectsRepeats }))
      assert.deepEqual([yield* withdraw, yield* retry, yield* actions.stuck], ["attempts_exhausted", "refunded", []])
    })
  }

  test("a refused repeat of 0.12.0 outlives its delivery as a fault, until it is dismissed", function* () {
    const { post, release } = yield* exchange()
    const { actions, sql } = yield* release(post())
    yield* sql(REFUSED_REPEAT)
    const [fault] = yield* actions.stuck
    assert.include(fault, { name: "pay", cause: "action_repeat_refused" })
    assert.match(fault!.text, new RegExp(`${ID} .*payout.*the-key`))
    assert.strictEqual((yield* Effect.flip(actions.dismiss("runtime:2")))._tag, "DeliveryRefused")
    yield* actions.dismiss(ID)
    assert.isEmpty(yield* actions.stuck)
  })

  it("refuses wrong values", () => {
    const wrong: any = { name: "a", url: "http://127.0.0.1", repeat: "never", keyFormat: "UUID", rejectsRepeats: "yes" }
    assert.throws(() => Provider.post(wrong), /keyFormat: must.*rejectsRepeats: must.*rejectsRepeats: applies only/s)
  })
})
