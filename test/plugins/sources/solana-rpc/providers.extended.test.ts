import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { databaseFile } from "../../../support/runtime.ts"
import { addressOf, SOL, SolanaLedger, transferSol } from "../../../support/solana-ledger.ts"
import { NodeError, solanaNode } from "../../../support/solana-node.ts"
import { waitUntil } from "../../../support/wait.ts"
import { alice, bob, carol, payAlice, toAlice, watch } from "./watch.ts"

const mine = (ledger: SolanaLedger, blocks: number) => Array.from({ length: blocks }, () => ledger.mine()).at(-1)!

/** The node's index leaves out the slots in `hidden`. `hide` mines a block that it leaves out. */
const trailing = Effect.gen(function* () {
  const [ledger, hidden] = [new SolanaLedger(), new Set<number>()]
  const node = yield* solanaNode(ledger)
  node.alter = ({ method }, result) =>
    method === "getSignaturesForAddress" ? result.filter(({ slot }: any) => !hidden.has(slot)) : result
  const hide = () => hidden.add(ledger.mine())
  return { ledger, node, hidden, hide }
})

const sorted = (matches: ReadonlyArray<{ readonly id: string; readonly event: object }>) =>
  matches.map(({ id, event }) => ({ id, event })).toSorted((a, b) => a.id.localeCompare(b.id))

describe("an index of signatures that trails", () => {
  it.live.each([
    { catchesUp: true, restarts: false },
    { catchesUp: true, restarts: true },
    { catchesUp: false, restarts: false },
    { catchesUp: false, restarts: true },
  ])("gives the matches of whole blocks: %o", ({ catchesUp, restarts }) =>
    Effect.gen(function* () {
      const { ledger, node, hidden, hide } = yield* trailing
      const mint = ledger.createMint("mint", 6)
      const account = yield* Effect.promise(() => ledger.mintTo(mint, bob, 0n))
      const pay = Effect.fnUntraced(function* (amount: bigint, end: () => unknown = () => ledger.mine()) {
        ledger.send([transferSol(ledger.payer, alice, amount * SOL)])
        end()
        yield* Effect.promise(() => ledger.mintTo(mint, bob, amount))
        end()
        return mine(ledger, 40)
      })
      const funds = { kind: "funds", owner: alice, window: "1h" }
      const monitors = { sol: toAlice, tokens: { kind: "token_balance", account }, funds }
      const start = watch(node.config, monitors, { path: yield* databaseFile })
      const begin = Effect.tap(
        start,
        Effect.fnUntraced(function* ({ reached }) {
          yield* reached(yield* pay(1n))
          yield* reached(yield* pay(2n, hide))
        }),
      )
      const first = yield* restarts ? Effect.scoped(begin) : begin
      const second = restarts ? yield* start : first
      if (catchesUp) hidden.clear()
      yield* second.reached(yield* pay(4n))
      if (catchesUp) assert.lengthOf(node.slotsRead, 6)
      hidden.clear()
      yield* second.reached(ledger.mine())
      const whole = yield* watch({ ...node.config, whole_blocks: true }, monitors)
      yield* whole.reached(ledger.head)
      const matches = () => [...first.matches, ...(restarts ? second.matches : [])]
      yield* waitUntil("all have arrived", () => matches().length >= 9)
      assert.deepStrictEqual(sorted(matches()), sorted(whole.matches))
    }),
  )

  it.live.each([{}, { whole_blocks: true }])("finds a last deposit and its theft, after a restart with %o", (mode) =>
    Effect.gen(function* () {
      const { ledger, node, hidden, hide } = yield* trailing
      hidden.add(payAlice(ledger, 2))
      ledger.send([transferSol(alice, bob, 2n * SOL)])
      hide()
      const selector = { kind: "funds", owner: alice, window: "1h" }
      const monitors = { m: toAlice, theft: { selector, predicate: "percent >= 50", gate: { type: "edge" } } }
      const path = yield* databaseFile
      yield* Effect.scoped(Effect.tap(watch(node.config, monitors, { path }), (one) => one.reached(mine(ledger, 3))))
      const { matches, eventsOf, reached } = yield* watch({ ...node.config, ...mode }, monitors, { path })
      hidden.clear()
      yield* waitUntil("both arrive without a further block", () => matches.length >= 2)
      yield* reached(ledger.mine())
      assert.deepStrictEqual([eventsOf("m").length, eventsOf("theft").length], [1, 1])
      ledger.skip(4000)
      yield* reached(ledger.mine())
      yield* waitUntil("the alert ends", () => eventsOf("theft").length === 2)
    }),
  )

  it.live("reports a deposit that it names only after an edit of the monitor", () =>
    Effect.gen(function* () {
      const { ledger, node, hidden } = yield* trailing
      const { resources, reached, matches } = yield* watch(node.config, {})
      const put = Effect.fnUntraced(function* (predicate: string) {
        yield* resources.putMonitor({ id: "m", network: "sol", sinks: ["out"], selector: toAlice, predicate })
        for (let i = 0; i < 2; i++) yield* reached(ledger.mine())
      })
      yield* put("received > 0")
      const slot = payAlice(ledger, 2)
      hidden.add(slot)
      yield* reached(slot)
      yield* put("received > 1")
      hidden.clear()
      for (let i = 0; i < 2; i++) yield* reached(ledger.mine())
      assert.isEmpty(matches)
      assert.match((yield* resources.monitors)[0]!.error ?? "", new RegExp(`^block ${slot} was skipped: .* backfill`))
    }),
  )

  it.live("searches no block for a failed transaction's fee, and goes on after a reward", () =>
    Effect.gen(function* () {
      const { ledger, node } = yield* trailing
      const { resources, reached, sol } = yield* watch(node.config, {
        m: toAlice,
        other: { ...toAlice, address: carol },
      })
      yield* reached(payAlice(ledger, 1))
      ledger.send([transferSol(alice, bob, 9n * SOL)], { payer: alice, fails: true })
      yield* reached(mine(ledger, 5))
      yield* reached(payAlice(ledger, 2))
      assert.lengthOf(node.slotsRead, 2)
      ledger.setBalance(alice, 10n * SOL)
      yield* reached(mine(ledger, 700))
      yield* reached(payAlice(ledger, 3))
      assert.isBelow(node.slotsRead.length, 600)
      const [own, other] = yield* resources.monitors
      assert.match(own!.error ?? "", /changed in the slots 8 to \d+,.* recheck/)
      assert.isNull(other!.error)
      ledger.setBalance(alice, 20n * SOL)
      yield* reached(mine(ledger, 5))
      node.first = ledger.head
      assert.isNull((yield* reached(payAlice(ledger, 4))).error)
      assert.deepStrictEqual(sol(), [1, 2, 3, 4])
    }),
  )
})

