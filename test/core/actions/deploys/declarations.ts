import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Logger } from "effect"
import { endOf, type Fault, Resources, Seeds } from "../../../../core/index.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { type NewStorage, testsOn } from "./fixture.ts"
import type { Release } from "./release.ts"

const IDLE = { settings: { actionConcurrency: 0 } }
/** A process that renews its announcement, and so learns of the others, four times a second. */
const PROMPT = { settings: { unknownActionTimeoutMs: 1_000 } }

const OLD = { ledgers: { credit: ["usdc"] }, payers: ["pay"] }
const RENAMED = { ledgers: { book: ["usdc"] }, payers: ["payout"], formerly: { book: ["credit"], payout: ["pay"] } }

const messageOf = (failing: Effect.Effect<unknown, unknown, any>) =>
  Effect.map(Effect.flip(failing), (error) => (error as Error).message) as Effect.Effect<string, unknown>

const codesOf = (faults: ReadonlyArray<Fault>) =>
  faults.map(({ resource, code, cause }) => `${resource} ${code ?? cause}`)

const USDC = { id: "usdc", network: "test", selector: { name: "usdc" } }
const SEED_WITHOUT_SINKS = [{ kind: "monitor", path: "monitors/usdc.json", text: JSON.stringify(USDC) }] as const

/** The changes by which a running process can take the monitor `usdc` from its actions. */
const CUTS: Readonly<Record<string, Effect.Effect<unknown, unknown, Resources | Seeds>>> = {
  deleteMonitor: Resources.use((resources) => resources.deleteMonitor("usdc")),
  updateMonitor: Resources.use((resources) => resources.updateMonitor({ id: "usdc", sinks: [] })),
  applySeeds: Resources.use((resources) => resources.applySeeds(SEED_WITHOUT_SINKS)),
  "a reload of seeds": Seeds.use((seeds) => seeds.apply(SEED_WITHOUT_SINKS)),
}

