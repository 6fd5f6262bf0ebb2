import { Effect } from "effect"
import {
  type ContractPage,
  type ContractView,
  type Coverage,
  lastMatches,
  type MissingPreset,
  type ProfileView,
} from "../../../core/alarms/for-server.ts"
import { Feed, Resources } from "../../../core/services/for-server.ts"
import { batched, READS_DATABASE } from "../batches.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { defined, pageSize } from "../input.ts"
import { readPage, run } from "../run.ts"
import { needs } from "../scopes.ts"
import { HoldingType } from "./holding.ts"
import { MatchType } from "./match.ts"
import { NODES, nodesOf, PageInfoType } from "./page-info.ts"
import { PartyType } from "./party.ts"
import { PresetType, ProxyType } from "./preset.ts"
import { MonitorType, NetworkType } from "./refs.ts"

const MAX_SEARCH = 500

const ReasonType = builder.enumType("MissingPresetReason", {
  description: "Why a preset does not protect an address.",
  values: {
    ABSENT: { description: "None of its monitors exists." },
    PARTIAL: { description: "Only some of its monitors exist." },
    DISABLED: { description: "Its monitors exist, but at least one is disabled." },
  },
})

const MissingPresetType = builder.objectRef<MissingPreset>("MissingPreset").implement({
  description: "A preset that fits an address, and whose monitors are not all enabled.",
  fields: (t) => ({
    preset: t.expose("preset", { type: PresetType, description: "The preset." }),
    reason: t.expose("reason", { type: ReasonType, description: "What is missing of it." }),
  }),
})

const CoverageType = builder.objectRef<Partial<Coverage> & { readonly error?: string }>("Coverage").implement({
  description: "An inspection of an address, compared with the monitors as they are now.",
  fields: (t) => ({
    error: t.exposeString("error", {
      nullable: true,
      description: "Why the address could not be inspected. All other fields are then null.",
    }),
    summary: t.exposeString("summary", { nullable: true, description: "What the address is, in one sentence." }),
    missingPresets: t.expose("missing", {
      type: [MissingPresetType],
      nullable: true,
      description: "The presets that it lacks.",
    }),
    implementationOf: t.exposeString("implementationOf", {
      nullable: true,
      description: "The proxy that runs its code, if it is watched only as that. It then lacks no presets.",
    }),
    blindSpots: t.exposeStringList("blindSpots", { nullable: true, description: "What no preset can see here." }),
    inspectedAt: t.expose("inspectedAt", {
      type: "DateTime",
      nullable: true,
      description: "When the nodes were asked.",
    }),
  }),
})

const ProfileType = builder.objectRef<ProfileView>("ContractProfile").implement({
  description: "What the last inspection of a watched address has found.",
  fields: (t) => ({
    control: t.exposeStringList("control", {
      nullable: true,
      description:
        "Who can change it, one step in each sentence. Empty if nobody was found; null if its source does not look.",
    }),
    proxies: t.expose("proxies", { type: [ProxyType], description: "The steps from the address to its code." }),
    held: t.exposeStringList("held", { description: "What it held at that time, in words." }),
    blindSpots: t.exposeStringList("blindSpots", {
      description: "What its monitors are known not to see. There may be more.",
    }),
    controllerMonitors: t.exposeIDList("controllerMonitors", {
      description: "The ids of the monitors that watch those who control it.",
    }),
  }),
})

const holdingsOf = batched((contracts: ReadonlyArray<ContractView>) =>
  Resources.use(({ holdings }) => holdings(contracts)),
)

const lastMatchOf = batched((contracts: ReadonlyArray<ContractView>) => lastMatches(contracts))

