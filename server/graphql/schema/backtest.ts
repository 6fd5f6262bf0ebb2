import { GRAPHQL_MAX_INT } from "graphql"
import { Effect } from "effect"
import type {
  BacktestItem,
  BacktestMatch,
  BacktestProgress,
  BacktestSkipped,
} from "../../../core/history/backtest/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { toDefinition } from "../definition.ts"
import { invalid } from "../errors.ts"
import { blockNumber, defined } from "../input.ts"
import { guardPluginArguments } from "../plugin-arguments.ts"
import { run, subscribe } from "../run.ts"
import { needs } from "../scopes.ts"
import { MatchType } from "./match.ts"
import { MonitorInput } from "./monitor.ts"
import { MemberValuesType } from "./values.ts"

const BacktestItemType = builder.interfaceRef<BacktestItem>("BacktestItem").implement({
  description: "What a backtest reports, in the order of the chain. The first and the last item are its progress.",
  resolveType: (item) => item._tag,
  fields: (t) => ({
    scanned: t.expose("scanned", { type: "BigInt", description: "How many blocks were read or skipped so far." }),
  }),
})

builder.objectRef<BacktestMatch>("BacktestMatch").implement({
  description: "A match that the monitor would have had.",
  interfaces: [BacktestItemType],
  fields: (t) => ({
    match: t.field({ type: MatchType, description: "The match.", resolve: (item) => item.match }),
    emission: t.exposeID("emission", { nullable: true, description: "Shared by matches that passed a gate together." }),
    payload: t.exposeString("payload", { description: "The match as canonical JSON." }),
  }),
})

builder.objectRef<BacktestSkipped>("BacktestSkipped").implement({
  description: "Blocks that could not be read, so that matches may be missing.",
  interfaces: [BacktestItemType],
  fields: (t) => ({
    from: t.expose("from", { type: "BigInt", description: "The first of these blocks." }),
    to: t.expose("to", { type: "BigInt", description: "The last of these blocks." }),
    count: t.int({
      description: "How many of the blocks `from` to `to` it concerns, but at most 2,147,483,647.",
      resolve: ({ count }) => Math.min(count, GRAPHQL_MAX_INT),
    }),
    reason: t.exposeString("reason", { description: "Why." }),
  }),
})

builder.objectRef<BacktestProgress>("BacktestProgress").implement({
  description: "The totals so far. A backtest is complete when `scanned` equals `total`.",
  interfaces: [BacktestItemType],
  fields: (t) => ({
    total: t.expose("total", { type: "BigInt", description: "The number of blocks in all." }),
    from: t.expose("from", { type: "BigInt", description: "The first block." }),
    to: t.expose("to", { type: "BigInt", description: "The last block." }),
    fromTime: t.expose("fromTime", { type: "DateTime", nullable: true, description: "The first block's time." }),
    toTime: t.expose("toTime", { type: "DateTime", nullable: true, description: "The last block's time." }),
    events: t.exposeInt("events", { description: "Events that the selector selected." }),
    hits: t.exposeInt("hits", { description: "Events that passed the predicate." }),
    matches: t.exposeInt("matches", { description: "Matches, after the gate." }),
    failures: t.exposeInt("failures", { description: "Events on which the predicate or the gate failed." }),
    problems: t.exposeStringList("problems", {
      description: "The first few reasons why the result may not be what was meant, such as those of the failures.",
    }),
    isCut: t.boolean({
      description: "Whether the range starts later than was asked, because no node served the block before.",
      resolve: ({ isCut = false }) => isCut,
    }),
    waitingFor: t.exposeString("waitingFor", {
      nullable: true,
      description: "The failure of the nodes that is being retried.",
    }),
    values: t.field({
      type: [MemberValuesType],
      description: "In the last item: the numbers in the samples, matched or not.",
      resolve: ({ values = [] }) => values,
    }),
    test: t.field({
      type: "JSON",
      nullable: true,
      description: "With `saveTest`, in the last item: what the monitor saw, as a test for `blockwatcher test`.",
      resolve: ({ tests }) => tests?.[0]?.test,
    }),
    testProblem: t.string({
      nullable: true,
      description: "Why there is no such test, or why it ends before the last block.",
      resolve: ({ tests }) => tests?.[0]?.problem,
    }),
  }),
})

const BacktestListsType = builder.enumType("BacktestLists", {
  description: "Which members of lists a backtest uses. A monitor with a gate always uses today's.",
  values: {
    THEN: { value: "then", description: "The members at each block." },
    EVER: {
      value: "ever",
      description:
        "All that a list ever had. Only changes with `afterHead`, and removals from a list that the predicate excludes, keep their blocks.",
    },
  } as const,
})

builder.subscriptionField("backtest", (t) =>
  t.field({
    extensions: needs("operate"),
    type: BacktestItemType,
    description:
      "Runs a monitor over past blocks, with its gate and with lists as they are now. Nothing is stored or sent. " +
      "CONFLICT if too many are running, or a reorg replaces blocks that it has read.",
    args: {
      input: t.arg({ type: MonitorInput, required: false, description: "A monitor, which need not exist." }),
      monitor: t.arg.id({ required: false, description: "Instead of `input`: the id of a stored monitor." }),
      monitors: t.arg.idList({
        required: false,
        description: "Instead of `monitor`: several, which share one read of their network.",
      }),
      from: t.arg({ type: "BigInt", required: false, description: "The first block." }),
      to: t.arg({ type: "BigInt", required: false, description: "The last block; by default the newest confirmed." }),
      since: t.arg({ type: "DateTime", required: false, description: "Instead of `from`: the earliest block time." }),
      until: t.arg({ type: "DateTime", required: false, description: "Instead of `to`: the latest block time." }),
      last: t.arg.string({
        required: false,
        description: 'Instead of `from` and `to`: the newest confirmed blocks, as a number ("5000") or a time ("7d").',
      }),
      lists: t.arg({ type: BacktestListsType, required: false, description: "By default, today's members count." }),
      thorough: t.arg.boolean({ required: false, description: "Whether it reads as a recheck does, with receipts." }),
      payments: t.arg.boolean({ required: false, description: "Whether selectors include `payment` if they can." }),
      saveTest: t.arg.boolean({ required: false, description: "Whether the last item has a `test`." }),
    },
    subscribe: async (_, { input, monitor, monitors, from, to, since, until, last, ...options }, context) => {
      if ([input, monitor, monitors].filter((one) => one != null).length !== 1)
        throw invalid([{ path: "", message: "give either input or monitor" }])
      const range = defined({
        last,
        since: since?.getTime(),
        until: until?.getTime(),
        from: from == null ? null : blockNumber("from", from),
        to: to == null ? null : blockNumber("to", to),
      })
      const tested = input == null ? (monitor ?? monitors) : await run(context, toDefinition(context, "monitor", input))
      if (input != null) await run(context, guardPluginArguments(context.caller, { monitor: tested }))
      return subscribe(
        context,
        Effect.map(Resources, (resources) => resources.backtest(tested, range, defined(options))),
      )
    },
    resolve: (item) => item,
  }),
)
