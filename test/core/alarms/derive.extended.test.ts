import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { seedYaml } from "../../../core/definitions/seeds/write.ts"
import { previewMonitors } from "../../../core/alarms/watches/candidates.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { databaseFile } from "../../support/runtime.ts"
import { callData } from "../../support/standard-contracts.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { idPart, isInspection } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"

const STRANGER = "0x1111111111111111111111111111111111111234"

const at = (address: string, rest = {}) => ({ network: "n", address, ...rest })

describe("a watch", () => {
  it.live("derives what add would write, and follows its choices without the node, also after a restart", () =>
    Effect.gen(function* () {
      const { node, contracts, told, start } = yield* startMiningChain
      const [safe, one, two] = yield* Effect.promise(async () => {
        const all = [await contracts.safe("1.4.1"), await contracts.token("ONE"), await contracts.token("TWO")] as const
        for (const token of all.slice(1)) {
          await contracts.send(token, "transferOwnership(address)", all[0])
          await contracts.execute(all[0], token, callData("acceptOwnership()"))
        }
        return all
      })
      const path = yield* databaseFile
      const [ofOne, ofTwo, ofSafe] = [`n-${idPart(one)}`, `n-${idPart(two)}`, `n-${idPart(safe)}`]
      const derived = yield* Effect.scoped(
        Effect.gen(function* () {
          const { resources, monitor, monitors, addresses } = yield* start({ path })
          yield* resources.putWatch({ id: "w", addresses: [at(one, { name: "Our token" }), at(two)] })
          for (const own of [ofOne, ofTwo]) {
            for (const preset of ["paused", "supply-changed"]) yield* monitor(`${own}-${preset}`)
          }
          const inspection = yield* resources.inspectAddress("n", one)
          const preview = yield* previewMonitors({ resources, inspection, existing: new Map() }, {}, {})
          const [first] = yield* addresses
          assert.sameMembers(
            [...first!.monitors],
            preview.monitors.map(({ definition }) => definition.id),
          )
          assert.includeMembers([...first!.monitors], [`${ofOne}-owner-changed`, `${ofSafe}-safe-changed`])
          assert.notMatch(first!.monitors.join(), /deposits|failed-calls|unlimited-approval/)
          assert.strictEqual((yield* monitor(`${ofOne}-owner-changed`)).title, "Owner of Our token changed")

          yield* monitor(`${ofOne}-paused`, (json) => !json.includes('"effectiveFrom":null'))
          yield* Effect.promise(() => contracts.send(one, "pause()"))
          yield* waitUntil("the pause is told", () => told.some((match) => match.monitor.includes("paused")))
          return yield* monitors
        }),
      )

      node.asked.length = 0
      const { resources, monitor, monitors } = yield* start({ path })
      const presets = { "funds-leaving": { percent: 33 }, "supply-changed": false }
      yield* resources.putWatch({ id: "w", presets, addresses: [at(one, { name: "Old token" }), at(two)] })
      yield* monitor(`${ofOne}-funds-leaving-coin`, (json) => json.includes("* 33"))
      // Both addresses change in one commit.
      const changed = yield* monitors
      assert.include(changed.get(`${ofTwo}-funds-leaving-coin`)!.predicate, "* 33")
      assert.isTrue(derived.has(`${ofTwo}-supply-changed`) && !changed.has(`${ofTwo}-supply-changed`))
      const [before, renamed] = [derived, changed].map((all) => all.get(`${ofOne}-paused`)!)
      assert.include(renamed!.title, "Old token")
      assert.deepStrictEqual(renamed!.effectiveFrom, before!.effectiveFrom)
      assert.strictEqual(
        changed.get(`${ofTwo}-owner-changed`)!.revision,
        derived.get(`${ofTwo}-owner-changed`)!.revision,
      )
      assert.isFalse(node.asked.some(isInspection))

      yield* resources.putWatch({ id: "w", presets, addresses: [at(two)] })
      const left = [...(yield* monitors).keys()]
      assert.notInclude(left.join(), ofOne)
      assert.include(left, `${ofSafe}-safe-changed`)
      yield* resources.putWatch({ id: "w", presets: { ...presets, "control-changed": false }, addresses: [at(two)] })
      yield* waitFor("the owner's monitors go", monitors, (all) => ![...all.keys()].join().includes(ofSafe))
    }),
  )

  it.live("takes over the monitor of a deleted file with its open alert, but none that was edited", () =>
    Effect.gen(function* () {
      const { contracts, told, start } = yield* startMiningChain
      const { resources, seeds, monitor, monitors, addresses, faults } = yield* start()
      const inspection = yield* resources.inspectAddress("n", ACCOUNT)
      const values = { percent: "10", every: "1s" }
      const [funds] = yield* resources.generateMonitors(inspection, "funds-leaving", values)
      const [code] = yield* resources.generateMonitors(inspection, "code-changed")
      const files = [funds!, code!].map(({ definition }) => ({
        kind: "monitor" as const,
        path: `monitors/${definition.id}.yaml`,
        text: seedYaml(definition),
      }))
      yield* seeds.apply(files)
      const edited = yield* resources.putMonitor({ ...code!.definition, severity: "warning" })
      yield* waitFor("it has a sample", resources.monitorValues(funds!.definition.id, {}), (all) => all.length > 0)
      yield* Effect.promise(() => contracts.transact({ to: STRANGER, value: 5_000n * 10n ** 18n }))
      yield* waitUntil("it fires", () => told.length > 0)
      const before = yield* monitor("funds-leaving")

      const watch = { id: "w", addresses: [at(ACCOUNT, { presets: { "funds-leaving": values } })] }
      const file = { kind: "watch" as const, path: "watches/w.yaml", text: JSON.stringify(watch) }
      yield* seeds.apply([...files, file])
      const [waiting] = yield* waitFor("it is derived", addresses, ([one]) => one!.summary !== null)
      assert.notInclude(waiting!.monitors, before.id)
      assert.include(waiting!.notes.join(), `defined by ${files[0]!.path}`)

      yield* seeds.apply([file])
      const after = yield* monitor("funds-leaving", (json) => json.includes('"watch":"w"'))
      assert.deepStrictEqual([after.revision, after.effectiveFrom], [before.revision, before.effectiveFrom])
      assert.notInclude((yield* addresses)[0]!.monitors, edited.id)
      assert.strictEqual((yield* monitors).get(edited.id)!.revision, edited.revision)
      assert.deepStrictEqual(
        (yield* faults).map(({ resource }) => resource),
        [edited.id],
      )
      yield* resources.deleteMonitor(edited.id)
      yield* monitor("code-changed", (json) => json.includes('"watch":"w"'))
      assert.deepStrictEqual(
        told.map(({ alert }) => alert?.status),
        ["firing"],
      )
    }),
  )

  it.live("has one fault for all addresses behind a dead node, and one for a refused choice", () =>
    Effect.gen(function* () {
      const { node, start } = yield* startMiningChain
      const { resources, monitor, addresses, faults } = yield* start()
      node.fateOf = () => "fail"
      const watch = (values: object) => ({
        id: "w",
        addresses: [at(ACCOUNT, { name: "Ours", presets: { "funds-leaving": values } }), at(STRANGER)],
      })
      for (const values of [{ percent: 150 }, { percent: "0 %" }, { percent: "30x" }, { window: "8d" }]) {
        const { message } = yield* Effect.flip(resources.putWatch(watch(values)))
        assert.match(message, /addresses\.0\.presets\.funds-leaving\.\w+: '.+' is not from/)
      }
      // Only an inspection shows that this is no token.
      const wrong = watch({ tokens: STRANGER })
      const ofWatch = Effect.map(faults, (all) => all.filter(({ kind }) => kind === "watch"))
      yield* resources.putWatch(wrong)
      yield* waitFor("both have an error", addresses, (all) => all.every(({ error }) => error !== null))
      const [dead, ...others] = yield* ofWatch
      assert.deepInclude(dead, { cause: "address_uninspected", severity: "critical", resource: "w", network: "n" })
      assert.include(dead!.text, "2 addresses on n are not watched: for Ours")
      assert.isEmpty(others)

      node.fateOf = () => "answer"
      for (const address of [ACCOUNT, STRANGER]) yield* monitor(`${idPart(address)}-code-changed`)
      const [refused, doubtful] = yield* ofWatch
      assert.match(`${refused!.cause} ${refused!.text}`, /^choices_refused Ours .* funds-leaving is refused: tokens/)
      assert.match(`${doubtful!.cause} ${doubtful!.text}`, /^address_doubtful .* no code/)
      yield* resources.putWatch(watch({ percent: 30 }))
      const { revision } = yield* monitor(`${idPart(ACCOUNT)}-funds-leaving`)
      assert.isNull((yield* addresses)[0]!.error)
      yield* resources.putWatch(wrong)
      yield* waitFor("it is refused again", addresses, ([one]) => one!.error !== null)
      assert.strictEqual((yield* monitor(`${idPart(ACCOUNT)}-funds-leaving`)).revision, revision)
    }),
  )
})
