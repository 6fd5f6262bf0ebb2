import { Effect } from "effect"
import { pastedId } from "../../../core/base/explorer-link.ts"
import type { WatchDefinition, WatchedAddress } from "../../../core/model/watch.ts"
import { Resources, type WatchedAddressView, type WatchView } from "../../../core/services/resources.ts"
import { builder } from "../builder.ts"
import { defined, type InputFields, toDefinition, toPutOptions, VALIDATE_ONLY } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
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

const WatchedAddressInput = builder.inputType("WatchedAddressInput", {
  description: ADDRESS.type,
  fields: (t) =>
    ({
      network: t.id({ description: ADDRESS.network }),
      address: t.string({ description: "Its address, or an explorer's link to it." }),
      name: t.string({ required: false, description: ADDRESS.name }),
      abi: t.field({ type: "JSON", required: false, description: ADDRESS.abi }),
      presets: t.field({ type: "JSON", required: false, description: ADDRESS.presets }),
    }) satisfies InputFields<WatchedAddress>,
})

const WatchInput = builder.inputType("WatchInput", {
  description: "The watch's complete definition.",
  fields: (t) =>
    ({
      id: t.id({ description: "1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit." }),
      addresses: t.field({ type: [WatchedAddressInput], description: WATCH.addresses }),
      presets: t.field({ type: "JSON", required: false, description: WATCH.presets }),
      keepAbis: t.boolean({
        required: false,
        defaultValue: false,
        description:
          "An address without `abi` keeps the one that it has in the stored watch, so an edit need not send it. `abi: null` removes it.",
      }),
      ifRevision: t.string({
        required: false,
        description: 'CONFLICT unless the stored watch has this revision. With "", it only creates.',
      }),
      validateOnly: t.boolean(VALIDATE_ONLY),
    }) satisfies InputFields<WatchDefinition & { keepAbis: boolean }>,
})

const placeOf = ({ network, address }: Pick<WatchedAddress, "network" | "address">): string =>
  `${network} ${pastedId(address).toLowerCase()}`

mutation("putWatch", {
  scope: "admin",
  type: WatchType,
  description:
    "Creates or replaces a watch. The monitors of new addresses are derived in the background, and those of removed " +
    "ones are deleted at once. Invalid input returns INVALID with its problems.",
  args: { input: arg({ type: WatchInput, description: "The watch's complete definition." }) },
  resolve: Effect.fnUntraced(function* ({ input: { keepAbis, ...input } }) {
    const resources = yield* Resources
    const stored = keepAbis ? (yield* resources.watches).find(({ id }) => id === input.id) : undefined
    const abis = new Map(stored?.addresses.map((one) => [placeOf(one), one.abi]))
    const addresses = input.addresses.map((one) => defined({ abi: abis.get(placeOf(one)), ...one }))
    return yield* resources.putWatch(toDefinition({ ...input, addresses }), toPutOptions(input))
  }),
})

mutation("deleteWatch", {
  scope: "admin",
  type: "Boolean",
  description: "Deletes a watch and its derived monitors. What they have matched is still delivered.",
  args: { id: arg.id({ description: "The watch's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.deleteWatch(id)).pipe(Effect.as(true)),
})
