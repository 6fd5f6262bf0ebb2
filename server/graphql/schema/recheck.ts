import { GRAPHQL_MAX_INT } from "graphql"
import type { RecheckedMonitor, RecheckReport, UncheckedRange } from "../../../core/runtime/network/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"

const UncheckedRangeType = builder.objectRef<UncheckedRange>("UncheckedRange").implement({
  description: "Blocks in which matches may still be missing after a recheck.",
  fields: (t) => ({
    from: t.expose("from", { type: "BigInt", description: "The first of these blocks." }),
    to: t.expose("to", { type: "BigInt", description: "The last of these blocks." }),
    monitor: t.exposeID("monitor", { nullable: true, description: "The monitor concerned; null for all." }),
    reason: t.exposeString("reason", { description: "Why, and what to do." }),
  }),
})

const RecheckedMonitorType = builder.objectRef<RecheckedMonitor>("RecheckedMonitor").implement({
  description: "A monitor in a recheck. It is never checked in blocks before its `effectiveFrom`.",
  fields: (t) => ({
    monitor: t.exposeID("id", { description: "The monitor's id." }),
    checkedFrom: t.expose("checkedFrom", {
      type: "BigInt",
      nullable: true,
      description: "The first block that was read for it; null if none was.",
    }),
  }),
})

const RecheckReportType = builder.objectRef<RecheckReport>("RecheckReport").implement({
  description: "What a recheck checked, found and could not check.",
  fields: (t) => ({
    from: t.expose("from", { type: "BigInt", description: "The first block, not before the network's start." }),
    to: t.expose("to", { type: "BigInt", description: "The last block, not after the last one that was read." }),
    checked: t.int({
      description: "The same as `checkedCount`, but at most 2,147,483,647.",
      resolve: ({ checked }) => Math.min(checked, GRAPHQL_MAX_INT),
    }),
    checkedCount: t.expose("checked", {
      type: "BigInt",
      description:
        "How many positions, such as blocks, were checked completely, for all monitors that were in effect there.",
    }),
    found: t.exposeInt("found", {
      description: "Matches that had been missed. They are stored, and delivered like any others.",
    }),
    unchecked: t.field({
      type: [UncheckedRangeType],
      description: "What could not be checked completely.",
      resolve: ({ unchecked }) => [...unchecked],
    }),
    monitors: t.field({
      type: [RecheckedMonitorType],
      description: "From which block each enabled monitor was checked.",
      resolve: ({ monitors }) => [...monitors],
    }),
  }),
})

const toNumber = (block: bigint | null | undefined): number | null => (block == null ? null : Number(block))

mutation("recheckNetwork", {
  scope: "operate",
  type: RecheckReportType,
  description:
    "Reads blocks again, audits their logs against the receipts, and delivers missed matches as late matches. " +
    "Lists count as they were at each block. Nothing is repeated or retracted. Returns when it is done, and goes on without the request. CONFLICT unless the network is running.",
  args: {
    id: arg.id({ description: "The network's id." }),
    last: arg.int({
      required: false,
      description: "How many of the most recently read blocks to check. Give this or `from`.",
    }),
    from: arg({ type: "BigInt", required: false, description: "The first block." }),
    to: arg({ type: "BigInt", required: false, description: "The last block; by default the last one read." }),
    since: arg({ type: "DateTime", required: false, description: "Instead of `from`: the earliest block time." }),
    until: arg({ type: "DateTime", required: false, description: "Instead of `to`: the latest block time." }),
    duration: arg.string({
      required: false,
      description: 'Instead of `last`: a time ("7d"), or a number of blocks as text.',
    }),
  },
  resolve: ({ id, last, duration, from, to, since, until }) => {
    if (last != null && duration != null) throw invalid([{ path: "", message: "give either last or duration" }])
    const times = { since: since?.getTime(), until: until?.getTime() }
    const range = defined({ last: last ?? duration, from: toNumber(from), to: toNumber(to), ...times })
    return Resources.use((resources) => resources.recheckNetwork(id, range))
  },
})
