/* Ordinary deploys that could lose or double a payment. Each must be safe, or end in advice that makes it so. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, type Scope } from "effect"
import { EventStore } from "../../../../../core/index.ts"
import { postgresServer } from "../../../../support/postgres-server.ts"
import { resourcesOf } from "../../../../support/runtime.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { Withdrawal } from "../release.ts"
import type { Release } from "./program.ts"
import { startTeam } from "./team.ts"

const postgres = postgresServer()

type Team = Effect.Success<ReturnType<typeof startTeam>>

const test = (name: string, body: (team: Team) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>>) =>
  it.live(name, () =>
    Effect.gen(function* () {
      yield* body(yield* startTeam(yield* postgres.database))
    }),
  )

const IDLE = { settings: { actionConcurrency: 0 } }
const PAY = { pay: ["payout"] }

describe("a monitor that returns to a ledger", () => {
  const BEFORE: Release = { ledgers: { credit: ["usdc"] } }
  const ADDED: Release = { ledgers: { credit: ["usdc", "dai"] } }

  test("leaves a fault after a rollback, whose commands credit the deposits in between", function* (team) {
    const added = yield* team.start({ ...ADDED, prune: true })
    team.deposit("dai", 1)
    team.chain.mine(200)
    assert.strictEqual(yield* added.balance, 1)
    yield* added.stop
    const rolledBack = yield* team.start({ ...BEFORE, prune: true })
    const missedIn = team.deposit("dai", 20)
    team.deposit("usdc", 300)
    assert.strictEqual(yield* rolledBack.balance, 301)
    assert.isEmpty(yield* rolledBack.faults)
    yield* rolledBack.stop

    const again = yield* team.start({ ...ADDED, prune: true })
    const [fault, ...others] = yield* again.faults
    assert.isEmpty(others)
    assert.include(fault, { code: "action_matches_missed", resource: "credit" })
    assert.include(fault!.remedy, `--from ${missedIn - 128}\``)
    team.deposit("dai", 4000)
    assert.strictEqual(yield* again.balance, 4301)
    yield* again.follow(fault!.remedy)
    assert.strictEqual(yield* again.balance, 4321)
    yield* again.stop
    assert.isEmpty(yield* (yield* team.start(ADDED)).faults)
  })

  test("leaves that fault after rolling deploys and a rename, for the blocks since it was first added", function* (team) {
    const first = yield* team.start(BEFORE)
    const notOwed = team.deposit("dai", 1)
    yield* first.untilRead
    const added = yield* team.start(ADDED)
    yield* first.stop
    yield* team.start(BEFORE)
    yield* added.stop
    const again = yield* team.start({ ledgers: { book: ["usdc", "dai"] }, formerly: { book: ["credit"] } })
    const [fault] = yield* again.faults
    assert.include(fault, { code: "action_matches_missed", resource: "book" })
    assert.include(fault!.remedy, `--from ${notOwed + 1}\``)
  })

  test("leaves that fault if the start that brought it back has failed", function* (team) {
    yield* (yield* team.start(ADDED)).stop
    yield* (yield* team.start(BEFORE)).stop
    assert.include(yield* team.refusalOf({ ...ADDED, hasTypo: true }), "eht")
    assert.include((yield* (yield* team.start(ADDED)).faults)[0], { code: "action_matches_missed" })
  })

  test("leaves that fault after a cut that left no note", function* (team) {
    const ledger = yield* team.start(ADDED)
    yield* resourcesOf(ledger.runtime).deleteMonitor("dai")
    yield* ledger.sql("delete from blockwatcher_runs")
    yield* ledger.stop
    const [fault] = yield* (yield* team.start(ADDED)).faults
    assert.include(fault, { code: "action_matches_missed", resource: "credit" })
    assert.include(fault!.text, 'monitor "dai"')
  })

  test("leaves no fault if a worker has started before the process that first defines the monitor", function* (team) {
    for (const release of [BEFORE, ADDED]) {
      yield* team.start({ ...release, isWorker: true })
      const defining = yield* team.start(release)
      const faults = yield* defining.faults
      assert.isEmpty(faults.filter(({ code }) => code === "action_matches_missed"))
    }
  })

  test("leaves no fault if a process with the monitor has run all the time", function* (team) {
    yield* team.start(ADDED)
    yield* (yield* team.start(BEFORE)).stop
    assert.isEmpty(yield* (yield* team.start(ADDED)).faults)
  })
})

describe("retired", () => {
  const WORKER: Release = { service: "worker", payers: PAY }

  for (const [name, program] of Object.entries({
    "a service": { service: "web" },
    "a program without a service": {},
  })) {
    test(`does not end an action that has moved away from ${name}`, function* (team) {
      yield* (yield* team.start({ ...program, payers: PAY })).stop
      const worker = yield* team.start(WORKER)
      const web = yield* team.start({ ...program, retired: ["pay"] })
      assert.match(web.warnings.join("\n"), /action pay: service "worker" runs it.*take it out of retired/)
      yield* worker.stop
      yield* web.withdraw(1, 2)
      yield* (yield* team.start(WORKER)).untilIdle
      assert.sameMembers(team.orders, ["payout 1", "payout 2"])
    })
  }

  test("does not end the action of a service that is killed just after the retiring process has started", function* (team) {
    const worker = yield* team.launch(WORKER)
    const web = yield* team.start({ service: "web", retired: ["pay"] })
    yield* worker.kill
    // Reading the actions makes the process notice the exit.
    yield* web.actions.known
    yield* web.withdraw(1)
    yield* (yield* team.start(WORKER)).untilIdle
    assert.deepStrictEqual(team.orders, ["payout 1"])
  })

  test("does not prune the monitor of a ledger that has moved to another service", function* (team) {
    const ledger = yield* team.start({ service: "ledger", ledgers: { credit: ["usdc"] } })
    const web = yield* team.start({ service: "web", retired: ["credit"], prune: true })
    assert.lengthOf(yield* resourcesOf(web.runtime).monitors, 1)
    team.deposit("usdc", 5)
    assert.strictEqual(yield* ledger.balance, 5)
  })

  test("ends the action of a service that had stopped or was killed before", function* (team) {
    yield* (yield* team.start({ service: "script", payers: { audit: [] } })).stop
    yield* (yield* team.launch(WORKER)).kill
    const web = yield* team.start({ service: "web", retired: ["pay", "audit"] })
    yield* web.withdraw(1)
    assert.strictEqual(yield* web.actions.count({}), 0)
    assert.isEmpty(web.warnings)
  })

  test("still lets a renamed ledger revert what its old name has credited", function* (team) {
    const old = yield* team.start({ ledgers: { credit: ["usdc"] } })
    const block = team.deposit("usdc", 700)
    assert.strictEqual(yield* old.balance, 700)
    yield* old.stop
    const ledgers = { book: ["usdc"] } as const
    yield* (yield* team.start({ ledgers, formerly: { book: ["credit"] } })).stop
    yield* (yield* team.start({ ledgers, retired: ["credit"] })).stop

    const later = yield* team.start({ ledgers, retired: ["credit"] })
    team.chain.reorg(team.chain.head.number - block + 1, { length: 3 })
    yield* later.untilRead
    yield* waitFor("the retraction has run", later.actions.list({ state: "succeeded" }), ({ deliveries }) =>
      deliveries.some(({ kind }) => kind === "retracted"),
    )
    assert.strictEqual(yield* later.balance, 0)
    assert.isEmpty(yield* later.faults)
  })

  test("parks nothing in a rolling deploy that also renames another action", function* (team) {
    const old = yield* team.start({ payers: { ...PAY, mail: ["mail"] } })
    const next = yield* team.start({ payers: { payout: ["payout"] }, formerly: { payout: ["pay"] }, retired: ["mail"] })
    yield* next.withdraw(1)
    yield* old.untilIdle
    assert.sameMembers(team.orders, ["payout 1", "mail 1"])
  })
})

describe("an action that has moved to another service under a new name, without formerly", () => {
  const MOVED: Release = { service: "worker", payers: { payout: ["payout"] } }
  const DECLARED: Release = { ...MOVED, formerly: { payout: ["pay"] } }

  test("pays each withdrawal once if the operator follows the fault", function* (team) {
    const old = yield* team.start({ service: "web", payers: PAY })
    const idle = yield* team.start({ ...MOVED, ...IDLE })
    yield* old.withdraw(1)
    yield* waitFor("the old name has paid", old.actions.count({ state: "succeeded" }), (count) => count === 1)
    yield* Effect.andThen(old.stop, idle.stop)
    const web = yield* team.start({ service: "web" })
    yield* web.withdraw(2, 3)
    // Only the old name gets these two, as if they had come before the new one's first start.
    yield* web.sql("delete from blockwatcher_action_deliveries where action = 'payout' and pk > 2")
    yield* web.withdraw(4)
    yield* web.passHour

    const fault = (yield* web.faults).find(({ resource }) => resource === "pay")
    assert.match(fault!.remedy, /list "pay" in the new action's formerly.*stop/)
    yield* (yield* team.start(DECLARED)).untilIdle
    assert.sameMembers(team.orders, ["payout 1", "payout 2", "payout 3", "payout 4"])
    assert.isEmpty(yield* web.faults)
  })

  test("is told to stop the new action first, and then pays its failed backlog once", function* (team) {
    yield* (yield* team.start({ service: "web", payers: PAY })).stop
    const web = yield* team.start({ service: "web" })
    yield* web.withdraw(1, 2)
    const moved = yield* team.start(MOVED)
    yield* web.withdraw(3, 4)
    yield* waitFor("the new name has paid", web.actions.count({ state: "succeeded" }), (count) => count === 2)
    yield* web.passHour
    yield* waitFor("the old name's have failed", web.actions.count({ state: "failed" }), (count) => count === 4)

    assert.match(yield* team.refusalOf(DECLARED), /if you have moved and renamed the action, stop every process/)
    yield* moved.stop
    const declared = yield* team.start(DECLARED)
    for (const { remedy } of yield* declared.faults) yield* declared.follow(remedy)
    yield* declared.untilIdle
    assert.sameMembers(team.orders, ["payout 1", "payout 2", "payout 3", "payout 4"])
    assert.isEmpty(yield* declared.faults)
  })

  test("leaves a withdrawal that both names have sent to the bank for a decision", function* (team) {
    const old = yield* team.launch({ service: "web", payers: PAY })
    const moved = yield* team.start(MOVED)
    yield* moved.withdraw(1)
    yield* old.untilPrinted("the bank has got payout 1")
    yield* old.kill
    yield* waitFor("the new name has paid", moved.actions.count({ state: "succeeded" }), (count) => count === 1)
    yield* moved.stop

    const declared = yield* team.start(DECLARED)
    yield* declared.untilIdle
    assert.deepStrictEqual(team.orders, ["payout 1"])
    const [parked] = (yield* declared.actions.list({ state: "parked" })).deliveries
    assert.include(declared.warnings.join("\n"), parked!.id)
    assert.include((yield* declared.faults)[0]!.remedy, "`blockwatcher actions list --action pay --state parked`")
  })

  test("advises a retry for a withdrawal that both names have sent, and that the bank has not paid", function* (team) {
    const old = yield* team.launch({ service: "web", payers: PAY })
    const moved = yield* team.launch(MOVED)
    const api = yield* team.start({ service: "api" })
    yield* api.withdraw(1)
    for (const process of [old, moved]) yield* process.untilPrinted("the bank has got payout 1")
    for (const process of [old, moved]) yield* process.kill

    const declared = yield* team.start(DECLARED)
    const { deliveries } = yield* declared.actions.list({ state: "parked" })
    assert.lengthOf(deliveries, 2)
    const remedies = (yield* declared.faults).map(({ remedy }) => remedy)
    assert.isNotEmpty(remedies)
    for (const advice of [declared.warnings.join("\n"), ...remedies]) {
      assert.include(advice, "has succeeded, retry one of them by its id")
    }
    yield* declared.actions.retry(deliveries[0]!.id)
    yield* declared.actions.cancel(deliveries[1]!.id)
    yield* declared.untilIdle
    assert.deepStrictEqual(team.orders, ["payout 1"])
    assert.isEmpty(yield* declared.faults)
  })

  test("parks a second delivery that a worker on another host was killed in, once its lease expires", function* (team) {
    const old = yield* team.launch({ service: "web", payers: PAY })
    const moved = yield* team.start(MOVED)
    yield* moved.withdraw(1)
    yield* old.untilPrinted("the bank has got payout 1")
    yield* waitFor("the new name has paid", moved.actions.count({ state: "succeeded" }), (count) => count === 1)
    yield* moved.sql("update blockwatcher_action_deliveries set holder = 'another-host' where state = 'running'")
    yield* Effect.andThen(old.kill, moved.stop)

    const declared = yield* team.start(DECLARED)
    assert.strictEqual(yield* declared.actions.count({ state: "running" }), 1)
    yield* declared.passHour
    yield* declared.untilIdle
    assert.deepStrictEqual(team.orders, ["payout 1"])
    assert.strictEqual(yield* declared.actions.count({ action: "pay", state: "parked" }), 1)
  })

  test("forwards a deposit once that one name has handled while the other waited for confirmations", function* (team) {
    yield* (yield* team.start({ service: "web", forwarders: { forward: 5 } })).stop
    const release = { service: "worker", forwarders: { sweep: 0 } }
    const moved = yield* team.start(release)
    team.deposit("usdc", 7)
    yield* waitFor("the new name has run", moved.actions.count({ state: "succeeded" }), (count) => count === 1)
    yield* moved.stop

    const declared = yield* team.start({ ...release, formerly: { sweep: ["forward"] } })
    team.chain.mine(6)
    yield* waitFor("the old name has its delivery", declared.actions.count({}), (count) => count === 2)
    yield* declared.untilIdle
    assert.deepStrictEqual(team.orders, ["forward 7"])
  })

  test("pays a withdrawal once whose transaction was open during the start", function* (team) {
    yield* (yield* team.start({ service: "web", payers: PAY })).stop
    yield* (yield* team.start(MOVED)).stop
    const api = yield* team.start({ service: "api" })
    const em = Context.get(api.runtime, EventStore).orm.em.fork()
    yield* wait(() => em.begin())
    yield* api.actions.emit(Withdrawal, 1, { em })

    // A later start must also know that the names were joined late.
    yield* (yield* team.start(DECLARED)).stop
    const declared = yield* team.start(DECLARED)
    yield* wait(() => em.commit())
    yield* declared.untilIdle
    assert.strictEqual(yield* declared.actions.count({}), 2)
    assert.deepStrictEqual(team.orders, ["payout 1"])
  })

  test("parks a withdrawal that was cancelled under the new name only, until the operator retries it", function* (team) {
    yield* (yield* team.start({ service: "web", payers: PAY })).stop
    const idle = yield* team.start({ ...MOVED, ...IDLE })
    yield* idle.withdraw(1)
    const [unwanted] = (yield* idle.actions.list({ action: "payout" })).deliveries
    yield* idle.actions.cancel(unwanted!.id)
    yield* idle.stop

    const declared = yield* team.start(DECLARED)
    yield* declared.untilIdle
    assert.isEmpty(team.orders)
    const [parked] = (yield* declared.actions.list({ state: "parked" })).deliveries
    assert.include(parked!.reason, "was cancelled")
    assert.include((yield* declared.faults)[0]!.remedy, "cancelled on purpose")

    yield* declared.actions.retry(parked!.id)
    yield* declared.untilIdle
    assert.deepStrictEqual(team.orders, ["payout 1"])
  })
})

test("a process without actions counts the calls in which a worker was killed, once their leases have expired", function* (team) {
  const web = yield* team.start({ service: "web" })
  const worker = yield* team.launch({ service: "worker", payers: PAY })
  yield* web.withdraw(1, 2)
  for (const order of ["payout 1", "payout 2"]) yield* worker.untilPrinted(`the bank has got ${order}`)
  yield* worker.kill
  assert.isEmpty(yield* web.faults)

  yield* web.passHour
  const [fault] = yield* web.faults
  assert.include(fault, { cause: "action_missing", resource: "pay" })
  assert.include(fault!.text, "2 running deliveries whose lease has expired")
  assert.include(yield* web.actions.retire("pay", { dryRun: true }), { cancelled: 0, spared: 2 })
  assert.strictEqual(yield* web.actions.count({ state: "running" }), 2)
  assert.include(yield* web.actions.retire("pay"), { cancelled: 0, spared: 2 })
  assert.strictEqual(yield* web.actions.count({ state: "parked" }), 2)
  assert.deepStrictEqual(
    (yield* web.faults).map(({ cause }) => cause),
    ["action_parked"],
  )
})

test("retiring parks the payouts of a worker that was just killed, and they are paid once if the action returns", function* (team) {
  const web = yield* team.start({ service: "web" })
  const worker = yield* team.launch({ service: "worker", payers: PAY })
  yield* web.withdraw(1, 2)
  for (const order of ["payout 1", "payout 2"]) yield* worker.untilPrinted(`the bank has got ${order}`)
  yield* worker.kill
  assert.include(yield* web.actions.retire("pay"), { cancelled: 0, spared: 2 })
  const { deliveries } = yield* web.actions.list({ state: "parked" })
  assert.lengthOf(deliveries, 2)
  assert.include(deliveries[0]!.reason, "check with the provider")

  const back = yield* team.start({ service: "worker", payers: PAY })
  yield* back.actions.retryAll({ states: ["parked"] })
  yield* back.untilIdle
  assert.sameMembers(team.orders, ["payout 1", "payout 2"])
})

test("a payout that waits again after its action was retired has a fault, although no process has actions", function* (team) {
  const web = yield* team.start({ service: "web" })
  const worker = yield* team.launch({ service: "worker", payers: PAY })
  yield* web.withdraw(1)
  yield* worker.untilPrinted("the bank has got payout 1")
  yield* worker.kill
  yield* web.actions.retire("pay")
  yield* web.actions.retryAll({ states: ["parked"] })
  yield* web.passHour
  assert.include((yield* web.faults)[0], { cause: "action_missing", resource: "pay" })
})

test("a service that starts with the action of another running service warns once, and a replica does not", function* (team) {
  const first = yield* team.start({ service: "billing", payers: { notify: ["invoice"] } })
  const replica = yield* team.start({ service: "billing", payers: { notify: ["invoice"] } })
  const other = yield* team.start({ service: "support", payers: { notify: ["ticket"] } })
  assert.isEmpty([...first.warnings, ...replica.warnings])
  assert.lengthOf(other.warnings, 1)
  assert.match(other.warnings[0]!, /action notify: the services "support" and "billing" share its events.*move/)

  for (const { stop } of [first, replica]) yield* stop
  assert.isEmpty((yield* team.start({ service: "support", payers: { notify: ["ticket"] } })).warnings)
})

test("two actions that are merged as the refusal of formerly advises charge each fee once", function* (team) {
  const merged = { payers: { pay: ["payout", "fee"] } }
  const old = yield* team.start({ payers: { ...PAY, fee: ["fee"] } })
  yield* old.withdraw(1, 2)
  const advice = yield* team.refusalOf({ ...merged, formerly: { pay: ["fee"] } })
  assert.match(advice, /finish their deliveries, stop the old release, and only then start .* retired/)

  yield* old.untilIdle
  yield* old.stop
  const web = yield* team.start({})
  yield* web.withdraw(3)
  const next = yield* team.start({ ...merged, retired: ["fee"] })
  yield* next.withdraw(4)
  yield* waitFor("all are paid", next.actions.count({ action: "pay", state: "succeeded" }), (count) => count === 4)
  assert.sameMembers(
    team.orders,
    [1, 2, 3, 4].flatMap((amount) => [`payout ${amount}`, `fee ${amount}`]),
  )
})
