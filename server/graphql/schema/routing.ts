import { Effect, Struct } from "effect"
import {
  RouteDefinition,
  SilenceDefinition,
  silenceEnd,
  type SilenceMatch,
  silenceStart,
} from "../../../core/model/for-server.ts"
import { Resources, type RouteView, type SilenceView } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import type { InputFields } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { resourceMutations } from "../resource-mutations.ts"
import { SeverityType } from "./severity.ts"
import { SinkType } from "./sink.ts"

const REVISION = "Changes whenever the definition does; see `ifRevision`."
const WARNING =
  "A probable mistake: it selects no monitor, or names a monitor, network, watch or address that does not exist."
const SENDS_FAULTS = "Whether its destinations are also told of faults, such as a node that does not answer."
const HOLDS_FAULTS = "Whether it also holds the messages about faults."

const MATCH = {
  type: "Selects the monitors for which all given fields hold, so `{}` selects all.",
  severity: "The match has one of these severities.",
  labels: 'The monitor has all of these labels, such as { team: "security" }.',
  networks: "The monitor watches one of these networks.",
  monitors: "The monitor has one of these ids.",
  watches: "Only in a silence: the monitor is derived by these watches, and by no other.",
  addresses:
    "Only in a silence: the monitor is of these addresses, in any case. That of a shared controller is selected by " +
    "the controller, or by all that share it.",
  keys: "Only in a silence: narrows it to the matches for which the gate's `by` has one of these values.",
}

const MatcherType = builder.objectRef<SilenceMatch>("Matcher").implement({
  description: MATCH.type,
  fields: (t) => ({
    severity: t.expose("severity", { type: [SeverityType], nullable: true, description: MATCH.severity }),
    labels: t.expose("labels", { type: "JSON", nullable: true, description: MATCH.labels }),
    networks: t.exposeIDList("networks", { nullable: true, description: MATCH.networks }),
    monitors: t.exposeIDList("monitors", { nullable: true, description: MATCH.monitors }),
    watches: t.exposeIDList("watches", { nullable: true, description: MATCH.watches }),
    addresses: t.exposeStringList("addresses", { nullable: true, description: MATCH.addresses }),
    keys: t.exposeStringList("keys", { nullable: true, description: MATCH.keys }),
  }),
})

export const MatcherInput = builder.inputType("MatcherInput", {
  description: `${MATCH.type} In an update, \`{}\` changes nothing: to clear a field, set it to null.`,
  fields: (t) =>
    ({
      severity: t.field({ type: [SeverityType], required: false, description: MATCH.severity }),
      labels: t.field({ type: "JSON", required: false, description: MATCH.labels }),
      networks: t.idList({ required: false, description: MATCH.networks }),
      monitors: t.idList({ required: false, description: MATCH.monitors }),
      watches: t.idList({ required: false, description: MATCH.watches }),
      addresses: t.stringList({ required: false, description: MATCH.addresses }),
      keys: t.stringList({ required: false, description: MATCH.keys }),
    }) satisfies InputFields<SilenceMatch>,
})

const toEnums = (severities: ReadonlyArray<string> | undefined) => severities?.map((name) => name.toUpperCase())

const toMatcherInput = (match: SilenceMatch) => ({ ...match, severity: toEnums(match.severity) })

const FAULT_SEVERITY =
  "With `faults`: only the faults of these severities are sent, whatever `match.severity` and the severities of the monitors are."

export const RouteType = builder.objectRef<RouteView>("Route").implement({
  description: "Adds sinks to every monitor that it selects. Routes have no order.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    match: t.expose("match", { type: MatcherType, description: "The monitors that it selects." }),
    sinks: t.field({
      type: [SinkType],
      description: "The sinks that it adds.",
      resolve: (route, _, { views }) => views.sinks(route.sinks),
    }),
    faults: t.boolean({ description: SENDS_FAULTS, resolve: ({ faults }) => faults ?? false }),
    faultSeverity: t.expose("faultSeverity", { type: [SeverityType], nullable: true, description: FAULT_SEVERITY }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `RouteInput`, to be changed and put again.",
      resolve: (route) => ({
        ...Struct.pick(route, Struct.keys(RouteDefinition.fields)),
        match: toMatcherInput(route.match),
        faultSeverity: toEnums(route.faultSeverity),
      }),
    }),
    revision: t.exposeString("revision", { description: REVISION }),
    warning: t.exposeString("warning", { nullable: true, description: WARNING }),
  }),
})