/** The tests of `service`, `formerly` and `retired`, and of programs that lack them. */
export const declarations = (newStorage: NewStorage): void => {
  const test = testsOn(newStorage)

  test("two services both get an event and a match, whichever stores it", function* (start) {
    const a = yield* start({ service: "a", ledgers: { show: ["usdc"] }, payers: ["mail"] })
    const b = yield* start({ service: "b", ...OLD })
    yield* Effect.all([a.mine(), a.mine("usdc"), a.withdraw(1), b.withdraw(1)])
    yield* a.expectBooked({ show: 1, credit: 1, mail: 2, pay: 2 })
    assert.isEmpty(yield* a.faults)
  })

  for (const [how, split] of Object.entries({
    "leaves out": {},
    prunes: { prune: true },
    "lists without sinks": { watched: ["usdc"] },
  })) {
    test(`after a split, a watcher that ${how} the monitor of a stopped ledger still feeds it`, function* (start) {
      const ledgers = { credit: ["usdc"] }
      const whole = yield* start({ ledgers })
      yield* Effect.all([whole.mine(), whole.mine("usdc"), whole.expectBooked({ credit: 1 }), whole.stop])
      const first = yield* start({ service: "watcher", ...split })
      yield* first.mine("usdc")
      const worker = yield* start({ service: "worker", ledgers })
      yield* Effect.all([worker.expectBooked({ credit: 2 }), worker.stop, first.stop])

      const watcher = yield* start({ service: "watcher", ...split })
      yield* watcher.mine("usdc")
      const back = yield* start({ service: "worker", ledgers })
      yield* back.expectBooked({ credit: 3 })
      assert.isEmpty([...(yield* watcher.allFaults), ...(yield* back.allFaults)])
    })
  }

  test("a program without a service says which action it cuts off, and how to keep it", function* (start) {
    yield* (yield* start({ ledgers: { credit: ["usdc"] } })).stop
    const left = yield* start({})
    assert.include((yield* left.allFaults).find(({ cause }) => cause === "resource_left_over")?.remedy, "`service`")
    yield* left.stop
    for (const release of [{ watched: ["usdc"] }, { prune: true }]) {
      yield* (yield* start({ ledgers: { credit: ["usdc"] } })).stop
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      yield* (yield* Effect.provide(start(release), logger)).stop
      assert.match(lines.join("\n"), /action credit gets no more matches of monitor usdc.*`service`/)
    }
  })

  for (const [how, cut] of Object.entries({ pruned: { prune: true }, "listed without sinks": { watched: ["usdc"] } })) {
    test(`a ledger whose monitor another program has ${how} keeps a fault until it is dismissed`, function* (start, feed) {
      const ledgers = { credit: ["usdc", "dai"] }
      const whole = yield* start({ ledgers })
      feed.append(...Array.from({ length: 199 }, () => []))
      yield* Effect.andThen(whole.mine(), whole.stop)
      const watcher = yield* start(cut)
      yield* watcher.mine("usdc")
      yield* (yield* start({ ledgers })).stop

      const ledger = yield* start({ ledgers })
      const [fault, ...others] = yield* ledger.faults
      assert.isEmpty(others)
      assert.include(fault, { code: "action_matches_missed", resource: "credit", severity: "critical" })
      assert.include(fault!.text, 'monitor "usdc"')
      assert.include(fault!.remedy, "run `blockwatcher reconcile --network test --action credit --from 73` once")
      yield* ledger.actions.dismiss("credit")
      yield* ledger.stop
      assert.isEmpty(yield* (yield* start({ ledgers })).faults)
    })
  }

  for (const [how, cut] of Object.entries(CUTS)) {
    test(`a stopped ledger has missed matches if another process has cut it off with ${how}`, function* (start) {
      const release = { service: "ledger", ledgers: { credit: ["usdc"] } }
      yield* (yield* start(release)).stop
      const watcher = yield* start({ service: "watcher" })
      yield* Effect.provide(cut, watcher.context)
      yield* watcher.mine("usdc")
      assert.deepEqual(codesOf(yield* (yield* start(release)).faults), ["credit action_matches_missed"])
    })
  }

  test("a ledger that has deleted its own monitor has missed matches once its restart has restored that", function* (start) {
    const release = { ledgers: { credit: ["usdc"] } }
    const ledger = yield* start(release)
    yield* Context.get(ledger.context, Resources).deleteMonitor("usdc")
    yield* Effect.andThen(ledger.mine("usdc"), ledger.stop)
    assert.deepEqual(codesOf(yield* (yield* start(release)).faults), ["credit action_matches_missed"])
  })

  test("a stopped ledger has missed matches if its route is deleted, but not if that has only replaced its sink", function* (start) {
    const release = { service: "ledger", ledgers: { credit: ["usdc", "dai"] } }
    yield* (yield* start(release)).stop
    const resources = Context.get((yield* start({ service: "watcher" })).context, Resources)
    for (const id of ["usdc", "dai"]) {
      yield* resources.putRoute({ id, match: { monitors: [id] }, sinks: ["actions"] })
      yield* resources.updateMonitor({ id, sinks: [] })
    }
    yield* resources.deleteRoute("usdc")
    const [fault] = yield* (yield* start(release)).faults
    assert.include(fault?.text, 'monitor "usdc"')
    assert.notInclude(fault?.text, "dai")
  })

  test("a running ledger that is cut off is blind, and has missed matches after its restart, also under a new name", function* (start) {
    const secondNetwork = {}
    const whole = yield* start({ ledgers: { credit: ["usdc"] }, secondNetwork })
    yield* (yield* start({ watched: ["usdc"], secondNetwork })).stop
    yield* waitFor("it is only blind", whole.faults, (faults) => codesOf(faults).join() === "credit action_blind")
    yield* whole.stop
    const renamed = yield* start({ ledgers: { book: ["usdc"] }, formerly: { book: ["credit"] }, secondNetwork })
    assert.deepEqual(codesOf(yield* renamed.faults), ["book action_matches_missed"])
  })

  test("a ledger has missed matches if another program has pruned its network too", function* (start) {
    const release = { ledgers: { credit: ["usdc"] }, secondNetwork: {} }
    yield* (yield* start(release)).stop
    yield* (yield* start({ prune: true })).stop
    assert.deepEqual(codesOf(yield* (yield* start(release)).faults), ["credit action_matches_missed"])
  })

  test("a ledger that is named after its monitor has missed matches if another program has pruned that and added one for the same events", function* (start) {
    const release = { ledgers: { usdc: ["usdc"] } }
    yield* (yield* start(release)).stop
    yield* (yield* start({ watched: ["usdc-2"], prune: true })).stop
    assert.deepEqual(codesOf(yield* (yield* start(release)).faults), ["usdc action_matches_missed"])
  })

  test("a ledger has missed matches if it has started during the start that prunes its monitor", function* (start) {
    const release = { ledgers: { credit: ["usdc"] } }
    const [isStoring, mayStore] = [yield* Latch.make(), yield* Latch.make()]
    const starting = yield* Effect.forkScoped(
      start({ watched: ["dai"], prune: true }, { beforeChange: Effect.andThen(isStoring.open, mayStore.await) }),
    )
    yield* isStoring.await
    yield* (yield* start(release)).stop
    yield* mayStore.open
    yield* (yield* Fiber.join(starting)).stop
    assert.deepEqual(codesOf(yield* (yield* start(release)).faults), ["credit action_matches_missed"])
  })

  test("an action that has left a pruned monitor has missed nothing when that returns for another", function* (start) {
    yield* (yield* start({ ledgers: { credit: ["usdc", "dai"] } })).stop
    yield* (yield* start({ prune: true })).stop
    const both = yield* start({ ledgers: { credit: ["eth"], show: ["dai"] } })
    assert.notInclude(codesOf(yield* both.faults).join(), "action_matches_missed")
  })

  test("an action that was dropped with its monitor shows no missed matches while it stays away", function* (start) {
    yield* (yield* start({ ledgers: { credit: ["usdc"] } })).stop
    yield* (yield* start({ prune: true })).stop
    const other = yield* start({ service: "other", ledgers: { show: ["usdc"] } })
    assert.notInclude(codesOf(yield* other.faults).join(), "action_matches_missed")
  })

  test("a monitor that is added, or that returns with a rollback or a retired action, has missed nothing", function* (start) {
    for (const release of [
      { ledgers: { credit: ["usdc"] } },
      { ledgers: { credit: ["usdc", "dai"] } },
      { ledgers: { credit: ["usdc-2"] } },
      { ledgers: { credit: ["usdc"] } },
      { retired: ["credit"] },
      { ledgers: { credit: ["usdc"] } },
      { ledgers: { usdc: ["usdc"] }, retired: ["credit"] },
      { ledgers: { "usdc-2": ["usdc-2"] } },
      { ledgers: { usdc: ["usdc"] } },
    ]) {
      const running = yield* start({ ...release, prune: true })
      yield* running.mine()
      assert.notInclude(codesOf(yield* running.faults).join(), "action_matches_missed", JSON.stringify(release))
      yield* running.stop
    }
  })

  test("a service prunes the monitor of an action that it has taken over, renamed or retired", function* (start) {
    yield* (yield* start({ service: "old", ledgers: { credit: ["usdc"], show: ["dai"], mail: ["eth"] } })).stop
    const next = yield* start({
      service: "new",
      ledgers: { credit: ["usdc-2"], list: ["dai-2"] },
      formerly: { list: ["show"] },
      retired: ["mail"],
      prune: true,
    })
    const monitors = yield* Context.get(next.context, Resources).monitors
    assert.sameMembers(
      monitors.map(({ id }) => id),
      ["usdc-2", "dai-2"],
    )
  })

  test("a script of its own service parks no payout, and its action is retired after it", function* (start) {
    const worker = yield* start({ service: "worker", payers: ["pay"] })
    const script = yield* start({ service: "script", payers: ["audit"] })
    yield* Effect.andThen(script.withdraw(2), worker.expectBooked({ pay: 2, audit: 2 }))
    assert.include(yield* messageOf(worker.actions.retire("audit")), "has it; deploy a release without it first")
    yield* Effect.andThen(script.stop, worker.withdraw(1))
    assert.deepInclude(yield* worker.actions.retire("audit"), { cancelled: 1, spared: 0, warning: null })
    assert.strictEqual((yield* worker.actions.list({ state: "cancelled" })).deliveries[0]?.code, "unknown_action")
    yield* Effect.andThen(worker.withdraw(1), worker.expectBooked({ pay: 4, audit: 2 }))
    assert.strictEqual(yield* worker.actions.count({}), 7)

    yield* (yield* start({ service: "script", payers: ["audit"] })).stop
    yield* worker.withdraw(1)
    assert.strictEqual(yield* worker.actions.count({ action: "audit", state: "waiting" }), 1)
  })

  test("a rename runs the backlog and reverts the credits of the old names, and so does its rollback", function* (start, feed) {
    const old = yield* start(OLD)
    yield* Effect.all([old.mine(), old.mine("usdc"), old.expectBooked({ credit: 1 }), old.stop])
    const idle = yield* start({ ...OLD, ...IDLE })
    yield* Effect.all([idle.mine("usdc"), idle.withdraw(1), idle.stop])

    const renamed = yield* start(RENAMED)
    yield* renamed.expectBooked({ credit: 1, book: 1, payout: 1 })
    feed.fork(1, "other", [], [])
    yield* renamed.mine("usdc")
    yield* Effect.andThen(renamed.expectBooked({ credit: 1, book: 0, payout: 1 }), renamed.stop)
    const last = yield* start({ ...RENAMED, ...IDLE })
    yield* Effect.andThen(last.withdraw(1), last.stop)

    const back = yield* start(OLD)
    feed.fork(3, "third", [])
    yield* Effect.andThen(back.mine(), back.withdraw(1))
    yield* back.expectBooked({ credit: 0, book: 0, payout: 1, pay: 2 })
    assert.isEmpty(yield* back.faults)
  })

  test("a match that returns after a rename is applied once, and reverted although its event is pruned", function* (start, feed) {
    const old = yield* start(OLD)
    yield* Effect.all([old.mine(), old.mine("usdc"), old.expectBooked({ credit: 1 }), old.stop])
    const renamed = yield* start(RENAMED)
    yield* Context.get(renamed.context, Resources).rewindNetwork("test", endOf(1))
    yield* Effect.andThen(renamed.mine(), renamed.untilCount("succeeded", 3))
    const [row] = yield* renamed.sql("select sum(cast(amount as integer)) as sum from credits")
    assert.strictEqual(Number(row.sum), 1)
    for (const table of ["action_deliveries", "events"]) yield* renamed.sql(`delete from blockwatcher_${table}`)
    feed.fork(1, "other", [], [])
    yield* renamed.mine()
    yield* waitFor(
      "it is reverted",
      renamed.sql("select 1 from blockwatcher_applied_matches"),
      (rows) => rows.length === 0,
    )
  })

  test("a ledger that no longer lists its former name still reverts what it has applied", function* (start, feed) {
    const renamed = yield* start(RENAMED)
    yield* Effect.all([renamed.mine(), renamed.mine("usdc"), renamed.expectBooked({ book: 1 }), renamed.stop])
    yield* (yield* start({ ...RENAMED, formerly: {} })).stop
    const later = yield* start({ ...RENAMED, formerly: {} })
    feed.fork(1, "other", [])
    yield* Effect.all([later.mine(), later.expectBooked({ book: 0 }), later.passHour])
    assert.isEmpty(yield* later.faults)
  })

  test("a rolling rename runs each event once, and the old release finishes the work of a withdrawn canary", function* (start) {
    const web = yield* start({})
    const old = yield* start({ payers: ["pay"], ...PROMPT })
    const canary = yield* start({ payers: ["payout"], formerly: { payout: ["pay"] }, ...IDLE })
    yield* Effect.all([old.withdraw(1), canary.withdraw(1), web.withdraw(1), canary.stop, web.withdraw(1)])
    yield* old.expectBooked({ pay: 4 })
    assert.deepStrictEqual(
      yield* old.deliveries,
      ["pay", "payout", "payout", "pay"].map((name) => `${name} succeeded`),
    )
    assert.isEmpty(yield* web.faults)
    assert.include(yield* messageOf(web.actions.retire("payout")), "has it")
  })

  test("matches that wait under a former name keep its successor's confirmations, at any owner", function* (start) {
    const web = yield* start({ service: "web" })
    const old = yield* start({ ledgers: { credit: ["usdc"] }, confirmations: 1 })
    yield* Effect.all([web.untilWatching, web.mine("usdc"), old.stop])
    yield* start({ ledgers: { book: ["usdc"] }, formerly: { book: ["credit"] }, confirmations: 3 })
    yield* Effect.replicateEffect(web.mine(), 2)
    assert.strictEqual(yield* web.actions.count({}), 0)
    yield* Effect.andThen(web.mine(), web.untilCount("succeeded", 1))
    assert.isEmpty(yield* web.allFaults)
  })

  test("a rolling drop leaves no fault: the backlog waits for a rollback, and is then cancelled", function* (start) {
    const kept = { payers: ["pay"], ledgers: { credit: ["usdc"] }, confirmations: 5 }
    const next = yield* start({ ...kept, retired: ["mail", "show"], ...PROMPT })
    const old = yield* start({
      ...kept,
      payers: ["pay", "mail"],
      ledgers: { credit: ["usdc"], show: ["usdc"] },
      ...IDLE,
    })
    yield* Effect.all([next.mine(), next.mine("usdc"), old.withdraw(1), next.withdraw(1), old.stop, next.withdraw(1)])
    yield* next.untilCount("cancelled", 2)
    const unconfirmed = next.sql("select sink from deliveries where state = 'unconfirmed'")
    yield* waitFor("only the kept action waits", unconfirmed, (rows) => rows.length === 1)
    yield* Effect.andThen(Effect.replicateEffect(next.mine(), 5), next.untilCount("succeeded", 4))
    yield* next.expectBooked({ pay: 3, credit: 1 })
    assert.isEmpty(yield* next.allFaults)
  })

  test("a withdrawn canary does not retire the action of the worker that has outlasted it", function* (start) {
    const web = yield* start({})
    const worker = yield* start({ payers: ["pay", "mail"], ...PROMPT })
    yield* (yield* start({ payers: ["pay"], retired: ["mail"], ...PROMPT })).stop
    yield* worker.untilOutlasted
    yield* Effect.andThen(worker.stop, web.withdraw(1))
    assert.sameMembers(yield* web.deliveries, ["pay waiting", "mail waiting"])
  })

  test("a web process and a worker that declare nothing restart together, and park nothing", function* (start) {
    const [web, worker] = [{ payers: ["mail"] }, { payers: ["pay", "mail"] }]
    const running = [yield* start(web), yield* start(worker)]
    yield* running[0]!.withdraw(1)
    yield* running[0]!.expectBooked({ pay: 1, mail: 1 })
    for (const { stop } of running) yield* stop
    const restarted = yield* start(web)
    yield* Effect.andThen(restarted.withdraw(1), start(worker))
    yield* restarted.expectBooked({ pay: 2, mail: 2 })
  })

  test("another service ends no monitor of an action with the same name, and not one that starts after its drop", function* (start) {
    const other = yield* start({ service: "other", ledgers: { credit: ["dai"] }, retired: ["mail"] })
    yield* (yield* start({ service: "eth", ledgers: { credit: ["usdc"] }, payers: ["mail"] })).stop
    yield* start({ service: "nightly", ledgers: { credit: ["dai"] } })
    yield* Effect.all([other.untilWatching, other.mine("usdc"), other.withdraw(1)])
    assert.deepStrictEqual(yield* other.deliveries, ["credit waiting", "mail waiting"])
  })

  test("a sleeping worker keeps the monitors that another service lacks, whatever else starts or is retired", function* (start) {
    const web = yield* start({ service: "web" })
    yield* (yield* start({ service: "script", payers: ["audit"] })).stop
    yield* (yield* start({ service: "worker", ledgers: { credit: ["usdc", "dai"] } })).stop
    yield* (yield* start({ service: "nightly", ledgers: { credit: ["dai"] } })).stop
    yield* Effect.all([web.actions.retire("audit"), web.untilWatching, web.mine("usdc")])
    assert.deepStrictEqual(yield* web.deliveries, ["credit waiting"])
    yield* Effect.andThen(start({ payers: ["mail"] }), web.mine("usdc"))
    assert.deepStrictEqual(yield* web.deliveries, ["credit waiting", "credit waiting"])
  })

  test("an action is retired under all its names, by the one that ran last", function* (start) {
    const web = yield* start({})
    const old = yield* start({ payers: ["pay"], ...PROMPT })
    yield* (yield* start({ payers: ["payout"], formerly: { payout: ["pay"] }, ...PROMPT })).stop
    yield* Effect.andThen(old.untilOutlasted, old.stop)
    assert.include(yield* messageOf(web.actions.retire("payout")), 'another name of the action "pay"')
    yield* Effect.andThen(web.actions.retire("pay"), web.withdraw(1))
    assert.isEmpty(yield* web.deliveries)
  })

  test("the monitor of a retired action does not stop a process that declares nothing", function* (start) {
    const web = yield* start({})
    yield* (yield* start({ ledgers: { credit: ["usdc"], show: ["dai"] } })).stop
    yield* start({ ledgers: { credit: ["usdc"] }, retired: ["show"] })
    yield* Effect.all([web.untilWatching, web.mine("usdc", "dai"), web.expectBooked({ credit: 1 })])
    assert.isEmpty((yield* web.allFaults).filter(({ kind }) => kind === "sink"))
  })

  test("a program that is split by a stop and start misses nothing", function* (start) {
    const whole = yield* start({ ledgers: { credit: ["usdc"] }, confirmations: 1, payers: ["pay", "mail"] })
    yield* Effect.all([whole.mine(), whole.mine("usdc"), whole.stop])
    const web = yield* start({ service: "web", payers: ["mail"] })
    yield* Effect.all([web.mine("usdc"), web.mine(), web.withdraw(1)])
    yield* start({ service: "worker", ...OLD, confirmations: 1 })
    yield* Effect.andThen(web.withdraw(1), web.untilCount("succeeded", 6))
    yield* web.expectBooked({ credit: 2, pay: 2, mail: 2 })
    assert.isEmpty(yield* web.faults)
  })

  test("a renamed release that is dead for an hour beside the old one needs no command", function* (start) {
    const old = yield* start(OLD)
    yield* (yield* start(RENAMED)).stop
    yield* Effect.all([old.passHour, old.mine(), old.mine("usdc"), old.withdraw(1)])
    yield* old.expectBooked({ credit: 1, pay: 1 })
    yield* start(RENAMED)
    assert.deepStrictEqual(yield* old.deliveries, ["credit succeeded", "pay succeeded"])
    assert.isEmpty(yield* old.faults)
  })

  test("an undeclared drop costs one warning, which retiring ends without forgetting the applied matches", function* (start, feed) {
    const old = yield* start({ ledgers: { credit: ["usdc"], show: ["usdc", "dai"] } })
    yield* Effect.all([old.mine(), old.mine("usdc"), old.expectBooked({ credit: 1, show: 1 }), old.stop])
    const next = yield* start({ ledgers: { credit: ["usdc"] } })
    yield* Effect.all([next.mine("usdc", "dai"), next.passHour, next.untilCount("failed", 1)])
    const [fault, ...others] = yield* next.faults
    assert.isEmpty(others)
    assert.deepInclude(fault, { cause: "action_missing", severity: "warning", resource: "show" })
    assert.match(fault!.text, /1 parked delivery and 1 failed delivery and applied matches/)
    assert.match(fault!.remedy, /retry .*--state parked.*retry .*--state failed.*formerly.*actions retire show/)

    assert.match(yield* messageOf(next.actions.retire("show")), /applied matches.*formerly.*--force/)
    assert.include(yield* messageOf(next.actions.retire("show", { dryrun: true } as {})), "its only options")
    assert.deepInclude(yield* next.actions.retire("show", { dryRun: true }), { cancelled: 2 })
    assert.lengthOf(yield* next.faults, 1)
    assert.deepInclude(yield* next.actions.retire("show", { force: true }), { cancelled: 2 })
    assert.isEmpty(yield* next.faults)
    assert.lengthOf(yield* next.sql("select 1 from blockwatcher_applied_matches where action = 'show'"), 1)
    feed.fork(1, "other", [], [])
    yield* Effect.all([next.mine("usdc"), next.passHour])
    yield* next.expectBooked({ credit: 1, show: 1 })
    assert.isEmpty(yield* next.faults)
  })

  test("a process that runs no action warns of a worker that stays down, whose deliveries still wait", function* (start) {
    const web = yield* start({})
    yield* (yield* start({ payers: ["pay"] })).stop
    yield* web.withdraw(1)
    assert.isEmpty(yield* web.faults)
    yield* web.passHour
    assert.deepInclude((yield* web.faults)[0], { cause: "action_missing", resource: "pay" })
    yield* start({ payers: ["pay"] })
    yield* web.expectBooked({ pay: 1 })
  })

  test("declaring a rename late cancels its parked duplicates", function* (start) {
    yield* (yield* start({ payers: ["pay"] })).stop
    const undeclared = yield* start({ payers: ["payout"] })
    yield* Effect.all([undeclared.withdraw(2), undeclared.expectBooked({ payout: 2 }), undeclared.stop])
    const declared = yield* start({ payers: ["payout"], formerly: { payout: ["pay"] } })
    yield* Effect.andThen(declared.untilCount("cancelled", 2), declared.expectBooked({ payout: 2 }))
    assert.isEmpty(yield* declared.faults)
  })

  test("a process that declares nothing waits while a monitor has no subscriber, and goes on once it has", function* (start) {
    const web = yield* start({})
    const worker = { ledgers: { credit: ["usdc"] } }
    yield* Effect.andThen((yield* start(worker)).stop, web.untilWatching)
    yield* web.sql("delete from blockwatcher_known_actions")
    const found = yield* waitFor("the sink fails", web.allFaults, (all) => all.some(({ kind }) => kind === "sink"))
    assert.include(found.find(({ kind }) => kind === "sink")!.text, "no other has announced one for monitor usdc")
    const mined = yield* Effect.forkScoped(web.mine("usdc"), { startImmediately: true })
    yield* start(worker)
    yield* web.untilCount("succeeded", 1)
    yield* waitFor(
      "the block is read",
      Effect.sync(() => mined.pollUnsafe()),
      Boolean,
    )
    assert.isEmpty(yield* web.allFaults)
  })

  test("a match that a process without actions commits while its sink is FAILED reaches the action later", function* (start, feed) {
    const isCommitting = yield* Latch.make()
    const mayCommit = yield* Latch.make(true)
    const web = yield* start({ readsAhead: true }, { beforeCommit: Effect.andThen(isCommitting.open, mayCommit.await) })
    const worker = { ledgers: { credit: ["usdc"] } }
    yield* Effect.andThen((yield* start(worker)).stop, web.untilWatching)

    // The commit of an empty block is held, so that the deposit is still in the pipeline when the sink fails.
    yield* mayCommit.close
    yield* isCommitting.close
    const { emitted } = feed
    feed.append([])
    yield* isCommitting.await
    feed.append([{ name: "usdc", value: 1n }])
    yield* waitUntil("the deposit is read", () => feed.emitted === emitted + 2)
    yield* web.sql("delete from blockwatcher_known_actions")
    yield* waitFor("the sink fails", web.allFaults, (all) => all.some(({ kind }) => kind === "sink"))
    yield* mayCommit.open
    yield* waitFor("the match is stored", web.sql("select id from matches"), ({ length }) => length === 1)
    assert.isEmpty(yield* web.deliveries)

    yield* start(worker)
    yield* web.untilCount("succeeded", 1)
    assert.isEmpty(yield* web.allFaults)
  })

  const refusals: ReadonlyArray<readonly [string, ReadonlyArray<Release>, Release, RegExp]> = [
    [
      "a declared name that is retired",
      [],
      { payers: ["pay"], retired: ["pay"] },
      /pay: is both the name of an action and in retired/,
    ],
    [
      "a former name that is retired",
      [],
      { ...RENAMED, retired: ["pay"] },
      /pay: is both in the formerly of "payout" and in retired/,
    ],
    ["a text instead of a list", [], { retired: "pay" as never }, /retired: must be an array of names/],
    ["an empty service", [], { service: "" }, /service: must be 1 to 100/],
    ["a merge", [{ payers: ["pay", "fee"] }], { payers: ["pay"], formerly: { pay: ["fee"] } }, /have run side by side/],
    [
      "a merge of two services",
      [
        { service: "a", payers: ["pay"] },
        { service: "b", payers: ["fee"] },
      ],
      { payers: ["payout"], formerly: { payout: ["pay", "fee"] } },
      /have run side by side/,
    ],
    ["a former name for a new action", [RENAMED], { payers: ["pay", "payout"] }, /two names of one action/],
  ]
  for (const [name, running, refused, message] of refusals) {
    test(`${name} is refused before it is announced`, function* (start) {
      const web = yield* start({})
      yield* Effect.forEach(running, (release) => start(release))
      assert.match(yield* messageOf(start(refused)), message)
      assert.lengthOf(
        yield* web.sql("select 1 from blockwatcher_known_actions where action = 'process lease'"),
        running.length,
      )
    })
  }
}