const ContractType = builder.objectRef<ContractView>("Contract").implement({
  description: "A contract or wallet that a watch or the selector of a monitor names.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The id of its network." }),
    address: t.exposeString("address", { description: "Its address." }),
    name: t.exposeString("name", {
      nullable: true,
      description: "Its name in its watch, or in the network's `names`.",
    }),
    watch: t.exposeID("watch", { nullable: true, description: "The id of the watch that has it." }),
    monitorCount: t.int({
      description: "How many monitors name it, or are derived for it.",
      resolve: ({ monitors }) => monitors.length,
    }),
    monitors: t.field({
      type: [MonitorType],
      description: "The monitors that name it or are derived for it, also disabled ones, ordered by id.",
      args: { first: t.arg.int({ required: false, defaultValue: 100, description: "How many at most, 1 to 1000." }) },
      resolve: async ({ monitors }, { first }, { views }) => {
        const found = await Promise.all(monitors.slice(0, pageSize(first)).map(async (id) => views.monitor(id)))
        return found.filter((monitor) => monitor !== undefined)
      },
    }),
    profile: t.field({
      type: ProfileType,
      nullable: true,
      description: "Its control, code and blind spots. Null unless a watch has inspected it. No node is asked.",
      resolve: ({ profile }) => profile(),
    }),
    parties: t.field({
      type: [PartyType],
      nullable: true,
      description:
        "The address itself, and then all who control it. Null if its source does not look, or if this release has not inspected it for a watch. No node is asked.",
      resolve: ({ parties }) => parties(),
    }),
    holdings: t.field({
      type: [HoldingType],
      description: "The coin and the tokens that its watch guards, the largest first. No node is asked.",
      extensions: READS_DATABASE,
      resolve: (contract, _, context) => holdingsOf(context, contract),
    }),
    lastMatch: t.field({
      type: MatchType,
      nullable: true,
      description: "The newest stored match of its monitors, except those that name only their other addresses.",
      extensions: READS_DATABASE,
      resolve: async (contract, _, context) => {
        const { found } = await lastMatchOf(context, contract)
        return found && { ...found.match, life: found.life, retracted: found.retracted }
      },
    }),
    isLastMatchCertain: t.boolean({
      description: "False if there were too many matches or monitors to read. `matches(search:)` reads them all.",
      extensions: READS_DATABASE,
      resolve: async (contract, _, context) => (await lastMatchOf(context, contract)).isCertain,
    }),
    coverage: t.field({
      type: CoverageType,
      nullable: true,
      description:
        "The presets that it lacks. The nodes are asked, and their answers are kept for an hour. Null if its source has no presets.",
      extensions: { ...READS_DATABASE, ...needs("operate") },
      resolve: ({ network, address }, _, context) =>
        run(
          context,
          Resources.use(({ coverage }) => coverage(network, address)).pipe(
            Effect.catch(({ message }) => Effect.succeed({ error: message })),
          ),
        ),
    }),
  }),
})

const ContractEdge = builder.objectRef<ContractPage["items"][number]>("ContractEdge").implement({
  description: "A watched address in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Pass it as `after` to continue after this address." }),
    node: t.expose("node", { type: ContractType, description: "The address." }),
  }),
})

const ContractConnection = builder.objectRef<ContractPage>("ContractConnection").implement({
  description: "A page of watched addresses, by default ordered by network and name.",
  fields: (t) => ({
    edges: t.expose("items", { type: [ContractEdge], description: "The addresses of this page." }),
    nodes: t.field({ type: [ContractType], description: NODES, resolve: ({ items }) => nodesOf(items) }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "Where the page starts and ends.",
      resolve: (page) => ({ ...page, startCursor: page.items[0]?.cursor ?? null }),
    }),
    totalCount: t.exposeInt("totalCount", { description: "The number of addresses found, on all pages." }),
  }),
})

builder.objectField(NetworkType, "allNames", (t) =>
  t.field({
    type: "JSON",
    description: "Its `names`, and those that watches give and inspections find, by canonical address.",
    resolve: ({ id }, _, context) =>
      readPage(
        context,
        Resources.use(({ addressNames }) => addressNames(id)),
      ),
  }),
)

builder.queryField("contracts", (t) =>
  t.field({
    type: ContractConnection,
    description:
      "The addresses that monitors watch, without the members of lists, the children of factories, and addresses that " +
      "appear only in a predicate or a contract read.",
    args: {
      network: t.arg.id({ required: false, description: "Only those of this network." }),
      watch: t.arg.id({ required: false, description: "Only the addresses of this watch." }),
      firingFirst: t.arg.boolean({
        required: false,
        description:
          "Puts those with a loss first, then those with another open alert or an unacknowledged critical match, and then those of watches.",
      }),
      search: t.arg.string({
        required: false,
        description: `A part of a name or address in any case, an explorer's link, or a monitor's id. At most ${MAX_SEARCH} characters.`,
      }),
      first: t.arg.int({ required: false, defaultValue: 50, description: "The size of the page, 1 to 1000." }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, { first, ...filter }, context) => {
      if ((filter.search?.length ?? 0) > MAX_SEARCH)
        throw invalid([{ path: "search", message: `has more than ${MAX_SEARCH} characters` }])
      const search = { ...defined(filter), first: pageSize(first) }
      return run(
        context,
        Effect.gen(function* () {
          const groups = filter.firingFirst ? (yield* (yield* Feed).unacknowledged()).groups : []
          const unacknowledged = groups.map(({ newest }) => newest.match.monitor)
          return yield* (yield* Resources).contracts({ ...search, unacknowledged })
        }),
      )
    },
  }),
)
