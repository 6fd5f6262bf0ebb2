import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Preset, SourcePlugin } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../../plugins/shared/evm-address.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"
import { A, NETWORK, watchOf } from "./stored.ts"

/** One version of a plugin. Its preset has a monitor for each event that it reads from the facts. */
const versionOf = (facts: unknown, eventsIn: (facts: any) => ReadonlyArray<string>) => {
  const scripted = scriptedSource(new ScriptedFeed(), NETWORK.module)
  const preset: Preset = {
    name: "large",
    description: "Large values.",
    essential: true,
    parameters: [{ name: "above", description: "the limit", type: "number", default: "1" }],
    misfit: () => null,
    generate: (inspection, { above }) =>
      eventsIn(inspection.facts).map((name) => ({
        id: name,
        title: name,
        severity: "critical",
        message: name,
        selector: { name },
        predicate: `args.value > ${above}`,
      })),
  }
  const inspect = (address: string) =>
    Effect.succeed({ address, summary: "It is a vault.", kinds: [], proxies: [], abi: null, notes: [], facts })
  return SourcePlugin.make({
    ...scripted,
    address: evmAddress,
    presets: Effect.succeed([preset]),
    make: (config) => Effect.map(scripted.make(config), (source) => ({ ...source, inspect })),
  })
}

it.live.each([
  ["throws on", versionOf({ names: ["Paid"] }, ({ names }) => names)],
  ["misreads", versionOf({ events: [{ name: "Paid" }] }, ({ events }) => events.map(({ name = "none" }) => name))],
] as const)("a plugin that %s stored facts inspects again, and drops no monitor", ([, later]) =>
  Effect.gen(function* () {
    const path = yield* databaseFile
    const run = Effect.fnUntraced(function* (plugin: typeof later, above: number) {
      const resources = resourcesOf(
        yield* startRuntime({ path, plugins: [plugin], resources: { networks: [NETWORK] } }),
      )
      yield* resources.putWatch({ ...watchOf("w", A), presets: { large: { above } } })
      const all = Effect.map(resources.monitors, (list) => list.map(({ id, predicate }) => `${id} ${predicate}`))
      return yield* waitFor("it has the limit", all, (list) => list.includes(`test-Paid args.value > ${above}`), 10_000)
    }, Effect.scoped)
    yield* run(
      versionOf({ events: ["Paid", "Lent"] }, ({ events }) => events),
      5,
    )
    assert.sameMembers(yield* run(later, 7), ["test-Paid args.value > 7", "test-Lent args.value > 5"])
  }),
)