describe("providers", () => {
  it.live.each([
    { limit: 1005, code: -32614, message: "getBlocks is limited to a 1,005 range" },
    { limit: 5, code: -32615, message: "getBlocks is limited to a 5 range, upgrade from discover plan" },
    { limit: 50, code: -32602, message: "Invalid params" },
  ])("may limit getBlocks to $limit slots", ({ limit, code, message }) =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const node = yield* solanaNode(ledger)
      let refusals = 0
      node.alter = ({ method, params }, result) => {
        if (method !== "getBlocks" || params[1] - params[0] < limit) return result
        refusals++
        throw Object.assign(new NodeError(code), { message })
      }
      const start = mine(ledger, 1200)
      ledger.skip(140)
      const slot = payAlice(ledger, 1)
      for (const config of [{}, { whole_blocks: true, start }]) {
        const { reached, sol } = yield* watch({ ...node.config, ...config }, { m: toAlice })
        yield* reached(slot)
        assert.deepStrictEqual(sol(), [1])
        if (!config.whole_blocks) assert.deepStrictEqual(node.slotsRead, [slot])
      }
      assert.isBelow(refusals, 15)
    }),
  )

  it.live.each([undefined, null])("may give %s as previousBlockhash", (previousBlockhash) =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      for (const sol of [1, 2, 3]) payAlice(ledger, sol)
      const node = yield* solanaNode(ledger)
      node.alter = ({ method, params }, result) =>
        method === "getBlock" && params[0] === 2 ? { ...result, previousBlockhash } : result
      for (const whole_blocks of [false, true]) {
        const { reached, sol } = yield* watch({ ...node.config, whole_blocks }, { m: toAlice })
        yield* reached(3)
        assert.deepStrictEqual(sol(), [1, 2, 3])
      }
    }),
  )

  it.live("are asked for no slot twice by sign-ups with since", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const node = yield* solanaNode(ledger)
      const since = new Date(ledger.time * 1000)
      for (const customer of [alice, bob, carol]) {
        ledger.send([transferSol(ledger.payer, customer, SOL)])
        ledger.skip(2)
        mine(ledger, 80)
      }
      const lists = [{ id: "deposits", values: [addressOf("first")] }]
      const monitors = { m: { ...toAlice, address: { list: "deposits" } } }
      const { resources, reached, matches } = yield* watch(node.config, monitors, { lists })
      yield* reached(ledger.head)
      const before = node.slotsRead.length
      for (const [i, customer] of [alice, bob, carol].entries()) {
        yield* resources.changeList("deposits", { add: [customer], since })
        yield* waitUntil("the deposit arrives", () => matches.length > i)
      }
      assert.lengthOf(node.slotsRead, before)
    }),
  )
})
