import { searchProblem } from "../../../core/history/feed/search-term.ts"
import {
  type AlertPage,
  Feed,
  type FoundMatch,
  type MatchHistory,
  type MatchPage,
} from "../../../core/services/feed.ts"
import type { MatchDelivery } from "../../../core/storage/storage.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { invalid } from "../errors.ts"
import { defined, pageSize } from "../input.ts"
import { pacedList } from "../paced.ts"
import { readPage } from "../run.ts"
import { type MatchNode, MatchType } from "./match.ts"
import { PageInfoType } from "./page-info.ts"
import { severities, SeverityType } from "./severity.ts"

interface MatchEdge {
  readonly cursor: string
  readonly node: MatchNode
}

type Found = Pick<FoundMatch, "match"> & Partial<FoundMatch>

const nodeOf = ({ match, life, retracted = false }: Found): MatchNode => ({ ...match, life, retracted })

/** The first match that is asked for its deliveries reads those of the whole page. */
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

/** Throws INVALID for a text that names no single value. */
const searchOf = (search: string | null | undefined) => {
  const message = searchProblem(search ?? "")
  if (message !== null) throw invalid([{ path: "search", message }])
  return defined({ search })
}

/** Throws INVALID for a period that ends before it begins. */
const periodOf = (since: Date | null | undefined, until: Date | null | undefined) => {
  if (since != null && until != null && until < since)
    throw invalid([{ path: "until", message: `is ${until.toISOString()}, which is before "since"; swap them` }])
  return defined({ since: since?.getTime(), until: until?.getTime() })
}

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
        "and a match that was found late or held by a gate comes where it was stored.",
      args: {
        ...page,
        last: t.arg.int({ required: false, description: "Reads the newest 1 to 1000 matches. It overrides `first`." }),
        before: t.arg.string({ required: false, description: "The `startCursor` of the page after this one." }),
        search: t.arg.string({
          required: false,
          description:
            "Only matches with this whole value anywhere in their event: a transaction's hash, an address, or an " +
            "explorer's link to one. Hex and bech32 may be in any case. A blank text selects all.",
        }),
        since: t.arg({ type: "DateTime", required: false, description: "Only matches whose `time` is this or later." }),
        until: t.arg({ type: "DateTime", required: false, description: "Only matches whose `time` is before this." }),
        severity: t.arg({
          type: [SeverityType],
          required: false,
          description: "Only matches of monitors that have one of these severities now. A deleted monitor has none.",
        }),
        includeRetracted: t.arg.boolean({
          required: false,
          defaultValue: false,
          description: "Also shows retracted matches. One that became canonical again has an edge for each life.",
        }),
      },
      resolve: (_, { first, last, after, search, since, until, severity, includeRetracted, ...rest }, context) => {
        const request = {
          ...defined({ ...rest, severity: severities(severity) }),
          ...periodOf(since, until),
          ...searchOf(search),
          ...(includeRetracted === true && { includeRetracted }),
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
