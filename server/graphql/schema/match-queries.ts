import { Effect } from "effect"
import { awaitSlice } from "../../../core/history/feed/for-server.ts"
import {
  type AlertPage,
  Feed,
  type FoundMatch,
  type MatchHistory,
  type MatchPage,
} from "../../../core/services/for-server.ts"
import type { MatchDelivery } from "../../../core/storage/for-server.ts"
import { monitorsOf } from "../../access/caller.ts"
import { batchedDetail } from "../batches.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { defined, pageSize } from "../input.ts"
import { pacedList } from "../paced.ts"
import { NOT_SHARED } from "../projection.ts"
import { readPage } from "../run.ts"
import { ActionEventType } from "./action-delivery.ts"
import { filterArgs, filterOf } from "./match-filter.ts"
import { type MatchNode, MatchType } from "./match.ts"
import { NODES, nodesOf, PageInfoType } from "./page-info.ts"

interface MatchEdge {
  readonly cursor: string
  readonly node: MatchNode
}

/** A match from which a `MatchNode` is made. Its life, and whether it was retracted, may be missing. */
type MatchNodeSource = Pick<FoundMatch, "match"> & Partial<FoundMatch>

const nodeOf = ({ match, life, retracted = false }: MatchNodeSource): MatchNode => ({ ...match, life, retracted })

/** The edges of a page of matches. The first match that is asked for its deliveries reads those of the whole page. */
const edgesOf = (context: GraphqlContext, { items }: MatchPage | AlertPage): ReadonlyArray<MatchEdge> => {
  const nodes = items.map(nodeOf)
  let ofPage: Promise<ReadonlyArray<ReadonlyArray<MatchDelivery>>> | undefined
  const read = () =>
    (ofPage ??= readPage(
      context,
      Feed.use((feed) => feed.deliveries(nodes)),
    ))
  return items.map(({ cursor }, i) => ({ cursor, node: { ...nodes[i]!, deliveries: async () => (await read())[i]! } }))
}

const MatchEdgeType = builder.objectRef<MatchEdge>("MatchEdge").implement({
  description: "A match in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", {
      description:
        "Pass it as `after` to continue from there. In `matches`, it is a feed position and also a `before`.",
    }),
    node: t.field({ type: MatchType, description: "The match.", resolve: (edge) => edge.node }),
  }),
})

const MatchConnectionType = builder.objectRef<MatchPage | AlertPage>("MatchConnection").implement({
  description: "A page of matches.",
  fields: (t) => ({
    edges: t.field({
      type: [MatchEdgeType],
      description: "Oldest first.",
      resolve: (page, _, context) => pacedList(context, edgesOf(context, page)),
    }),
    nodes: t.field({
      type: [MatchType],
      description: NODES,
      resolve: (page, _, context) => pacedList(context, nodesOf(edgesOf(context, page))),
    }),
    pageInfo: t.field({
      type: PageInfoType,
      description:
        "Where the page ends. Subscribe with the `endCursor` of the newest page of `matches` to continue without a gap.",
      resolve: (page) => ({ ...page, startCursor: page.items[0]?.cursor ?? null }),
    }),
    totalCount: t.int({
      nullable: true,
      description: "For `alerts`: their number on all pages. Null for `matches`.",
      resolve: (page) => ("totalCount" in page ? page.totalCount : null),
    }),
  }),
})

const MatchHistoryType = builder.objectRef<MatchHistory>("MatchHistory").implement({
  description: "How far back the matches of a network reach.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The network's id." }),
    since: t.expose("since", {
      type: "DateTime",
      nullable: true,
      description: "Every match with a later `time` is kept. Null if there is no match, or the source has no times.",
    }),
    trimmed: t.exposeBoolean("trimmed", { description: "Whether older matches have left the feed." }),
  }),
})

const matchById = batchedDetail((ids: ReadonlyArray<string>) =>
  Feed.use((feed) => Effect.forEach(ids, (id) => Effect.andThen(awaitSlice, feed.match(id)))),
)

builder.objectField(ActionEventType, "match", (t) =>
  t.field({
    type: MatchType,
    nullable: true,
    description: "The match in its newest life. Null for other events, and if the match is no longer stored.",
    extensions: NOT_SHARED,
    resolve: async ({ matchId }, _, context, info) => {
      const found = matchId === null ? null : await matchById(context, info, matchId)
      return found && nodeOf(found)
    },
  }),
)

builder.queryFields((t) => {
  const page = {
    network: t.arg.id({ required: false, description: "Only matches of this network." }),
    monitor: t.arg.id({ required: false, description: "Only matches of this monitor." }),
    first: t.arg.int({ required: false, defaultValue: 50, description: "The page size, 1 to 1000." }),
    after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
  }
  return {
    matches: t.field({
      type: MatchConnectionType,
      description:
        "The matches that are still in the feed, oldest first. With `first`, they are ordered by network, and later " +
        "pages leave out what was found after the first page was read. With `last`, networks are merged by event time, " +
        "and a match that was found late or held by a gate comes where it was stored. A page of large events holds " +
        "fewer than you asked for. To continue with live matches, pass the newest page's `endCursor` to a subscription " +
        "as `after`, even if that page is empty.",
      args: {
        ...page,
        last: t.arg.int({ required: false, description: "Reads the newest 1 to 1000 matches. It overrides `first`." }),
        before: t.arg.string({ required: false, description: "The `startCursor` of the page after this one." }),
        ...filterArgs(),
        acknowledged: t.arg.boolean({
          required: false,
          description:
            "Only acknowledged matches, or only the others. False also leaves out resolutions, and reminders without `update`.",
        }),
      },
      resolve: (_, { first, last, after, before, acknowledged, ...filter }, context) => {
        const request = {
          ...filterOf(filter),
          ...defined({ before, acknowledged, confinedTo: monitorsOf(context.caller) }),
          ...(last == null ? { first: pageSize(first) } : { last: pageSize(last, "last") }),
          after: after ?? null,
        }
        return readPage(
          context,
          Feed.use((feed) => feed.matches(request)),
        )
      },
    }),
    matchHistory: t.field({
      type: [MatchHistoryType],
      description: "How far back `matches` reaches on each network. A search finds nothing that has left the feed.",
      args: { network: t.arg.id({ required: false, description: "Only this network." }) },
      resolve: (_, { network }, context) =>
        readPage(
          context,
          Feed.use((feed) => feed.history(network ?? undefined)),
        ),
    }),
    match: t.field({
      type: MatchType,
      nullable: true,
      description: "One match in its newest life, also if it is retracted. Null if it is no longer stored.",
      args: { id: t.arg.id({ description: "The match's id." }) },
      resolve: async (_, { id }, context) => {
        const found = await readPage(
          context,
          Feed.use((feed) => feed.match(id)),
        )
        return found && nodeOf(found)
      },
    }),
    alerts: t.field({
      type: MatchConnectionType,
      description:
        "The firing matches of open alerts, ordered by network and then oldest first, also if the feed no longer has them.",
      args: page,
      resolve: (_, { first, ...rest }, context) => {
        const request = { ...defined(rest), first: pageSize(first) }
        return readPage(
          context,
          Feed.use((feed) => feed.alerts(request)),
        )
      },
    }),
  }
})
