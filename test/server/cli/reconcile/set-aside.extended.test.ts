/* Payments that are set aside, as the commands `reconcile`, `explain` and `dead-letters` show and decide them. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { AuditLog } from "../../../../core/services/audit-log.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { lettersIn } from "../../../support/dead-letters.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { waitFor } from "../../../support/wait.ts"
import { ALICE, BOB, brief, type Deployment, makeEvmService, monitorsOf, PAYER, runCommand, TOKEN } from "./service.ts"

const on = monitorsOf(true)
const MONITOR = on[0]!.id
const LEDGERS = ["action", "table", "sink"] as const

type Service = Effect.Success<ReturnType<Effect.Success<typeof makeEvmService>["deploy"]>>

const run = ({ url }: Service, line: string) => runCommand(`blockwatcher ${line} --url ${url}`)

/** Waits until this many payments are set aside for both ledgers, and returns their ids, oldest first. */
const setAsideIds = Effect.fnUntraced(function* ({ runtime }: Service, count: number) {
  const page = lettersIn(runtime).list({ first: 50, after: null })
  const { items } = yield* waitFor("the payments are set aside", page, ({ totalCount }) => totalCount === 2 * count)
  return [...new Set(items.map(({ node }) => node.setAside!.paymentId))]
})

/** Asserts that no ledger has a difference or a remedy, and what each reports as set aside or discarded. */
const assertReports = Effect.fnUntraced(function* ({ check }: Service, expected: ReadonlyArray<string>) {
  for (const what of LEDGERS) {
    const { clean, findings, remedies, setAside, totals } = yield* check(what)
    const listed = setAside.map(({ kind, amount }) => `${kind} ${amount}`).toSorted()
    assert.deepStrictEqual(
      { clean, findings, remedies, listed },
      { clean: true, findings: [], remedies: [], listed: [...expected] },
      what,
    )
    for (const total of totals) assert.strictEqual(+total.chain, +total.ledger! + +(total.setAside ?? 0), what)
  }
})

/** Bob's address is removed, and then paid 20 in block 4 and 300 in block 5. */
const afterLatePayments = Effect.fnUntraced(function* (deployment: Partial<Deployment> = {}) {
  const world = yield* makeEvmService
  const service = yield* world.deploy({ on, ...deployment })
  yield* service.resources.changeList("customers", { remove: [addressOf(BOB)] })
  yield* Effect.andThen(
    Effect.sync(() => world.chain.mine(2)),
    service.settle,
  )
  for (const amount of [20, 300]) world.pay([amount], BOB)
  const [first, second] = yield* setAsideIds(service, 2)
  return { ...world, service, first: first!, second: second! }
})

const explanation = (service: Service, block: number, monitor = MONITOR) =>
  Effect.map(service.resources.explain(monitor, { block }), (all) => {
    const text = all.map((one) => one.text).join(" ")
    assert.notMatch(text, /backfill|recheck/)
    return text
  })

