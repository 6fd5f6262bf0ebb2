import type { Alert } from "../../../core/model/sink-event.ts"
import { Feed, type MatchPage } from "../../../core/services/feed.ts"
import { type MatchView, Resources } from "../../../core/services/resources.ts"
import { builder } from "../builder.ts"
import { blockNumber, defined, pageSize, toDefinition } from "../input.ts"
import { pacedList } from "../paced.ts"
import { NOT_SHARED } from "../projection.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"
import { CursorType } from "./cursor.ts"
import { MessageType, readMessage } from "./message.ts"
import { MonitorInput } from "./monitor.ts"
import { PageInfoType } from "./page-info.ts"

const AlertStatusType = builder.enumType("AlertStatus", {
  description: "Whether a match begins or ends an alert.",
  values: {
    FIRING: { value: "firing", description: "The alert begins." },
    RESOLVED: { value: "resolved", description: "The alert ends." },
  } as const,
})

const AlertType = builder.objectRef<Alert>("Alert").implement({
  description: "An alert of an EDGE or ABSENCE gate. Its two matches have the same `key`, `since` and `id`.",
  fields: (t) => ({
    status: t.expose("status", { type: AlertStatusType, description: "What this match does to it." }),
    key: t.exposeString("key", { description: "The value of the gate's `by`; empty without one." }),
    since: t.field({
      type: "DateTime",
      description: "When the predicate began to hold, or the absence began.",
      resolve: ({ since }) => since * 1000,
    }),
    id: t.exposeID("id", { description: "The id of the firing match." }),
    reason: t.exposeString("reason", {
      nullable: true,
      description:
        "Set if a change resolved it: monitor_edited, monitor_disabled, monitor_deleted, key_removed or backfill_ended.",
    }),
  }),
})

export const MatchType = builder.objectRef<MatchView>("Match").implement({
  description: "A monitor's hit that passed its gate.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Deterministic: matching the same event again gives the same id." }),
    monitor: t.exposeID("monitor", { description: "The monitor that matched." }),
    network: t.exposeID("network", { description: "The network that it was found on." }),
    cursor: t.field({ type: CursorType, description: "Where it was found.", resolve: (match) => match.cursor }),
    event: t.expose("event", {
      type: "JSON",
      description: "What matched. Integers of ABI types are decimal strings, whatever their size.",
    }),
    alert: t.expose("alert", { type: AlertType, nullable: true, description: "Set for EDGE and ABSENCE gates." }),
    sum: t.exposeString("sum", { nullable: true, description: "For a SUM gate: the total, in decimal digits." }),
    count: t.exposeInt("count", { nullable: true, description: "For a SUM gate: the number of hits in the total." }),
    time: t.expose("time", {
      type: "DateTime",
      nullable: true,
      description: "When it happened (on EVM: the block's time). Null where the source has no time.",
    }),
    message: t.field({
      type: MessageType,
      description: "The match as people read it, with the definitions as they are now.",
      extensions: NOT_SHARED,
      resolve: (match, _, context, info) =>
        readMessage(
          context,
          info,
          Resources.use((resources) => resources.message(match)),
        ),
    }),
  }),
})

const MatchEdgeType = builder.objectRef<MatchPage["items"][number]>("MatchEdge").implement({
  description: "A match in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Its feed position. Pass it as `after` to continue from there." }),
    node: t.field({ type: MatchType, description: "The match.", resolve: (edge) => edge.match }),
  }),
})

const MatchConnectionType = builder.objectRef<MatchPage>("MatchConnection").implement({
  description: "A page of matches.",
  fields: (t) => ({
    edges: t.field({
      type: [MatchEdgeType],
      description: "Oldest first.",
      resolve: (page, _, context) => pacedList(context, page.items),
    }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "Where the page ends. Subscribe with the last page's `endCursor` to continue without a gap.",
      resolve: (page) => ({ ...page, startCursor: page.items[0]?.cursor ?? null }),
    }),
  }),
})

builder.queryFields((t) => ({
  matches: t.field({
    type: MatchConnectionType,
    description:
      "The matches that are still in the feed and not retracted, oldest first. Matches found after the first " +
      "page was read are not included in later pages.",
    args: {
      network: t.arg.id({ required: false, description: "Only matches of this network." }),
      monitor: t.arg.id({ required: false, description: "Only matches of this monitor." }),
      first: t.arg.int({ required: false, defaultValue: 50, description: "The page size, 1 to 1000." }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, { network, monitor, first, after }, context) => {
      const size = pageSize(first)
      return readPage(
        context,
        Feed.use((feed) => feed.matches({ ...defined({ network, monitor }), first: size, after: after ?? null })),
      )
    },
  }),
  testMonitor: t.field({
    extensions: needs("operate"),
    type: [MatchType],
    description:
      "What a monitor would match in one block, before its gate. It need not exist; nothing is stored or sent.",
    args: {
      input: t.arg({ type: MonitorInput, description: "The monitor to try." }),
      block: t.arg({ type: "BigInt", description: "The block's number." }),
    },
    resolve: async (_, { input, block }, context) => {
      const primary = blockNumber("block", block)
      return [
        ...(await readPage(
          context,
          Resources.use((resources) => resources.testMonitor(toDefinition(input), primary)),
        )),
      ]
    },
  }),
}))
