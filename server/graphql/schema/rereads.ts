import { Effect } from "effect"
import { NotFound } from "../../../core/definitions/for-server.ts"
import { type RereadView, Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { MonitorType, NetworkType } from "./refs.ts"

const RereadStateType = builder.enumType("RereadState", {
  description: "Whether a reread runs, or how it has ended.",
  values: {
    RUNNING: { description: "It reads whenever its network does." },
    DONE: { description: "It has reached its end. Check `error` for blocks that it could not read." },
    CANCELLED: { description: "`cancelBackfill` or `cancelRecheck` has stopped it." },
    FAILED: { description: "It has ended early; `error` says why." },
  } as const,
})

const RereadGapType = builder.objectRef<RereadView["skipped"][number]>("RereadGap").implement({
  description: "Blocks that a reread could not read, so that matches may be missing.",
  fields: (t) => ({
    from: t.expose("from", { type: "BigInt", description: "The first of these blocks." }),
    to: t.expose("to", { type: "BigInt", description: "The last of these blocks." }),
    monitor: t.exposeID("monitor", { nullable: true, description: "Set if it concerns one monitor of a recheck." }),
    reason: t.exposeString("reason", { description: "Why the first could not be read." }),
  }),
})

const UnknownReasonType = builder.enumType("UnknownReason", {
  description: "Why it is unknown whether a sink has a match.",
  values: {
    PRUNED: { description: "The sink may have got matches of this block whose deliveries are pruned." },
    RESTORED: { description: "A restore has lost what was sent after its backup." },
    NETWORK_DELETED: { description: "A deleted network with the same id may have sent it." },
    DISCARDED: { description: "Its delivery was discarded, and an attempt may have arrived." },
    EDITED: { description: "The sink may have the same event under a different id, from a selector of another kind." },
    RENAMED: {
      description: "The sink may have the same event under a different id, from a monitor that no longer runs.",
    },
  } as const,
})

const UnknownMatchType = builder.objectRef<RereadView["unknown"][number]>("UnknownMatch").implement({
  description: "A match that a backfill did not send to a sink, because the sink may have it already.",
  fields: (t) => ({
    matchId: t.exposeID("id", { description: "The match's id." }),
    block: t.expose("block", { type: "BigInt", description: "Its block." }),
    sink: t.exposeID("sink", { description: "The sink's id." }),
    reason: t.expose("reason", { type: UnknownReasonType, description: "Why it is unknown." }),
  }),
})

const RereadType = builder.objectRef<RereadView>("Reread").implement({
  description: "A durable job that reads old blocks: the backfill of a monitor, or the recheck of a network.",
  fields: (t) => ({
    state: t.expose("state", { type: RereadStateType, description: "Whether it runs." }),
    sinks: t.idList({ description: "The sinks that get a backfill's matches.", resolve: ({ sinks }) => [...sinks] }),
    from: t.expose("from", { type: "BigInt", description: "The first block." }),
    to: t.expose("to", {
      type: "BigInt",
      nullable: true,
      description: "The last block; null until a backfill has begun.",
    }),
    fromTime: t.expose("fromTime", {
      type: "DateTime",
      nullable: true,
      description: "For the backfill of a period: the time of the first block.",
    }),
    toTime: t.expose("toTime", {
      type: "DateTime",
      nullable: true,
      description: "For the backfill of a period: the time of the last block, when it was asked for.",
    }),
    next: t.expose("next", { type: "BigInt", description: "All matches before this block are stored." }),
    matches: t.exposeInt("matches", {
      description: "How many matches it has added to the feed, given to a sink that lacked them, or sent again.",
    }),
    again: t.exposeBoolean("again", { description: "Whether it also repeats what its sinks have already got." }),
    retractions: t.exposeInt("retractions", {
      description: "How many retractions it has sent again. One counts once for each sink.",
    }),
    waitingFor: t.exposeString("waitingFor", {
      nullable: true,
      description: "Why it does not advance while its network runs, such as a sink or a node that is down.",
    }),
    error: t.exposeString("error", { nullable: true, description: "Why it failed, or that it skipped blocks." }),
    skipped: t.field({
      type: [RereadGapType],
      description: "The blocks that it could not read.",
      resolve: ({ skipped }) => [...skipped],
    }),
    problems: t.stringList({
      description: "Other reasons why matches may be missing, such as a predicate that failed on an event.",
      resolve: ({ problems }) => [...problems],
    }),
    unknown: t.field({
      type: [UnknownMatchType],
      description: "The first 1,000 matches that a backfill did not send, because a sink may have them already.",
      resolve: ({ unknown }) => [...unknown],
    }),
    unknownCount: t.exposeInt("unknownCount", {
      description: "How many there are. A match counts once for each sink.",
    }),
    notes: t.stringList({
      description: "What it left out on purpose, and what `again` sent for the first time.",
      resolve: ({ notes }) => [...notes],
    }),
  }),
})

builder.objectField(MonitorType, "backfill", (t) =>
  t.field({
    type: RereadType,
    nullable: true,
    description: "Its newest backfill, also when that has ended.",
    resolve: ({ id }, _, { views }) => views.use("backfills", (backfills) => backfills.get(id)),
  }),
)

builder.objectField(NetworkType, "recheck", (t) =>
  t.field({
    type: RereadType,
    nullable: true,
    description: "Its newest recheck, also when that has ended.",
    resolve: ({ id }, _, { views }) => views.use("rechecks", (rechecks) => rechecks.get(id)),
  }),
)

const monitorOf = ({ id }: RereadView) =>
  Resources.use((resources) => resources.monitorsById([id])).pipe(
    Effect.flatMap(([monitor]) => {
      return monitor === undefined
        ? Effect.fail(new NotFound({ resource: `monitor "${id}"` }))
        : Effect.succeed(monitor)
    }),
  )

mutation("backfillMonitor", {
  scope: "admin",
  type: MonitorType,
  description:
    "Starts a durable job that sends sinks the matches of a monitor that they provably lack, with their normal ids. " +
    "Without `again`, a second run sends nothing. CONFLICT while one runs.",
  args: {
    id: arg.id({ description: "The monitor's id." }),
    from: arg({
      type: "BigInt",
      required: false,
      description: "The first block. It may be before the network's start.",
    }),
    to: arg({
      type: "BigInt",
      required: false,
      description: "The last block; by default the last that the network has read.",
    }),
    since: arg({ type: "DateTime", required: false, description: "Instead of `from`: the earliest block time." }),
    until: arg({ type: "DateTime", required: false, description: "Instead of `to`: the latest block time." }),
    last: arg.string({
      required: false,
      description: 'Instead of `from` and `to`: the newest confirmed blocks, as a number ("5000") or a time ("7d").',
    }),
    sinks: arg.idList({
      required: false,
      defaultValue: [],
      description: "The only sinks that get the matches: the monitor's own and those of routes do not.",
    }),
    again: arg.boolean({
      required: false,
      description:
        "Also sends the standing matches that the sinks have already got, under their own delivery ids, and the retractions up to the range's end. For a receiver that has lost them. Without `from`, nothing new is sent from before the network's start.",
    }),
    sendUnknown: arg.boolean({
      required: false,
      description:
        "Also sends the matches that a sink may have already, except those marked EDITED or RENAMED. Only for receivers that key on a match's `id`.",
    }),
    sendMatches: arg.idList({
      required: false,
      description: "The ids of unknown matches that the receiver's records lack. These are sent whatever their reason.",
    }),
  },
  resolve: ({ id, from, to, since, until, last, sinks, again, sendUnknown, sendMatches }) => {
    const blocks = { from: from == null ? null : Number(from), to: to == null ? null : Number(to) }
    const period = { since: since?.getTime(), until: until?.getTime(), last }
    const options = defined({ ...blocks, ...period, sinks, again, sendUnknown, sendMatches })
    return Resources.use((resources) => resources.backfillMonitor(id, options)).pipe(Effect.flatMap(monitorOf))
  },
})

mutation("cancelBackfill", {
  scope: "admin",
  type: MonitorType,
  description: "Stops a monitor's backfill. The matches that it has stored are still delivered.",
  args: { id: arg.id({ description: "The monitor's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.cancelBackfill(id)).pipe(Effect.flatMap(monitorOf)),
})

mutation("dismissSkippedBlocks", {
  scope: "admin",
  type: "Boolean",
  description:
    "Gives up the payments that a monitor missed while it was disabled, or that its former definition cannot read. It ends " +
    "each fault `disabled_unread` or `edit_unread` whose blocks are all from `from` to `to`, and returns whether there was one.",
  args: {
    id: arg.id({ description: "The monitor's id." }),
    from: arg({ type: "BigInt", description: "The first block that the fault names." }),
    to: arg({ type: "BigInt", description: "The last block that the fault names." }),
  },
  resolve: ({ id, from, to }) =>
    Resources.use((resources) => resources.dismissSkippedBlocks(id, { from: Number(from), to: Number(to) })),
})

mutation("cancelRecheck", {
  scope: "operate",
  type: RereadType,
  description: "Stops a network's recheck. The matches that it has stored are still delivered.",
  args: { id: arg.id({ description: "The network's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.cancelRecheck(id)),
})
