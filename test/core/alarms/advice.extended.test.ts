import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { concat, toEventSelector } from "viem"
import { CAUSES } from "../../../core/model/causes.ts"
import { reportedFault } from "../../../core/services/health/faults/fault.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { openZeppelin } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { networkOf } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"

const EDITING = /its definition|edit|disable|give it sinks|sinks: \[\]/i

it.live("a watched timelock has no fault for an event that its compiler dropped, and can be renamed quietly", () => {
  const log: Array<string> = []
  return Effect.gen(function* () {
    const { chain, node, contracts, start } = yield* startMiningChain
    const sourcify = yield* startReceiver()
    sourcify.always(respond(200, { body: JSON.stringify(openZeppelin("TimelockController")) }))
    const address = yield* Effect.promise(() => contracts.timelock())
    yield* Effect.promise(() => chain.client.setBalance({ address, value: 10n ** 20n }))
    const { resources, monitor, faults } = yield* start()
    const network = networkOf(node.url)
    const config = { ...network.config, abi_services: { sourcify_url: sourcify.origin } }
    yield* resources.putNetwork({ ...network, config })
    yield* resources.putSink({ id: "pager", module: "host:out", config: {} })
    yield* resources.putRoute({ id: "pages", match: { severity: "critical" }, sinks: ["pager"] })
    const watch = (name: string) => resources.putWatch({ id: "w", addresses: [{ network: "n", address, name }] })
    yield* watch("Alpha")
    yield* monitor("funds-leaving", (json) => json.includes("Alpha"))
    yield* watch("Beta")
    yield* monitor("funds-leaving", (json) => json.includes("Beta"))
    const lost = log.filter((line) => line.includes("no longer reach"))

    // The code is checked for all monitors together, so this warning shows that the check has run.
    const selector = { kind: "event", address, event: "event Misspelt()" }
    yield* resources.putMonitor({ id: "own", network: "n", selector })
    const found = yield* waitFor("the code is checked", faults, (all) => all.some(({ resource }) => resource === "own"))
    const others = found.flatMap(({ kind, resource, text }) => (kind === "monitor" && resource !== "own" ? [text] : []))
    assert.deepStrictEqual({ lost, others }, { lost: [], others: [] })
    assert.include(JSON.stringify(yield* monitor("role-changed")), "RoleGranted")
    assert.match(found.find(({ resource }) => resource === "own")!.remedy, EDITING)

    for (const route of ["all", "pages"]) yield* resources.deleteRoute(route)
    const unrouted = (yield* faults).filter(({ kind, resource }) => kind === "monitor" && resource !== "own")
    assert.isNotEmpty(unrouted)
    for (const { text, remedy, watch } of unrouted) {
      assert.notMatch(`${text} ${remedy}`, EDITING)
      assert.strictEqual(watch, "w")
    }
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])))
})

it.live("a source advises changing a selector only if a user has written it", () =>
  Effect.gen(function* () {
    const { chain, contracts, start } = yield* startMiningChain
    const address = yield* Effect.promise(() => contracts.timelock())
    const { resources, monitor, faults } = yield* start()
    const event = "event RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)"
    yield* resources.putMonitor({ id: "own", network: "n", selector: { kind: "event", address, event } })
    yield* resources.putWatch({ id: "w", addresses: [{ network: "n", address }] })
    const derived = yield* monitor("role-changed")

    // The new code answers no getter, and logs the event without indexed arguments: PUSH32 topic, PUSH1 96, PUSH1 0, LOG1.
    const bytecode = concat(["0x7f", toEventSelector(event), "0x60606000a1"])
    yield* Effect.promise(() => chain.client.setCode({ address, bytecode }))
    yield* Effect.promise(() => contracts.transact({ to: address, data: "0x" }))
    const textsOf = (all: Effect.Success<typeof faults>, id: string) =>
      all.flatMap(({ resource, text }) => (resource === id ? [text] : [])).join()
    const found = yield* waitFor("the logs do not decode", faults, (all) =>
      ["own", derived.id].every((id) => textsOf(all, id).includes("do not decode")),
    )
    assert.include(textsOf(found, "own"), "list both forms")
    const { error, warning } = yield* monitor("role-changed")
    const shown = [error, warning, ...found.flatMap(({ watch, text }) => (watch === undefined ? [] : [text]))]
    assert.notMatch(shown.join(), /list both forms|Put 'indexed'|check the (name|return type)|function's name/)
  }),
)

it("no remedy of a derived monitor advises changing that monitor", () => {
  const about = { kind: "monitor", resource: "m", text: "", watch: "w", blocks: { from: 1, to: 2 } } as const
  const ofMonitors = Object.keys(CAUSES)
    .map((code) => reportedFault(code, about))
    .filter(({ cause }) => /^(monitor|backfill)_/.test(cause))
  assert.isAbove(ofMonitors.length, 15)
  assert.isEmpty(ofMonitors.filter(({ remedy }) => EDITING.test(remedy)).map(({ code, cause }) => code ?? cause))
})
