/* Watches over a source that inspects nothing, so that a test stores the derivations itself. */
import { Effect, Schema } from "effect"
import { matchRevisionOf } from "../../../core/definitions/compile/monitor.ts"
import type { SeedFile } from "../../../core/index.ts"
import { revisionOf } from "../../../core/model/canonical.ts"
import { MonitorDefinition, pluralOf } from "../../../core/model/resource.ts"
import { type Message, type Preset, SinkPlugin, SourcePlugin, Transient } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../../plugins/shared/evm-address.ts"
import type { Process } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"

export const [A, B, C] = ["a", "b", "c"].map((digit) => `0x${digit.repeat(40)}`) as [string, string, string]

const preset = (name: string, ...parameters: ReadonlyArray<string>): Preset => ({
  name,
  description: name,
  parameters: parameters.map((parameter) => ({
    name: parameter,
    description: parameter,
    type: parameter === "trusted" ? "address" : "number",
  })),
  misfit: () => null,
  generate: () => [],
})

export const makePlugins = () => {
  const feed = new ScriptedFeed()
  const source = (name: string, presets: ReadonlyArray<Preset>) =>
    SourcePlugin.make({ ...scriptedSource(feed, name), address: evmAddress, presets: Effect.succeed(presets) })
  const messages: Array<Message & { readonly sink: string }> = []
  /** The ids of the sinks that fail. */
  const down = new Set<string>()
  const people = SinkPlugin.make({
    name: "people",
    config: Schema.Struct({ id: Schema.String }),
    destination: true,
    make: ({ id: sink }) =>
      Effect.succeed({
        timeoutMs: 2_000,
        ...(sink === "pager" && { incidentsAt: [sink] }),
        deliver: Effect.fnUntraced(function* (_, delivery) {
          if (down.has(sink)) return yield* new Transient({ reason: "HTTP 502" })
          for (const { message } of yield* delivery.items!) messages.push({ ...message, sink })
        }),
      }),
  })
  const plugins = [
    source("owned", [preset("funds-leaving", "percent", "trusted"), preset("deposits")]),
    source("other", [preset("spent")]),
    scriptedSource(feed),
    people,
  ]
  return { feed, messages, down, plugins }
}

export const NETWORK = { id: "test", module: "owned", config: {} }

export const destination = (id: string) => ({ id, module: "people", config: { id } })

export const watchOf = (id: string, ...addresses: ReadonlyArray<string>) => ({
  id,
  addresses: addresses.map((address) => ({ network: "test", address })),
})

export const monitorOf = (id: string) => ({ id, network: "test", selector: { name: "Transfer" } })

export const fileOf = (
  kind: SeedFile["kind"],
  definition: { readonly id: string },
  name = definition.id,
): SeedFile => ({
  kind,
  path: `${pluralOf(kind)}/${name}.yaml`,
  text: JSON.stringify(definition),
})

export const monitorIds = ({ resources }: Pick<Process, "resources">) =>
  Effect.map(resources.monitors, (monitors) => monitors.map(({ id }) => id).toSorted())

/** Each address by its first digit, after the id of its watch and before those of its monitors. */
export const watched = ({ resources }: Pick<Process, "resources">) =>
  Effect.map(resources.watches, (watches) =>
    watches
      .flatMap(({ id, addresses }) => addresses.map(({ address, monitors }) => [id, address[2], ...monitors].join(" ")))
      .toSorted(),
  )

/** Stores the monitors of a watched address as another server would, and waits until the process has them. */
export const derive = Effect.fnUntraced(function* (
  { storage, resources }: Pick<Process, "resources" | "storage">,
  [watch, address]: readonly [string, string],
  monitors: ReadonlyArray<string>,
  keys: object = {},
) {
  const putMonitors = monitors.map((id) => {
    const definition = Schema.decodeUnknownSync(MonitorDefinition)({ ...monitorOf(id), ...keys })
    return {
      definition,
      revision: revisionOf(definition),
      matchRevision: matchRevisionOf(definition),
      effectiveFrom: null,
    }
  })
  const found = { summary: "It is a vault.", names: {}, inspectedAt: Date.now(), state: {} }
  yield* storage.change({ putMonitors, putDerivations: [{ watch, network: "test", address, monitors, ...found }] })
  yield* waitFor("the derivation is read", resources.watches, (watches) =>
    watches.some(({ addresses }) => addresses.some((one) => one.address === address && one.summary !== null)),
  )
})
