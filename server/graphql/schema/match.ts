import type { Alert } from "../../../core/model/for-server.ts"
import { Feed, type HoldingSilence, type MatchView, Resources } from "../../../core/services/for-server.ts"
import type { MatchDelivery } from "../../../core/storage/for-server.ts"
import { builder } from "../builder.ts"
import { toDefinition } from "../definition.ts"
import { blockNumber } from "../input.ts"
import { NOT_SHARED } from "../projection.ts"
import { guardPluginArguments } from "../plugin-arguments.ts"
import { readPage, run } from "../run.ts"
import { needs } from "../scopes.ts"
import { CursorType } from "./cursor.ts"
import { DeliveryType } from "./delivery.ts"
import { MessageType, readDetail } from "./message.ts"
import { MonitorInput } from "./monitor.ts"

const AlertStatusType = builder.enumType("AlertStatus", {
  description: "Whether a match begins or ends an alert.",
  values: {
    FIRING: { value: "firing", description: "The alert begins, or with `reminder` still fires." },
    RESOLVED: { value: "resolved", description: "The alert ends." },
  } as const,
})

const AlertType = builder.objectRef<Alert>("Alert").implement({
  description: "An alert of an EDGE or ABSENCE gate. Its matches have the same `key`, `since` and `firingMatchId`.",
  fields: (t) => ({
    status: t.expose("status", { type: AlertStatusType, description: "What this match does to it." }),
    key: t.exposeString("key", { description: "The value of the gate's `by`; empty without one." }),
    since: t.field({
      type: "DateTime",
      description: "When the predicate began to hold, or the absence began.",
      resolve: ({ since }) => since * 1000,
    }),
    id: t.exposeID("id", {
      description:
        "The same as `firingMatchId`. A firing and its resolution share it, so turn off merging for this type in a normalising cache, as with `keyFields: false` in Apollo. Relay also merges across types, so give it a `getDataID` that adds the type's name.",
    }),
    firingMatchId: t.exposeID("id", { description: "The id of the firing match. Sinks get it as `alert.id`." }),
    reminder: t.exposeInt("reminder", {
      nullable: true,
      description: "Set if this match says that the alert still fires. It counts from 1.",
    }),
    update: t.boolean({
      description: "Whether that reminder has a new event, for which the gate's `repeatWhen` or `criticalWhen` holds.",
      resolve: ({ update }) => update === true,
    }),
    escalation: t.exposeID("escalation", {
      nullable: true,
      description:
        "The id of the update that made it critical after it had fired. That match and all later ones have it.",
    }),
    incident: t.exposeString("incident", {
      nullable: true,
      description:
        "For a critical alert of a gate with `incident`: the key of its incident at a pager. Acknowledge its matches to close it.",
    }),
    reason: t.exposeString("reason", {
      nullable: true,
      description:
        "Set if a change resolved it: monitor_edited, monitor_disabled, monitor_deleted, key_removed or backfill_ended.",
    }),
  }),
})

export const HoldingSilenceType = builder.objectRef<HoldingSilence>("HoldingSilence").implement({
  description: "A silence that holds for a monitor now.",
  fields: (t) => ({
    silence: t.exposeID("id", { description: "The silence's id." }),
    until: t.expose("until", { type: "DateTime", description: "When it ends." }),
    sinks: t.exposeIDList("sinks", {
      description: "The monitor's destinations that no other silence holds for longer.",
    }),
  }),
})

export interface MatchNode extends MatchView {
  readonly life?: number | undefined
  readonly retracted?: boolean
  /** Loads the match's deliveries. It is set in a page, which reads those of all its matches at once. */
  readonly deliveries?: () => Promise<ReadonlyArray<MatchDelivery>>
}

export const MatchType = builder.objectRef<MatchNode>("Match").implement({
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
    paymentId: t.exposeID("payment_id", {
      nullable: true,
      description: "The id of the payment that it reports, if its selector declares one. Count each payment once.",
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
      description: "The match as people read it, by the revision of its monitor that made it.",
      args: {
        retraction: t.arg.boolean({
          required: false,
          defaultValue: true,
          description: "False words it as before any retraction.",
        }),
      },
      extensions: NOT_SHARED,
      resolve: (match, { retraction }, context, info) =>
        readDetail(
          context,
          info,
          Resources.use((resources) =>
            resources.message(match, { retracted: retraction !== false && match.retracted === true, life: match.life }),
          ),
        ),
    }),
    routine: t.boolean({
      description: "Whether its monitor is `routine` now, and it belongs to no alert.",
      extensions: NOT_SHARED,
      resolve: ({ monitor, alert }, _, context) =>
        alert == null &&
        run(
          context,
          Feed.use((feed) => feed.isRoutine(monitor)),
        ),
    }),
    retracted: t.boolean({
      description: "Whether it no longer holds. False in a subscription, where the retraction is a later item.",
      resolve: ({ retracted = false }) => retracted,
    }),
    deliveries: t.field({
      type: [DeliveryType],
      description: "What became of it at each sink, as far as that is still stored.",
      extensions: NOT_SHARED,
      resolve: async (match, _, context, info) => {
        if (match.deliveries !== undefined) return match.deliveries()
        const [deliveries] = await readDetail(
          context,
          info,
          Feed.use((feed) => feed.deliveries([match])),
        )
        return deliveries!
      },
    }),
    silences: t.field({
      type: [HoldingSilenceType],
      description: "The silences that keep its monitor's matches, or those of its alert's key, from destinations now.",
      extensions: NOT_SHARED,
      resolve: ({ monitor, alert }, _, context, info) =>
        readDetail(
          context,
          info,
          Feed.use((feed) => feed.silences(monitor, alert?.key, alert?.severity)),
        ),
    }),
  }),
})

builder.queryFields((t) => ({
  testMonitor: t.field({
    extensions: needs("operate"),
    type: [MatchType],
    description:
      "What a monitor would match in one block, before its gate. It need not exist; nothing is stored or sent.",
    args: {
      input: t.arg({ type: MonitorInput, description: "The monitor to try." }),
      block: t.arg({
        type: "BigInt",
        required: false,
        description: "The block's number; by default the newest confirmed.",
      }),
    },
    resolve: async (_, { input, block }, context) => {
      const primary = block == null ? undefined : blockNumber("block", block)
      const monitor = await run(context, toDefinition(context, "monitor", input))
      await readPage(context, guardPluginArguments(context.caller, { monitor }))
      return [
        ...(await readPage(
          context,
          Resources.use((resources) => resources.testMonitor(monitor, primary)),
        )),
      ]
    },
  }),
}))
