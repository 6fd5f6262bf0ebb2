import { Result } from "effect"
import { SilenceMatch } from "../../../core/model/for-server.ts"
import { decodeConfig } from "../../../core/plugin/for-server.ts"
import type { MonitorPage } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { defined, pageSize } from "../input.ts"
import { NODES, nodesOf, PageInfoType } from "./page-info.ts"
import { MonitorType } from "./refs.ts"
import { MatcherInput } from "./routing.ts"

const MonitorEdge = builder.objectRef<MonitorPage["items"][number]>("MonitorEdge").implement({
  description: "A monitor in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Pass it as `after` to continue after this monitor." }),
    node: t.expose("node", { type: MonitorType, description: "The monitor." }),
  }),
})

const MonitorConnection = builder.objectRef<MonitorPage>("MonitorConnection").implement({
  description: "A page of monitors, ordered by id.",
  fields: (t) => ({
    edges: t.expose("items", { type: [MonitorEdge], description: "The monitors of this page." }),
    nodes: t.field({ type: [MonitorType], description: NODES, resolve: ({ items }) => nodesOf(items) }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "Where the page starts and ends.",
      resolve: (page) => ({ ...page, startCursor: page.items[0]?.cursor ?? null }),
    }),
    totalCount: t.exposeInt("totalCount", { description: "The number of monitors found, on all pages." }),
  }),
})

const decodeMatch = (input: Readonly<Record<string, unknown>>): SilenceMatch =>
  Result.getOrThrowWith(decodeConfig(SilenceMatch, defined(input)), (problems) =>
    invalid(problems.map((problem) => ({ ...problem, path: `match.${problem.path}` }))),
  )

builder.queryField("searchMonitors", (t) =>
  t.field({
    type: MonitorConnection,
    description: "Finds monitors, a page at a time.",
    args: {
      text: t.arg.string({
        required: false,
        description:
          "Words that must all occur, in any case, in the id, title, labels (`team=security`) or selector, such as " +
          "an address or the name of an event. Of an `abi`, only the names count, and only without `event` or `function`. " +
          "At most 500 characters.",
      }),
      network: t.arg.id({ required: false, description: "Only those that watch this network." }),
      sink: t.arg.id({ required: false, description: "Only those with this among their `effectiveSinks`." }),
      match: t.arg({
        type: MatcherInput,
        required: false,
        description: "Only those that a route or silence with this `match` would select.",
      }),
      withProblems: t.arg.boolean({
        required: false,
        description: "True: only those with an `error` or a `warning`. False or null: all.",
      }),
      enabled: t.arg.boolean({ required: false, description: "Only the enabled ones, or only the disabled ones." }),
      first: t.arg.int({ required: false, defaultValue: 50, description: "The size of the page, 1 to 1000." }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, { first, match, ...search }, { views }) =>
      views.search({ ...defined({ ...search, match: match && decodeMatch(match) }), first: pageSize(first) }),
  }),
)
