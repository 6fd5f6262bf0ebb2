import { Effect, Struct } from "effect"
import { NetworkDefinition } from "../../../core/model/for-server.ts"
import { type NetworkState, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { DISCARD } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { pluginFields, resourceMutations } from "../resource-mutations.ts"
import { revisionField } from "../revision.ts"
import { CheckpointType, CursorType } from "./cursor.ts"
import { MonitorType, NetworkType } from "./refs.ts"

const states = {
  STARTING: { description: "Not reading yet; `error` says what it waits for, if anything." },
  RUNNING: { description: "Reads its source and delivers." },
  DRAINING: { description: "Finishes what is in flight before it stops, pauses or rewinds." },
  INVALIDATING: { description: "Rolls back after a reorg or a rewind." },
  PAUSED: { description: "Stopped until it is resumed." },
  FAILED: { description: "Cannot run as it is configured; `error` says why." },
  STANDBY: { description: "Another process runs it." },
} as const satisfies Record<NetworkState, { description: string }>

const NetworkStateType = builder.enumType("NetworkState", {
  description: "What a network is doing.",
  values: states,
})

NetworkType.implement({
  description: "One source plugin with its config, and the pipeline that it feeds.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    module: t.exposeString("module", { description: "The source plugin, such as `evm-rpc`." }),
    config: t.expose("config", {
      type: "JSON",
      description:
        "The plugin's config. Sensitive fields are masked; sending a masked value back keeps the stored one.",
    }),
    journalDepth: t.exposeInt("journalDepth", {
      nullable: true,
      description:
        "For how many blocks before the checkpoint a reorg is followed and every match is kept. Null: " +
        "the server's setting.",
    }),
    names: t.field({
      type: "JSON",
      description: "What messages call addresses, by address.",
      resolve: ({ names }) => names ?? {},
    }),
    explorer: t.exposeString("explorer", {
      nullable: true,
      description: "The base URL of the explorer that messages link to. Null: that of a well-known chain, or none.",
    }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `NetworkInput`, to be changed and put again. It is masked as `config` is.",
      resolve: (network) => Struct.pick(network, Struct.keys(NetworkDefinition.fields)),
    }),
    state: t.expose("state", { type: NetworkStateType, description: "The current state." }),
    error: t.exposeString("error", {
      nullable: true,
      description: "Why it is FAILED, or the last error while it retries.",
    }),
    errorCode: t.exposeString("errorCode", {
      nullable: true,
      description:
        "A stable name for `error`, such as `network_held`. With `network_idle`, it only waits for a monitor.",
    }),
    waitingFor: t.exposeString("waitingFor", {
      nullable: true,
      description: "A normal wait: the next block to read, and how many confirmations it has and needs. Not an error.",
    }),
    warning: t.exposeString("warning", {
      nullable: true,
      description:
        "Why a setting has no effect, such as a `start` that was changed too late, or which blocks were not read, and what to do.",
    }),
    checkpoint: t.field({
      type: CheckpointType,
      nullable: true,
      description: "Everything at or before it is finished. Null until the network has started.",
      resolve: (network) => network.checkpoint,
    }),
    head: t.field({
      type: CursorType,
      nullable: true,
      description: "The newest position that the source has seen.",
      resolve: (network) => network.head,
    }),
    lag: t.expose("lag", {
      type: "BigInt",
      nullable: true,
      description:
        "The number of blocks between the checkpoint and the head. Null while either is unknown, as when no node answers.",
    }),
    lagSeconds: t.float({
      nullable: true,
      description: "The chain's time by which the checkpoint trails the chain. Null while that is unknown.",
      resolve: (network) => network.lagSeconds,
    }),
    isChain: t.boolean({
      description: "Whether its positions are the blocks of a chain. It is true until it has a monitor.",
      resolve: (network) => network.isChain ?? true,
    }),
    isLate: t.boolean({
      description: "Whether events are not seen in time, although there may be no `error`. `faults` says why.",
      resolve: (network) => network.isLate,
    }),
    inFlightEvents: t.exposeInt("inFlightEvents", { description: "Events that were read and are not finished." }),
    monitors: t.field({
      type: [MonitorType],
      description: "The monitors that watch this network.",
      resolve: (network, _, { views }) => views.monitorsOf(network.id),
    }),
    monitorCount: t.int({
      description: "The number of monitors that watch this network.",
      resolve: ({ id }, _, { views }) => views.use("monitorCounts", (counts) => counts.get(id)?.count ?? 0),
    }),
    deadLetterCount: t.exposeInt("deadLetterCount", {
      description: "The number of dead letters in this network.",
    }),
    revision: t.string(revisionField(NetworkDefinition)),
  }),
})

builder.queryFields((t) => ({
  networks: t.field({
    type: [NetworkType],
    description: "All networks.",
    resolve: (_, __, { views }) => views.use("networks", (networks) => [...networks.values()]),
  }),
  network: t.field({
    type: NetworkType,
    nullable: true,
    description: "One network, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The network's id." }) },
    resolve: (_, { id }, { views }) => views.use("networks", (networks) => networks.get(id)),
  }),
}))

resourceMutations<NetworkDefinition>({
  kind: "network",
  scope: "admin",
  type: NetworkType,
  fields: {
    ...pluginFields("evm-rpc"),
    journalDepth: {
      type: "Int",
      description:
        "For how many blocks before the checkpoint a reorg is followed and every match is kept. " +
        "Defaults to the server's setting.",
    },
    names: {
      type: "JSON",
      description: 'What messages call addresses. Pass it as a variable, such as { "0x…": "Treasury" }.',
    },
    explorer: {
      type: "String",
      description: "The base URL of the explorer that messages link to. Well-known chains have a default.",
    },
  },
})

mutation("pauseNetwork", {
  scope: "operate",
  type: NetworkType,
  description: "Pauses a network, also across restarts. It stops reading and delivering, and keeps its backlog.",
  args: { id: arg.id({ description: "The network's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.pauseNetwork(id)),
})

mutation("resumeNetwork", {
  scope: "operate",
  type: NetworkType,
  description:
    "Resumes a paused network. Also restarts a FAILED network and its FAILED sinks. It does not end a `hold`.",
  args: {
    id: arg.id({ description: "The network's id." }),
    endJournalGap: arg.boolean({
      required: false,
      defaultValue: false,
      description:
        "Ends the fault `journal_gap` without a rewind. Set it only once the receivers are corrected by hand.",
    }),
  },
  resolve: ({ id, endJournalGap }) =>
    Resources.use((resources) => resources.resumeNetwork(id, { endJournalGap: endJournalGap ?? false })),
})

mutation("deleteNetwork", {
  scope: "admin",
  type: "Boolean",
  description:
    "Deletes a network. CONFLICT while monitors use it. Also CONFLICT while it has a backlog, unless `discard` " +
    "is set. Actions get no more retractions of its matches. Its unread feed items are deleted too, and subscribers " +
    "get no error.",
  args: {
    id: arg.id({ description: "The network's id." }),
    discard: arg.boolean(DISCARD),
  },
  resolve: ({ id, discard }) =>
    Resources.use((resources) => resources.deleteNetwork(id, { discard: discard ?? false })).pipe(Effect.as(true)),
})
