import { assert, describe, it } from "@effect/vitest"
import { Clock, Deferred, Effect } from "effect"
import { getAddress, toHex } from "viem"
import { ACCOUNT } from "../../support/anvil.ts"
import { PLANS, provider } from "../../support/plans.ts"
import { databaseFile } from "../../support/runtime.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { idPart, isInspection, networkOf } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"

const at = (address: string, rest = {}) => ({ network: "n", address, ...rest })

describe("a watch", () => {
  it.live("derives nothing before its runtime starts, and then all but the address that hangs, also look-alikes", () =>
    Effect.gen(function* () {
      const { node, start } = yield* startMiningChain
      const [stuck, ...twins] = ["dead", "c0c0", "c0c0"].map((end, i) =>
        getAddress(`0x${end}${`${i}`.repeat(32)}${end}`),
      )
      node.fateOf = (request) => (request.toLowerCase().includes(stuck!.slice(2).toLowerCase()) ? "hang" : "answer")
      const go = yield* Deferred.make<void>()
      const { resources, addresses, monitors } = yield* start({ startAfter: Deferred.await(go) })
      yield* resources.putWatch({ id: "w", addresses: [stuck!, ...twins].map((one) => at(one)) })
      yield* resources.inspectAddress("n", ACCOUNT)
      assert.isFalse(node.asked.some((request) => /dead0|c0c01/i.test(request)))

      yield* Deferred.succeed(go, undefined)
      const [first, ...others] = yield* waitFor("the twins are derived", addresses, (all) =>
        all.slice(1).every((one) => one.summary),
      )
      assert.isEmpty(first!.monitors)
      const all = yield* monitors
      for (const { address, monitors: ids } of others) {
        assert.match(ids.join(), /code-changed.*funds-leaving/)
        for (const id of ids)
          assert.include(JSON.stringify(all.get(id)!.selector).toLowerCase(), address.slice(2).toLowerCase())
      }
    }),
  )

  it.live("changes a limit of 75 addresses in two commits, and renames one without closing its alert", () =>
    Effect.gen(function* () {
      const { chain, node, contracts, told, start } = yield* startMiningChain
      const tokens = Array.from({ length: 74 }, (_, i) => getAddress(toHex(0x1000 + i).padEnd(42, "a")))
      yield* Effect.promise(async () => {
        const bytecode = (await chain.client.getCode({ address: await contracts.token() }))!
        for (const address of tokens) await chain.client.setCode({ address, bytecode })
      })
      const { resources, monitor, monitors, addresses } = yield* start()
      const quiet = Object.fromEntries(["supply-changed", "paused", "unlimited-approval"].map((name) => [name, false]))
      const watch = (percent: number, name: string) => ({
        id: "w",
        presets: { ...quiet, "funds-leaving": { percent } },
        addresses: [
          at(ACCOUNT, { name, presets: { "funds-leaving": { percent: 10, every: "1s" } } }),
          ...tokens.map((one) => at(one)),
        ],
      })
      yield* resources.putWatch(watch(20, "Hot wallet"))
      yield* waitFor("all are derived", addresses, (all) => all.every(({ summary }) => summary !== null))
      const { id } = yield* monitor(`${idPart(ACCOUNT)}-funds-leaving`)
      yield* waitFor("it has a sample", resources.monitorValues(id, {}), (all) => all.length > 0)
      yield* Effect.promise(() => contracts.transact({ to: toHex(0x1234, { size: 20 }), value: 5_000n * 10n ** 18n }))
      yield* waitUntil("it fires", () => told.length > 0)
      const before = yield* monitor(id)
      node.asked.length = 0
      yield* resources.putWatch(watch(37, "Cold wallet"))
      const counts = new Set<number>()
      const changed = Effect.map(
        resources.monitors,
        (all) => all.filter(({ predicate }) => predicate?.includes("* 37")).length,
      )
      yield* waitFor("all have the new limit", changed, (count) => counts.add(count) && count === tokens.length)
      counts.delete(0)
      assert.isAtMost(counts.size, 2)
      assert.isFalse(node.asked.some((request) => isInspection(request) && request.includes("aaaaaaaa")))
      const after = (yield* monitors).get(id)!
      assert.deepStrictEqual([after.title, after.effectiveFrom], ["ETH is leaving Cold wallet", before.effectiveFrom])
      assert.include((yield* resources.message(told[0]!)).text, "Cold wallet")
      assert.lengthOf(told, 1)
    }),
  )

  it.live("finds the token that failing requests have hidden from its first inspection, and lets it page", () =>
    Effect.gen(function* () {
      const { node, contracts, start } = yield* startMiningChain
      const token = yield* Effect.promise(() => contracts.token())
      yield* Effect.promise(() => contracts.send(token, "mint(address,uint256)", ACCOUNT, 10n ** 9n))
      const path = yield* databaseFile
      node.fateOf = (request) => (request.includes("eth_getLogs") ? "fail" : "answer")
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { resources, addresses } = yield* start({ path })
          yield* resources.putWatch({ id: "w", addresses: [at(ACCOUNT)] })
          const [first] = yield* waitFor("it is derived", addresses, ([one]) => one!.summary !== null)
          assert.notInclude(first!.monitors.join(), idPart(token))
          assert.include(first!.notes.join(), "inspected again soon")
        }),
      )
      node.fateOf = () => "answer"
      const real = yield* Clock.Clock
      const now = () => real.currentTimeMillisUnsafe() + 16 * 60_000
      const later = Object.assign(Object.create(real), {
        currentTimeMillisUnsafe: now,
        currentTimeMillis: Effect.sync(now),
      })
      const { monitor, addresses } = yield* Effect.provideService(start({ path }), Clock.Clock, later)
      assert.property((yield* monitor(`funds-leaving-${idPart(token)}`)).gate, "criticalWhen")
      assert.notInclude((yield* addresses)[0]!.notes.join(), "inspected again soon")
    }),
  )

  it.live("leaves its network enough of a free plan's rate to raise an alarm while it inspects", () =>
    Effect.gen(function* () {
      const { chain, contracts, told, start } = yield* startMiningChain
      const token = yield* Effect.promise(() => contracts.token())
      const wallets = Array.from({ length: 30 }, (_, i) => getAddress(toHex(0x1000 + i).padEnd(42, "a")))
      const { resources, monitor, addresses, faults } = yield* start()
      const network = networkOf((yield* provider(PLANS.alchemy, chain.url)).url)
      yield* resources.putNetwork({ ...network, config: { ...network.config, poll_interval_ms: 1000 } })
      yield* resources.putWatch({ id: "w", addresses: [token, ...wallets].map((one) => at(one)) })
      yield* monitor(`${idPart(token)}-owner-changed`, (json) => !json.includes('"effectiveFrom":null'))
      yield* Effect.promise(() => contracts.send(token, "transferOwnership(address)", wallets[0]))
      yield* waitUntil("the alarm comes", () => told.length > 0)
      assert.isNull((yield* addresses).at(-1)!.summary)
      yield* waitFor(
        "further addresses are derived",
        addresses,
        (all) => all.filter(({ summary }) => summary).length >= 8,
      )
      assert.isEmpty((yield* faults).filter(({ kind, severity }) => kind === "network" && severity === "critical"))
    }),
  )
})
