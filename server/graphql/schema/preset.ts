import type { InspectedProxy, PresetParameter } from "../../../core/plugin/for-server.ts"
import type { GeneratedMonitor, InspectionView, PresetView, Suggestion } from "../../../core/alarms/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { loadYamlWriter } from "../../../core/definitions/for-server.ts"
import { builder } from "../builder.ts"
import { toMonitorInput } from "../input.ts"
import { readPage, run } from "../run.ts"
import { needs } from "../scopes.ts"

const ParameterType = builder.objectRef<PresetParameter>("PresetParameter").implement({
  description: "A value that a preset takes, as text.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "Its key in `values`." }),
    description: t.exposeString("description", { description: "What it means." }),
    type: t.exposeString("type", { description: "`amount`, `number`, `duration`, `address` or `text`." }),
    many: t.boolean({ description: "Whether it takes several addresses.", resolve: ({ many }) => many === true }),
    required: t.boolean({ description: "Whether it must be given.", resolve: ({ required }) => required === true }),
    default: t.exposeString("default", { nullable: true, description: "Its value if none is given." }),
  }),
})

export const PresetType = builder.objectRef<PresetView>("Preset").implement({
  description: "Generates ordinary monitors for an address.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "Such as `large-transfer`." }),
    module: t.exposeString("module", { description: "The source plugin whose networks can use it." }),
    description: t.exposeString("description", { description: "What its monitors report." }),
    parameters: t.field({
      type: [ParameterType],
      description: "The values that it takes.",
      resolve: ({ parameters }) => [...parameters],
    }),
  }),
})

const GeneratedMonitorType = builder.objectRef<GeneratedMonitor>("GeneratedMonitor").implement({
  description: "A monitor from a preset. It is not stored, and names no sinks.",
  fields: (t) => ({
    monitor: t.id({
      description: "The monitor's id, which is the same for the same network, address and preset.",
      resolve: ({ definition }) => definition.id,
    }),
    input: t.field({
      type: "JSON",
      description: "The monitor as a `MonitorInput`.",
      resolve: ({ definition }) => toMonitorInput(definition),
    }),
    yaml: t.string({
      description: "The monitor as a seed file with comments.",
      resolve: async ({ definition, comments }) => (await loadYamlWriter()).seedYaml(definition, comments),
    }),
    warning: t.string({
      nullable: true,
      description: "Why it may never match, or what a given value lets it miss.",
      resolve: ({ warning, caution }) => warning ?? caution,
    }),
  }),
})

const SuggestionType = builder.objectRef<Suggestion>("Suggestion").implement({
  description: "A preset that fits an address.",
  fields: (t) => ({
    preset: t.expose("preset", { type: PresetType, description: "The preset." }),
    missing: t.field({
      type: [ParameterType],
      description: "What still needs a value. Give it to `Inspection.monitors`.",
      resolve: ({ missing }) => [...missing],
    }),
    monitors: t.field({
      type: [GeneratedMonitorType],
      description: "Its monitors with the default values; empty if a value is missing.",
      resolve: ({ monitors }) => [...monitors],
    }),
  }),
})

export const ProxyType = builder.objectRef<InspectedProxy>("InspectedProxy").implement({
  description: "One step from an address to the code that runs for it.",
  fields: (t) => ({
    kind: t.exposeString("kind", { description: "The standard that it follows, such as `eip-1967`." }),
    implementations: t.stringList({
      description: "The addresses of the code that it runs.",
      resolve: ({ implementations }) => [...implementations],
    }),
  }),
})

export const InspectionType = builder.objectRef<InspectionView>("Inspection").implement({
  description: "What an address is, and the monitors that fit it.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The network that was asked." }),
    address: t.exposeString("address", { description: "The address, as it is shown." }),
    summary: t.exposeString("summary", { description: "What it is, in one sentence." }),
    kinds: t.stringList({
      description: "What it was recognised as, such as `erc20` and `ownable`.",
      resolve: ({ kinds }) => [...kinds],
    }),
    proxies: t.field({
      type: [ProxyType],
      description: "The proxies that were followed, starting at the address.",
      resolve: ({ proxies }) => [...proxies],
    }),
    abi: t.expose("abi", {
      type: "JSON",
      nullable: true,
      description: "The ABIs of the proxies and the implementation as one; null if none was found.",
    }),
    notes: t.stringList({
      description: "Where the ABI is from, and what could not be found out.",
      resolve: ({ notes }) => [...notes],
    }),
    control: t.stringList({
      description: "Who can change it, one step in each.",
      resolve: ({ control = [] }) => [...control],
    }),
    holdings: t.stringList({ description: "What it holds.", resolve: ({ holdings = [] }) => [...holdings] }),
    blindSpots: t.stringList({
      description: "What no preset can see here.",
      resolve: ({ blindSpots = [] }) => [...blindSpots],
    }),
    suggestions: t.field({
      type: [SuggestionType],
      description: "The presets that fit.",
      resolve: ({ suggestions }) => [...suggestions],
    }),
    monitors: t.field({
      type: [GeneratedMonitorType],
      description: "The monitors of one preset. If it does not seem to fit, they have a `warning`.",
      args: {
        preset: t.arg.string({ description: "The preset's name." }),
        values: t.arg({ type: "JSON", required: false, description: 'Such as `{ amount: "250,000" }`.' }),
      },
      resolve: async (inspection, { preset, values }, context) => [
        ...(await readPage(
          context,
          Resources.use((resources) => resources.generateMonitors(inspection, preset, values ?? {})),
        )),
      ],
    }),
  }),
})

builder.queryFields((t) => ({
  presets: t.field({
    type: [PresetType],
    description: "The presets of all source plugins.",
    resolve: async (_, __, context) => [
      ...(await run(
        context,
        Resources.use((resources) => resources.presets),
      )),
    ],
  }),
  inspectAddress: t.field({
    extensions: needs("operate"),
    type: InspectionType,
    description: "What the contract is, its ABI if one is found, and the monitors that fit it. Nothing is stored.",
    args: {
      network: t.arg.id({ description: "The network whose nodes are asked." }),
      address: t.arg.string({ description: "A contract or an account." }),
    },
    resolve: (_, { network, address }, context) =>
      readPage(
        context,
        Resources.use((resources) => resources.inspectAddress(network, address)),
      ),
  }),
}))