describe("a payment that is set aside", () => {
  it.live("is shown with its reason, and is sent only if it is named", () =>
    Effect.gen(function* () {
      const { service, first, second } = yield* afterLatePayments()
      const parties = `(${addressOf(TOKEN)}) from ${addressOf(PAYER)} to ${addressOf(BOB)}`
      const { output: list } = yield* run(service, "dead-letters list")
      assert.include(
        list.toLowerCase(),
        `payment ${first}\n  20 ${parties}\n  set aside: its recipient had been removed`,
      )
      assert.match(yield* explanation(service, 4), /is set aside, because its recipient had been removed/)
      yield* assertReports(service, ["set_aside 20", "set_aside 300"])
      const report = yield* run(service, "reconcile --network net --action credit --from 1 --grace 0")
      assert.isNull(report.failure)
      assert.include(report.output, `set aside ${first}`)
      assert.notMatch(report.output, /missing|backfill/)

      for (const selection of ["--all", "--sink ledger"]) {
        const { output, failure } = yield* run(service, `dead-letters replay ${selection}`)
        assert.match(output, /2 payments stay set aside; to send one, name it: .* --recipient ADDRESS/)
        assert.strictEqual(failure, "nothing was delivered")
      }
      assert.match(
        (yield* run(service, `dead-letters replay --recipient ${addressOf(PAYER)}`)).failure!,
        /no payment|nothing/,
      )
      assert.include((yield* run(service, `dead-letters replay ${"0".repeat(64)}`)).output, "no payment with this id")
      yield* service.assertSound("action", [1])

      assert.isNull((yield* run(service, `dead-letters replay ${first}`)).failure)
      assert.deepStrictEqual(yield* setAsideIds(service, 1), [second])
      for (const command of ["replay", "discard"])
        assert.include((yield* run(service, `dead-letters ${command} ${first}`)).output, `already sent for ${MONITOR}`)
      assert.isNull((yield* run(service, `dead-letters replay --recipient ${addressOf(BOB)}`)).failure)
      yield* waitFor("both are credited", service.table, ({ length }) => length === 3)
      yield* service.settle
      for (const what of ["action", "sink"] as const) yield* service.assertSound(what, [1, 20, 300])
      assert.match(yield* explanation(service, 4), /was set aside.* It was then sent\./)
      const { entries } = yield* Context.get(service.runtime, AuditLog).entries({ last: 1 })
      assert.deepInclude(entries[0]!.arguments, { recipient: addressOf(BOB) })
    }),
  )

  it.live("is never missing, although its monitor is renamed, and its address listed again", () =>
    Effect.gen(function* () {
      const { service, deploy, first } = yield* afterLatePayments()
      const { output, failure } = yield* run(service, `dead-letters discard ${first}`)
      assert.isNull(failure)
      assert.match(output, /discarding 20 .* for all ledgers of .*\n.*never credited/)
      assert.match(yield* explanation(service, 4), /It was then discarded/)
      assert.include((yield* run(service, `dead-letters replay ${first}`)).output, `already discarded for ${MONITOR}`)
      yield* assertReports(service, ["discarded 20", "set_aside 300"])
      yield* service.close

      const renamed = yield* deploy({ on: [{ ...on[0]!, id: "renamed" }] })
      yield* renamed.resources.changeList("customers", { add: [addressOf(BOB)] })
      yield* assertReports(renamed, ["discarded 20", "set_aside 300"])
      assert.include(yield* explanation(renamed, 5, "renamed"), `is set aside for monitor "${MONITOR}"`)
    }),
  )

  it.live("is reported for an action whose own confirmations were running", () =>
    Effect.gen(function* () {
      const { deploy, pay, chain } = yield* makeEvmService
      chain.mine(2)
      const service = yield* deploy({ on, confirmations: 2 })
      pay([20])
      yield* waitForCheckpoint(service.runtime, "net", chain.head.number)
      yield* service.resources.updateMonitor({ id: MONITOR, predicate: "has(payment) && payment.amount < 20" })
      chain.mine(2)
      const [id] = yield* setAsideIds(service, 1)
      yield* assertReports(service, ["set_aside 20"])
      assert.include((yield* run(service, "dead-letters list --sink actions/credit")).output, `payment ${id}`)
      assert.isNull((yield* run(service, `dead-letters discard ${id}`)).failure)
      assert.strictEqual((yield* run(service, "dead-letters list --sink actions/credit")).output, "0 of 0 dead letters")
    }),
  )

  it.live(
    "is reported although its monitor does not select it, and is no surplus once it is sent, also after pruning",
    () =>
      Effect.gen(function* () {
        const { deploy, pay, chain } = yield* makeEvmService
        const service = yield* deploy({ on, journalDepth: 8, prunes: true })
        yield* service.resources.pauseNetwork("net")
        pay([20, 300])
        yield* service.resources.updateMonitor({ id: MONITOR, predicate: "has(payment) && payment.amount < 20" })
        yield* service.resources.resumeNetwork("net")
        chain.mine(1)
        const [first, second] = yield* setAsideIds(service, 2)
        yield* assertReports(service, ["set_aside 20", "set_aside 300"])
        assert.match(yield* explanation(service, 2), /is set aside, because it was mined before a change/)

        assert.isNull((yield* run(service, `dead-letters replay ${first}`)).failure)
        assert.isNull((yield* run(service, `dead-letters discard ${second}`)).failure)
        yield* waitFor("it is credited", service.table, ({ length }) => length === 2)
        yield* service.settle
        yield* assertReports(service, ["discarded 300"])
        for (const what of LEDGERS) assert.notMatch((yield* service.check(what)).notes.join(), /would not be matched/)

        for (const amount of [2, 3]) pay([amount]).mine(100)
        yield* service.settle
        yield* waitFor(
          "the matches are pruned",
          service.storage.matchesAt("net", null, 2),
          ({ length }) => length === 0,
        )
        yield* assertReports(service, ["discarded null"])
        const wrong = yield* service.check("sink", {}, (rows) =>
          rows.map((row) => (row.id === first ? { ...row, address: addressOf(BOB) } : row)),
        )
        assert.deepStrictEqual(brief(wrong), ["wrong wrong 20"])
        assert.match(yield* explanation(service, 2), /It was then discarded/)
      }),
  )
})

