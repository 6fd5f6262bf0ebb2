import {
  Activity,
  type CountRange,
  Feed,
  type MatchCount,
  MAX_STEPS,
  type MonitorActivity,
  type SinkActivity,
} from "../../../core/services/for-server.ts"
import type { SeverityCount } from "../../../core/history/feed/for-server.ts"
import { batched, READS_DATABASE } from "../batches.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { defined } from "../input.ts"
import { readPage } from "../run.ts"
import { MonitorType } from "./refs.ts"
import { SinkType } from "./sink.ts"

const sinkActivity = batched((ids) => Activity.use(({ sinks }) => sinks(ids)))
const monitorActivity = batched((ids) => Activity.use(({ monitors }) => monitors(ids)))
const monitorCounts = batched((ids, range: CountRange) =>
  Activity.use(({ matchCountsOf }) => matchCountsOf(ids, range)),
)

const ofSink = <Field extends keyof SinkActivity>(field: Field) => ({
  extensions: READS_DATABASE,
  resolve: async ({ id }: { readonly id: string }, _: unknown, context: GraphqlContext) =>
    (await sinkActivity(context, id))[field],
})

builder.objectFields(SinkType, (t) => ({
  backlog: t.int({
    description:
      "Its undelivered matches and retractions on all networks, without dead letters. While a backlog of thousands " +
      "shrinks, the number is a few seconds old.",
    ...ofSink("backlog"),
  }),
  oldestWaitingAt: t.field({
    type: "DateTime",
    nullable: true,
    description: "When the oldest delivery of its backlog was stored.",
    ...ofSink("oldestWaitingAt"),
  }),
  lastDeliveredAt: t.field({
    type: "DateTime",
    nullable: true,
    description: "When an attempt last succeeded.",
    ...ofSink("lastDeliveredAt"),
  }),
  lastFailure: t.string({
    nullable: true,
    description: "Why the last failed attempt failed. It stays after later successes: see `failing`.",
    ...ofSink("lastFailure"),
  }),
  lastFailureAt: t.field({
    type: "DateTime",
    nullable: true,
    description: "When `lastFailure` happened.",
    ...ofSink("lastFailureAt"),
  }),
  failing: t.boolean({ description: "Whether its most recent attempt failed.", ...ofSink("isFailing") }),
}))

const MonitorActivityType = builder.objectRef<MonitorActivity>("MonitorActivity").implement({
  description:
    "What a monitor has seen since its network, selector, predicate or gate last changed. Blocks that are read again " +
    "after a reorg or a rewind count again. The counts are approximate.",
  fields: (t) => ({
    events: t.expose("events", { type: "BigInt", description: "The events that its selector found." }),
    hits: t.expose("hits", { type: "BigInt", description: "The events that also passed its predicate." }),
    matches: t.expose("matches", { type: "BigInt", description: "Its matches, including those retracted since." }),
    lastEventAt: t.expose("lastEventAt", {
      type: "DateTime",
      nullable: true,
      description: "The time of its newest event.",
    }),
    lastMatchAt: t.expose("lastMatchAt", {
      type: "DateTime",
      nullable: true,
      description: "The time of the event of its newest match.",
    }),
    lastSample: t.expose("lastSample", {
      type: "JSON",
      nullable: true,
      description: "Its newest event, matched or not, if its events are repeated readings such as a balance.",
    }),
  }),
})

const MatchCountType = builder.objectRef<MatchCount>("MatchCount").implement({
  description: "One step of a plot of matches.",
  fields: (t) => ({
    time: t.expose("time", { type: "DateTime", description: "When the step starts." }),
    count: t.exposeInt("count", { description: "The matches whose events happened in it, without retracted ones." }),
  }),
})

const SINCE = {
  type: "DateTime",
  description:
    "The start of the first step. It is rounded down to a minute, and may be 2 days ago; if `step` is whole hours, " +
    "to an hour, and 90 days ago.",
} as const

const STEP = { description: `Whole minutes, such as \`5m\`, \`1h\` or \`1d\`. At most ${MAX_STEPS} steps.` }

builder.objectFields(MonitorType, (t) => ({
  activity: t.field({
    type: MonitorActivityType,
    description: "What it has seen.",
    extensions: READS_DATABASE,
    resolve: ({ id }, _, context) => monitorActivity(context, id),
  }),
  matchCounts: t.field({
    type: [MatchCountType],
    description: "Its matches in every step up to now. The monitors of a list are read together.",
    args: { since: t.arg(SINCE), step: t.arg.string(STEP) },
    extensions: READS_DATABASE,
    resolve: ({ id }, { since, step }, context) => monitorCounts(context, id, { since: since.getTime(), step }),
  }),
}))

const SeverityCountType = builder.objectRef<SeverityCount>("SeverityCount").implement({
  description: "One step of a plot of matches, by their severity.",
  fields: (t) => ({
    time: t.expose("time", { type: "DateTime", description: "When the step starts." }),
    count: t.exposeInt("count", { description: "The sum of the three severities." }),
    critical: t.exposeInt("critical", { description: "The matches of CRITICAL monitors." }),
    warning: t.exposeInt("warning", { description: "The matches of WARNING monitors." }),
    info: t.exposeInt("info", { description: "The matches of INFO monitors." }),
  }),
})

builder.queryFields((t) => {
  const args = {
    network: t.arg.id({ required: false, description: "Only this network's." }),
    monitor: t.arg.id({ required: false, description: "Only this monitor's." }),
    since: t.arg(SINCE),
    step: t.arg.string(STEP),
  }
  return {
    matchCounts: t.field({
      type: [MatchCountType],
      description: "The matches in every step up to now, oldest first, including those that the feed no longer has.",
      args,
      resolve: (_, { since, step, ...filter }, context) =>
        readPage(
          context,
          Activity.use(({ matchCounts }) => matchCounts({ ...defined(filter), since: since.getTime(), step })),
        ),
    }),
    routineMatchCounts: t.field({
      type: [MatchCountType],
      description: "The part of the warnings in `matchCountsBySeverity` that `routine` monitors made.",
      args,
      resolve: (_, { since, step, ...filter }, context) =>
        readPage(
          context,
          Feed.use((feed) => feed.routineMatchCounts({ ...defined(filter), since: since.getTime(), step })),
        ),
    }),
    matchCountsBySeverity: t.field({
      type: [SeverityCountType],
      description: "`matchCounts` by severity. A match keeps the one that it was made with.",
      args,
      resolve: (_, { since, step, ...filter }, context) =>
        readPage(
          context,
          Feed.use(({ matchCountsBySeverity }) =>
            matchCountsBySeverity({ ...defined(filter), since: since.getTime(), step }),
          ),
        ),
    }),
  }
})
