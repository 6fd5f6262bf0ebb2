import { Effect, Struct } from "effect"
import { NotFound } from "../../../core/definitions/for-server.ts"
import { MonitorDefinition, severityOf } from "../../../core/model/for-server.ts"
import { Feed, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { toGraphQLError } from "../errors.ts"
import { DISCARD, toMonitorInput } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { resourceMutations } from "../resource-mutations.ts"
import { run } from "../run.ts"
import { CursorType } from "./cursor.ts"
import { GATE_INPUTS, GateType } from "./gate.ts"
import { MonitorType, NetworkType } from "./refs.ts"
import { SeverityType } from "./severity.ts"
import { SinkType } from "./sink.ts"

MonitorType.implement({
  description: "What to look for on a network, and where its matches go.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    title: t.string({ description: "The heading of its messages.", resolve: ({ id, title }) => title ?? id }),
    severity: t.field({ type: SeverityType, description: "How urgent its matches are.", resolve: severityOf }),
    routine: t.boolean({
      description:
        "Whether it selects events, sets no severity and no gate, and reaches only actions and function sinks. The console then shows its matches without a warning's colour.",
      resolve: ({ id }, _, context) =>
        run(
          context,
          Feed.use((feed) => feed.isRoutine(id)),
        ),
    }),
    labels: t.field({
      type: "JSON",
      description: "Names and values by which routes and silences select it.",
      resolve: ({ labels }) => labels ?? {},
    }),
    message: t.exposeString("message", { nullable: true, description: "The template of its messages' sentence." }),
    network: t.field({
      type: NetworkType,
      description: "The network that it watches.",
      resolve: (monitor, _, { views }) =>
        views.use("networks", (networks) => {
          const network = networks.get(monitor.network)
          if (network === undefined) throw toGraphQLError(new NotFound({ resource: `network ${monitor.network}` }))
          return network
        }),
    }),
    selector: t.expose("selector", {
      type: "JSON",
      description: "What the source looks for and decodes; its format depends on the network's plugin.",
    }),
    predicate: t.exposeString("predicate", {
      nullable: true,
      description: "A CEL expression over the selected event that must be true. Null matches all.",
    }),
    gate: t.field({
      type: GateType,
      nullable: true,
      description: "Which of its hits become matches. Null: all of them.",
      resolve: (monitor) => monitor.gate,
    }),
    sinks: t.field({
      type: [SinkType],
      description: "The sinks that its definition names. Routes may add more.",
      resolve: (monitor, _, { views }) => views.sinks(monitor.sinks),
    }),
    effectiveSinks: t.field({
      type: [SinkType],
      description:
        "Where matches are delivered: its own sinks and those of its routes. Without any, they appear only in `matches` and the feed.",
      resolve: (monitor, _, { views }) => views.sinks(monitor.effectiveSinks),
    }),
    enabled: t.exposeBoolean("enabled", { description: "Whether the monitor is active." }),
    revision: t.exposeString("revision", { description: "Changes whenever the definition does; see `ifRevision`." }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `MonitorInput`, to be changed and put again.",
      resolve: (monitor) => {
        const { sinks, ...rest } = Struct.pick(monitor, Struct.keys(MonitorDefinition.fields))
        return toMonitorInput(sinks.length > 0 || monitor.needsNoSink ? { ...rest, sinks } : rest)
      },
    }),
    effectiveFrom: t.field({
      type: CursorType,
      nullable: true,
      description:
        "The cursor after which it took effect. It moves when you change what the monitor matches, or disable and " +
        "enable it, but not with its sinks or wording. Null until its first events are read.",
      resolve: (monitor) => monitor.effectiveFrom,
    }),
    error: t.exposeString("error", {
      nullable: true,
      description:
        "Why it misses events: it does not compile, its events do not decode, a read has no value, blocks were " +
        "skipped, or its predicate or gate failed on an event. Also what it waits for before it takes effect.",
    }),
    isWaiting: t.boolean({
      description: "Whether `error` tells only of a normal wait, such as for the first sample.",
      resolve: ({ isWaiting }) => isWaiting === true,
    }),
    watch: t.exposeID("watch", {
      nullable: true,
      description: "The id of the watch that derives it, through which alone it changes.",
    }),
    warning: t.string({
      nullable: true,
      args: {
        silences: t.arg.boolean({ required: false, defaultValue: true, description: "False leaves out its silences." }),
      },
      resolve: ({ warning, warningWithoutSilences }, { silences }) =>
        silences === false ? warningWithoutSilences : warning,
      description:
        "A probable mistake, such as an address without code, a predicate that may not do what was meant, or that it " +
        "reaches no sink. Also until when it is silenced.",
    }),
  }),
})

builder.queryFields((t) => ({
  monitors: t.field({
    type: [MonitorType],
    description: "All monitors, or those of one network.",
    args: { network: t.arg.id({ required: false, description: "Only those that watch this network." }) },
    resolve: (_, { network }, { views }) =>
      network == null ? views.use("monitors", (monitors) => [...monitors.values()]) : views.monitorsOf(network),
  }),
  monitor: t.field({
    type: MonitorType,
    nullable: true,
    description: "One monitor, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The monitor's id." }) },
    resolve: (_, { id }, { views }) => views.monitor(id),
  }),
}))

export const MonitorInput = resourceMutations<MonitorDefinition>({
  kind: "monitor",
  scope: "admin",
  type: MonitorType,
  fields: {
    network: { type: "ID", required: true, description: "The network that it watches." },
    title: { type: "String", description: "The heading of its messages; the id by default." },
    severity: { type: SeverityType, description: "WARNING by default." },
    labels: {
      type: "JSON",
      description: 'Names and values by which routes and silences select it, such as { team: "security" }.',
    },
    message: {
      type: "String",
      description:
        "A template for the sentence of its messages, such as `{{ event.args.value | units(6) }} USDC left`.",
    },
    selector: { type: "JSON", description: 'Instead of `select`: the selector as JSON, such as { kind: "block" }.' },
    predicate: {
      type: "String",
      description: "A CEL expression, such as `args.value >= 1000 && args.to != args.from`. Null matches all.",
    },
    gate: { ...GATE_INPUTS, description: "Which of its hits become matches; all by default." },
    sinks: { type: ["ID"], description: "Ids of the sinks that matches are delivered to, besides those of routes." },
    enabled: { type: "Boolean", defaultValue: true, description: "Whether the monitor is active." },
  },
})

mutation("deleteMonitor", {
  scope: "admin",
  type: "Boolean",
  description:
    "Deletes a monitor. CONFLICT while it has undelivered matches, unless `discard` is set. Its waiting retractions " +
    "are still sent, but `discard` drops those that are dead letters. A ledger's monitor is never refused, and its " +
    "waiting payments are set aside unless you pass `discard`.",
  args: {
    id: arg.id({ description: "The monitor's id." }),
    discard: arg.boolean(DISCARD),
  },
  resolve: ({ id, discard }) =>
    Resources.use((resources) => resources.deleteMonitor(id, { discard: discard ?? false })).pipe(Effect.as(true)),
})
