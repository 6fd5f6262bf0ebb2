import { Effect, Struct } from "effect"
import { type WatchEdit, withStoredAbis } from "../../../core/definitions/for-server.ts"
import { WatchDefinition, WatchedAddress } from "../../../core/model/for-server.ts"
import { Resources, type WatchedAddressView, type WatchView } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { defined, type InputFields } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { type InputField, inputTypes, resourceMutations } from "../resource-mutations.ts"
import { MonitorType } from "./refs.ts"

const WATCH = {
  addresses: "The addresses to derive monitors for.",
  presets:
    'Choices for all addresses, such as { "safe-executed": false }. Without a choice, an address gets the presets that fit it.',
}

const ADDRESS = {
  type: "A contract or wallet in a watch.",
  network: "The id of the network that it is on.",
  address: "Its address.",
  name: "What messages call it.",
  abi: "Its ABI, in any form that a selector's `abi` takes. It is merged with what the ABI services know.",
  presets: 'Choices that override those of the watch value by value, such as { "funds-leaving": { percent: 30 } }.',
}

const WatchedAddressType = builder.objectRef<WatchedAddressView>("WatchedAddress").implement({
  description: ADDRESS.type,
  fields: (t) => ({
    network: t.exposeID("network", { description: ADDRESS.network }),
    address: t.exposeString("address", { description: ADDRESS.address }),
    name: t.exposeString("name", { nullable: true, description: ADDRESS.name }),
    abi: t.expose("abi", { type: "JSON", nullable: true, description: ADDRESS.abi }),
    presets: t.expose("presets", { type: "JSON", nullable: true, description: ADDRESS.presets }),
    summary: t.exposeString("summary", {
      nullable: true,
      description: "What it is, in one sentence. Null until it was inspected.",
    }),
    inspectedAt: t.expose("inspectedAt", {
      type: "DateTime",
      nullable: true,
      description: "When it was last inspected.",
    }),
    error: t.exposeString("error", { nullable: true, description: "Why it is not watched as its watch says." }),
    notes: t.exposeStringList("notes", {
      description:
        "Which limits were widened, and which monitors were left out as noise or are left to their own definitions.",
    }),
    deriving: t.exposeBoolean("deriving", {
      description: "Whether its monitors have yet to be derived from its present choices.",
    }),
    heldUntil: t.expose("heldUntil", {
      type: "DateTime",
      nullable: true,
      description:
        "Set while a monitor keeps its former values, so that it does not report a change twice: when that ends at the latest.",
    }),
    derivedPresets: t.expose("derivedPresets", {
      type: "JSON",
      description: "The presets that it has, by name, each with the wider limits that were chosen against noise.",
    }),
    usualPresets: t.exposeStringList("usualPresets", {
      description: "The names of the presets that it gets without a choice, unless they are noise.",
    }),
    hasController: t.exposeBoolean("hasController", {
      nullable: true,
      description: "Whether its last inspection found out anything about who controls it. Null if that is not known.",
    }),
    monitors: t.field({
      type: [MonitorType],
      description: "The monitors that it derives. Addresses with the same controller share some.",
      resolve: ({ monitors }, _, { views }) =>
        views.use("monitors", (all) => monitors.flatMap((id) => all.get(id) ?? [])),
    }),
  }),
})

export const WatchType = builder.objectRef<WatchView>("Watch").implement({
  description: "The addresses that you own. The server derives their monitors, and keeps them current.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    addresses: t.expose("addresses", { type: [WatchedAddressType], description: WATCH.addresses }),
    presets: t.expose("presets", { type: "JSON", nullable: true, description: WATCH.presets }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `WatchInput`, to be changed and put again.",
      resolve: (watch) => ({
        ...Struct.pick(watch, Struct.keys(WatchDefinition.fields)),
        addresses: watch.addresses.map(Struct.pick(Struct.keys(WatchedAddress.fields))),
      }),
    }),
    revision: t.exposeString("revision", { description: "Changes whenever the definition does; see `ifRevision`." }),
  }),
})

builder.queryFields((t) => ({
  watches: t.field({
    type: [WatchType],
    description: "All watches.",
    resolve: (_, __, { views }) => views.use("watches", (watches) => [...watches.values()]),
  }),
  watch: t.field({
    type: WatchType,
    nullable: true,
    description: "One watch, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The watch's id." }) },
    resolve: (_, { id }, { views }) => views.use("watches", (watches) => watches.get(id)),
  }),
}))

const ADDRESS_INPUTS = inputTypes("WatchedAddress", ADDRESS.type, {
  network: { type: "ID", required: true, description: ADDRESS.network },
  address: { type: "String", required: true, description: "Its address, or an explorer's link to it." },
  name: { type: "String", description: ADDRESS.name },
  abi: { type: "JSON", description: ADDRESS.abi },
  presets: { type: "JSON", description: ADDRESS.presets },
} satisfies InputFields<WatchedAddress, InputField>)

resourceMutations<WatchDefinition & { keepAbis: boolean }>({
  kind: "watch",
  scope: "admin",
  type: WatchType,
  note: "The monitors of new addresses are derived in the background, and those of removed ones are deleted at once.",
  fields: {
    addresses: {
      type: [ADDRESS_INPUTS.type],
      updateType: [ADDRESS_INPUTS.updateType],
      required: true,
      description: `${WATCH.addresses} An update replaces the whole list, but an address without \`abi\` keeps its ABI. \`changeWatch\` adds and removes single addresses.`,
    },
    presets: { type: "JSON", description: WATCH.presets },
    keepAbis: {
      type: "Boolean",
      updateType: null,
      defaultValue: false,
      description:
        "An address without `abi` keeps the one that it has in the stored watch, so an edit need not send it. `abi: null` removes it.",
    },
  },
  beforePut: Effect.fnUntraced(function* ({ keepAbis, ...watch }) {
    const watches = keepAbis === true ? yield* (yield* Resources).watches : []
    return withStoredAbis(
      watches.find(({ id }) => id === watch["id"]),
      watch,
    )
  }),
})

const addressesArg = (description: string) => arg({ type: [ADDRESS_INPUTS.type], required: false, description })

mutation("changeWatch", {
  scope: "admin",
  type: WatchType,
  description: "Adds and removes addresses. The others keep their monitors and open alerts. It is safe to repeat.",
  args: {
    id: arg.id({ description: "The watch's id." }),
    add: addressesArg("The addresses to add. For one that the watch has, a given key is replaced, and the rest stay."),
    remove: addressesArg("The addresses to remove, with all their monitors. Only `network` and `address` count."),
  },
  resolve: ({ id, ...edit }) =>
    Resources.use((resources) => resources.changeWatch(id, defined(edit) as unknown as WatchEdit)),
})

mutation("deleteWatch", {
  scope: "admin",
  type: "Boolean",
  description: "Deletes a watch and its derived monitors. What they have matched is still delivered.",
  args: { id: arg.id({ description: "The watch's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.deleteWatch(id)).pipe(Effect.as(true)),
})
