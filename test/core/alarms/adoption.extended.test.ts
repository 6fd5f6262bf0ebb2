import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { seedYaml } from "../../../core/definitions/seeds/write.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { isInspection, networkOf } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"
import { fileOf } from "./stored.ts"

const watchFile = (presets: object = {}) =>
  fileOf("watch", { id: "w", presets, addresses: [{ network: "n", address: ACCOUNT }] } as { id: string })

const monitorFile = (definition: { readonly id: string }) => ({
  ...fileOf("monitor", definition),
  text: seedYaml(definition),
})

const isDerived = (json: string) => json.includes('"watch":"w"')

/** A server, and two monitors as `add` generates them. */
const startWith = Effect.fnUntraced(function* (values: Readonly<Record<string, string>>) {
  const mining = yield* startMiningChain
  const server = yield* mining.start()
  const inspection = yield* server.resources.inspectAddress("n", ACCOUNT)
  const [funds] = yield* server.resources.generateMonitors(inspection, "funds-leaving", values)
  const [code] = yield* server.resources.generateMonitors(inspection, "code-changed")
  return { ...mining, ...server, funds: funds!.definition, code: code!.definition }
})

describe("a watch in the place of monitors' files", () => {
  it.live("gets them from a pruning folder without a gap, and the next pruning deletes the rest", () =>
    Effect.gen(function* () {
      const values = { percent: "10", every: "1s" }
      const { resources, node, contracts, told, monitor, monitors, funds, code } = yield* startWith(values)
      const base = [
        fileOf("network", networkOf(node.url)),
        fileOf("route", { id: "all", match: {}, sinks: ["out"] } as { id: string }),
      ]
      const others = ["n-unwanted", "by-hand"].map((id) => ({ ...code, id }))
      yield* resources.applySeeds([...base, ...[funds, code, ...others].map((one) => monitorFile(one))])
      yield* resources.putMonitor({ ...code, severity: "info" })
      yield* waitFor("it has a sample", resources.monitorValues(funds.id, {}), (all) => all.length > 0)
      yield* Effect.promise(() => contracts.transact({ to: `0x${"12".repeat(20)}`, value: 5_000n * 10n ** 18n }))
      yield* waitUntil("it fires", () => told.length > 0)
      const before = yield* monitor(funds.id)

      node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
      const prune = resources.applySeeds([...base, watchFile({ "funds-leaving": values })], { prune: true })
      const { warnings } = yield* prune
      assert.sameMembers([...(yield* monitors).keys()], [funds.id, code.id, "n-unwanted"])
      assert.match(warnings.join(), /a watch may take them over.*n-unwanted/)

      node.fateOf = () => "answer"
      const after = yield* monitor(funds.id, isDerived)
      assert.deepStrictEqual([after.revision, after.effectiveFrom], [before.revision, before.effectiveFrom])
      // A folder undoes the edits of the API.
      yield* monitor(code.id, (json) => isDerived(json) && json.includes('"severity":"critical"'))
      const { changes } = yield* prune
      assert.deepStrictEqual(
        changes.map(({ action, id }) => `${action} ${id}`),
        ["DELETE n-unwanted"],
      )
      assert.deepStrictEqual(
        told.map(({ alert }) => alert?.status),
        ["firing"],
      )
    }),
  )

  it.live("gives them its own limits, and leaves alone what was edited since a JSON file", () =>
    Effect.gen(function* () {
      const { resources, seeds, monitor, addresses, funds, code } = yield* startWith({ percent: "77" })
      const json = { kind: "monitor", path: "monitors/code.json", text: JSON.stringify(code, null, 2) } as const
      yield* seeds.apply([monitorFile(funds), json])
      yield* resources.putMonitor({ ...code, severity: "info" })
      yield* seeds.apply([watchFile({ "funds-leaving": { percent: 13 } })])
      yield* monitor(funds.id, isDerived)
      assert.notInclude((yield* addresses)[0]!.monitors, code.id)
      yield* waitFor(
        "it has the watch's limit",
        monitor(funds.id),
        ({ predicate }) => predicate!.includes("* 13"),
        10_000,
      )
    }),
  )
})