export const SilenceType = builder.objectRef<SilenceView>("Silence").implement({
  description: "Keeps the matches of some monitors from destinations for a while. They are still in the feed.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    match: t.expose("match", { type: MatcherType, description: "The monitors that it selects." }),
    from: t.field({
      type: "DateTime",
      nullable: true,
      description: "When it starts. Null: when it was stored.",
      resolve: (silence) => (silence.from === undefined ? null : silenceStart(silence)),
    }),
    until: t.field({ type: "DateTime", description: "When it ends.", resolve: silenceEnd }),
    comment: t.exposeString("comment", { nullable: true, description: "Why it exists." }),
    sinks: t.field({
      type: [SinkType],
      nullable: true,
      description: "The destinations for which it holds. Null: all of them.",
      resolve: ({ sinks }, _, { views }) => (sinks === undefined ? null : views.sinks(sinks)),
    }),
    faults: t.boolean({ description: HOLDS_FAULTS, resolve: ({ faults }) => faults ?? false }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `SilenceInput`, to be changed and put again.",
      resolve: (silence) => ({
        ...Struct.pick(silence, Struct.keys(SilenceDefinition.fields)),
        match: toMatcherInput(silence.match),
      }),
    }),
    revision: t.exposeString("revision", { description: REVISION }),
    warning: t.exposeString("warning", { nullable: true, description: WARNING }),
  }),
})

builder.queryFields((t) => ({
  routes: t.field({
    type: [RouteType],
    description: "All routes.",
    resolve: (_, __, { views }) => views.use("routes", (routes) => [...routes.values()]),
  }),
  route: t.field({
    type: RouteType,
    nullable: true,
    description: "One route, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The route's id." }) },
    resolve: (_, { id }, { views }) => views.use("routes", (routes) => routes.get(id)),
  }),
  silences: t.field({
    type: [SilenceType],
    description: "The silences that have not expired, also those that start later.",
    resolve: (_, __, { views }) => views.use("silences", (silences) => [...silences.values()]),
  }),
  silence: t.field({
    type: SilenceType,
    nullable: true,
    description: "One silence, or null if it does not exist or has expired.",
    args: { id: t.arg.id({ description: "The silence's id." }) },
    resolve: (_, { id }, { views }) => views.use("silences", (silences) => silences.get(id)),
  }),
}))

resourceMutations<RouteDefinition>({
  kind: "route",
  scope: "admin",
  type: RouteType,
  fields: {
    match: { type: MatcherInput, required: true, description: "The monitors that it selects." },
    sinks: { type: ["ID"], required: true, description: "Ids of the sinks that it adds." },
    faults: { type: "Boolean", description: `${SENDS_FAULTS} Default: false.` },
    faultSeverity: { type: [SeverityType], description: FAULT_SEVERITY },
  },
})

mutation("deleteRoute", {
  scope: "admin",
  type: "Boolean",
  description: "Deletes a route. Matches that it has routed are still delivered.",
  args: { id: arg.id({ description: "The route's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.deleteRoute(id)).pipe(Effect.as(true)),
})

resourceMutations<SilenceDefinition>({
  kind: "silence",
  scope: "operate",
  type: SilenceType,
  fields: {
    match: { type: MatcherInput, required: true, description: "The monitors that it selects." },
    from: { type: "DateTime", description: "When it starts; at once by default." },
    until: { type: "DateTime", required: true, description: "When it ends. It must be in the future." },
    comment: { type: "String", description: "Why it exists." },
    sinks: {
      type: ["ID"],
      description: "Ids of the destinations for which it holds; all by default. Any other sink is refused.",
    },
    faults: { type: "Boolean", description: `${HOLDS_FAULTS} Default: false.` },
  },
})

mutation("deleteSilence", {
  scope: "operate",
  type: "Boolean",
  description: "Ends a silence now.",
  args: { id: arg.id({ description: "The silence's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.deleteSilence(id)).pipe(Effect.as(true)),
})