describe("reconcile, beside another ledger,", () => {
  const others = evmDeposits({ network: "net", list: "company", tokens: [addressOf(TOKEN)], coin: false })

  /** Bob's address is removed from the other ledger's list, and then paid 20. */
  const afterTheirLatePayment = Effect.gen(function* () {
    const { deploy, pay, chain } = yield* makeEvmService
    const lists = [{ id: "company", values: [addressOf(BOB)] }]
    const service = yield* deploy({ on, others, listed: [addressOf(ALICE)], lists })
    yield* service.resources.changeList("company", { remove: [addressOf(BOB)] })
    chain.mine(2)
    yield* service.settle
    pay([20], BOB)
    yield* setAsideIds(service, 1)
    return service
  })

  it.live("leaves out what is set aside for that ledger, also after its monitor is deleted", () =>
    Effect.gen(function* () {
      const service = yield* afterTheirLatePayment
      yield* assertReports(service, [])
      yield* service.resources.deleteMonitor(others[0]!.id)
      yield* assertReports(service, [])
    }),
  )

  it.live("does not excuse a payment by that ledger's record, and its repair leaves the decision to the operator", () =>
    Effect.gen(function* () {
      const service = yield* afterTheirLatePayment
      yield* service.resources.changeList("customers", { add: [addressOf(BOB)] })
      for (const what of LEDGERS)
        assert.deepStrictEqual(brief(yield* service.check(what)), ["missing unlisted 20"], what)
      for (const what of ["action", "sink"] as const) {
        const { remedies } = yield* service.check(what)
        for (const command of remedies.flatMap(({ commands }) => commands)) yield* runCommand(command)
      }
      yield* service.settle
      yield* assertReports(service, ["set_aside 20"])
    }),
  )
})

describe("reconcile, after a change of the ledger's monitor,", () => {
  it.live("names the first credits that it would not match, and expects those of a raised minimum", () =>
    Effect.gen(function* () {
      const { deploy, pay } = yield* makeEvmService
      pay([2, 3, 4])
      const { resources, check, table } = yield* deploy({ on })
      yield* resources.updateMonitor({ id: MONITOR, predicate: "has(payment) && payment.amount >= 20" })
      const { id } = (yield* table).find(({ amount }) => amount === "1")!
      for (const what of LEDGERS) {
        const notes = (yield* check(what)).notes.join()
        assert.include(notes, `4 credits would not be matched today: ${id} in block 1, `, what)
        assert.match(notes, /in block 2, and 1 more\. That is expected if .* raised a minimum/, what)
      }
    }),
  )

  it.live("still lists what a deleted monitor has set aside, if the ledger has another", () =>
    Effect.gen(function* () {
      const { service } = yield* afterLatePayments({
        on: [...on, { ...monitorsOf(true, "net", PAYER)[0]!, id: "second" }],
      })
      yield* service.resources.deleteMonitor(MONITOR)
      yield* assertReports(service, ["set_aside 20", "set_aside 300"])
    }),
  )

  it.live("says that the monitor may have been deleted", () =>
    Effect.gen(function* () {
      const service = yield* (yield* makeEvmService).deploy({ on })
      yield* service.resources.deleteMonitor(MONITOR)
      const { failure } = yield* run(service, "reconcile --network net --action credit --from 1")
      assert.match(failure!, /check --network and --action.* deleted/)
    }),
  )
})

describe("reconcile, after an address has moved to another ledger's list,", () => {
  it.live("calls none of that ledger's payments missing, unless both lists have the address", () =>
    Effect.gen(function* () {
      const { deploy, pay, chain } = yield* makeEvmService
      const others = evmDeposits({ network: "net", list: "company", tokens: [addressOf(TOKEN)], coin: false })
      const { resources, settle, check } = yield* deploy({ on, others, lists: [{ id: "company", values: [] }] })
      yield* resources.changeList("customers", { remove: [addressOf(BOB)], moveTo: "company" })
      yield* Effect.andThen(
        Effect.sync(() => chain.mine(2)),
        settle,
      )
      pay([20], BOB).mine(1)
      yield* settle
      for (const what of LEDGERS) {
        const { clean, remedies, notes, totals } = yield* check(what)
        assert.deepStrictEqual({ clean, remedies, chain: totals[0]!.chain }, { clean: true, remedies: [], chain: "1" })
        assert.match(notes.join(), /1 payment is left out/)
      }
      yield* resources.changeList("customers", { add: [addressOf(BOB)] })
      assert.deepStrictEqual(brief(yield* check("action")), ["missing unlisted 20"])
    }),
  )
})
