import { Feed, type FiringMonitor, type FiringMonitors } from "../../../core/services/for-server.ts"
import { batched, batchedDetail, READS_DATABASE } from "../batches.ts"
import { builder } from "../builder.ts"
import { pageSize } from "../input.ts"
import { NOT_SHARED } from "../projection.ts"
import { readPage } from "../run.ts"
import { type MatchNode, MatchType } from "./match.ts"
import { readDetail } from "./message.ts"
import { MonitorType } from "./refs.ts"

const FiringMonitorType = builder.objectRef<FiringMonitor>("FiringMonitor").implement({
  description: "The open alerts of one monitor.",
  fields: (t) => ({
    monitor: t.exposeID("monitor", { description: "The monitor's id." }),
    count: t.exposeInt("count", { description: "How many are open." }),
    since: t.expose("since", { type: "DateTime", description: "The `since` of the one that fired first." }),
    alerts: t.expose("alerts", {
      type: [MatchType],
      description: "The firing matches of the first three. If more are open, the critical ones come first.",
    }),
  }),
})

const FiringMonitorsType = builder.objectRef<FiringMonitors>("FiringMonitors").implement({
  description: "The open alerts, by monitor.",
  fields: (t) => ({
    groups: t.expose("groups", { type: [FiringMonitorType], description: "The most severe monitors first." }),
    totalCount: t.exposeInt("totalCount", { description: "The open alerts of all monitors, listed or not." }),
  }),
})

builder.queryField("firing", (t) =>
  t.field({
    type: FiringMonitorsType,
    description: "The open alerts by monitor, so that one with many keys hides no other.",
    args: { first: t.arg.int({ required: false, defaultValue: 50, description: "How many monitors, 1 to 1000." }) },
    resolve: (_, { first }, context) => {
      const size = pageSize(first)
      return readPage(
        context,
        Feed.use((feed) => feed.firing(size)),
      )
    },
  }),
)

const firingOf = batched((ids) => Feed.use((feed) => feed.firingOf(ids)))

builder.objectField(MonitorType, "firing", (t) =>
  t.field({
    type: FiringMonitorType,
    nullable: true,
    description: "Its open alerts, if it has any.",
    extensions: READS_DATABASE,
    resolve: ({ id }, _, context) => firingOf(context, id),
  }),
)

const resolutionOf = batchedDetail((matches: ReadonlyArray<MatchNode>) => Feed.use((feed) => feed.resolutions(matches)))
const lastUpdateOf = batchedDetail((matches: ReadonlyArray<MatchNode>) => Feed.use((feed) => feed.lastUpdates(matches)))

builder.objectFields(MatchType, (t) => ({
  firing: t.boolean({
    description: "Whether its alert is open now. False without an alert.",
    extensions: NOT_SHARED,
    resolve: (match, _, context, info) =>
      readDetail(
        context,
        info,
        Feed.use((feed) => feed.isFiring(match)),
      ),
  }),
  lastUpdate: t.field({
    type: MatchType,
    nullable: true,
    description: "The newest update of its alert that is not retracted, among the last 256 matches of its monitor.",
    extensions: NOT_SHARED,
    resolve: (match, _, context, info) => lastUpdateOf(context, info, match),
  }),
  resolution: t.field({
    type: MatchType,
    nullable: true,
    description:
      "For a firing match or a reminder: the match that ended its alert, while the feed has it. Its `time` says " +
      "when, unless its alert has a `reason`.",
    extensions: NOT_SHARED,
    resolve: (match, _, context, info) => resolutionOf(context, info, match),
  }),
}))
