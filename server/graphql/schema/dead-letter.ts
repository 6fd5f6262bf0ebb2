import type { InputShapeFromFields } from "@pothos/core"
import {
  type DeadLetter,
  type DeadLetterGroup,
  type DeadLetterPage,
  DeadLetters,
  type LetterSelection,
} from "../../../core/services/for-server.ts"
import { type Match, matchBody, retractedBody } from "../../../core/model/for-server.ts"
import { codeOfReason, setAsideDetail } from "../../../core/storage/for-server.ts"
import { builder } from "../builder.ts"
import { defined, pageSize } from "../input.ts"
import { arg } from "../mutation.ts"
import { pacedList } from "../paced.ts"
import { readPage } from "../run.ts"
import { CursorType } from "./cursor.ts"
import { NODES, nodesOf, PageInfoType } from "./page-info.ts"

export const DeliveryKindType = builder.enumType("DeliveryKind", {
  description: "What a delivery contains.",
  values: {
    MATCH: { description: "A match." },
    RETRACTED: { description: "The retraction of a match." },
  } as const,
})

/** The arguments that select dead letters. */
export const SELECTION = {
  network: arg.id({ required: false, description: "Only dead letters of this network." }),
  sink: arg.id({ required: false, description: "Only dead letters for this sink." }),
  monitor: arg.id({ required: false, description: "Only dead letters of this monitor." }),
  kind: arg({ type: DeliveryKindType, required: false, description: "Only dead letters of this kind." }),
  ended: arg.boolean({
    required: false,
    description: "Only dead letters of matches that were retracted (true) or that still hold (false).",
  }),
  group: arg.id({ required: false, description: "Only dead letters of this `group`, as `deadLetterGroups` gives it." }),
}

const KINDS = { MATCH: "match", RETRACTED: "retracted" } as const

export const selectionOf = ({
  network,
  sink,
  monitor,
  kind,
  ended,
  group,
}: InputShapeFromFields<typeof SELECTION>): LetterSelection =>
  defined({ network, sink, monitor, kind: kind && KINDS[kind], ended, group })

/** A payment that is set aside, with the fields of its event's `payment`. */
type SetAside = NonNullable<DeadLetter["setAside"]> & { readonly reason: string } & Partial<
    Record<"asset" | "amount" | "from" | "to" | "transaction", string | null>
  >

const setAsideOf = ({ setAside, payload, reason }: DeadLetter): SetAside | null => {
  if (setAside === undefined) return null
  const payment = payload === null ? null : (JSON.parse(payload) as Match).event["payment"]
  return { ...(payment as object | null), ...setAside, reason: setAsideDetail(reason) }
}

const SetAsideType = builder.objectRef<SetAside>("SetAside").implement({
  description: "A payment that waits for an operator to send or discard it.",
  fields: (t) => ({
    code: t.exposeString("code", {
      description: "Why: `former_recipient`, `former_sender`, `list_change_unsure` or `no_longer_selected`.",
    }),
    reason: t.exposeString("reason", { description: "Why, in words." }),
    paymentId: t.exposeID("paymentId", { description: "The payment's id." }),
    asset: t.exposeString("asset", { nullable: true, description: "The token's address; null for the coin." }),
    amount: t.exposeString("amount", {
      nullable: true,
      description: "In the asset's smallest unit, in decimal digits. Null if `payload` is.",
    }),
    sender: t.exposeString("from", { nullable: true, description: "Null if it has none, as on Bitcoin." }),
    recipient: t.exposeString("to", {
      nullable: true,
      description: "The address that was paid. Null if `payload` is.",
    }),
    transaction: t.exposeString("transaction", { nullable: true, description: "Its transaction, if it has one." }),
  }),
})

export const DeadLetterType = builder.objectRef<DeadLetter>("DeadLetter").implement({
  description:
    "A delivery that failed permanently or used up its retries, or a payment that is set aside. Kept until it is replayed or discarded.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Stable." }),
    network: t.exposeID("network", { description: "The match's network." }),
    sink: t.exposeID("sink", {
      description:
        "The sink that it was meant for, `actions/NAME` for one action, or `(feed)` if the feed is the ledger.",
    }),
    monitor: t.exposeID("monitor", { description: "The monitor that matched." }),
    matchId: t.exposeID("matchId", { description: "The match's id." }),
    cursor: t.field({
      type: CursorType,
      description: "Where the match was found.",
      resolve: (letter) => letter.cursor,
    }),
    kind: t.field({
      type: DeliveryKindType,
      description: "Whether it is a match or a retraction.",
      resolve: (letter) => (letter.kind === "match" ? "MATCH" : "RETRACTED"),
    }),
    attempts: t.exposeInt("attempts", {
      description:
        "The requests that were made for it. It is 0 if a throttle refused it, or if it failed before any sending, as in the predicate.",
    }),
    reason: t.exposeString("reason", { description: "Why the last attempt failed, or why none was made." }),
    createdAt: t.expose("createdAt", {
      type: "DateTime",
      description: "When it became a dead letter. A failed replay does not change this.",
    }),
    payload: t.field({
      type: "JSON",
      nullable: true,
      description: "The message, in its wire format.",
      resolve: ({ kind, matchId, payload }) => {
        if (kind === "retracted") return JSON.parse(retractedBody(matchId))
        return payload === null ? null : JSON.parse(matchBody(payload))
      },
    }),
    replayable: t.exposeBoolean("replayable", { description: "Whether a replay would be attempted now." }),
    whyNot: t.exposeString("whyNot", {
      nullable: true,
      description:
        "The error code that a replay would return. CONFLICT while the sink is paused, FAILED or missing, or a " +
        "replay is already running.",
    }),
    warning: t.string({
      nullable: true,
      description: "What discarding it would lose. It is set for a retraction whose match is not back on the chain.",
      resolve: ({ warning }) => warning ?? null,
    }),
    setAside: t.field({
      type: SetAsideType,
      nullable: true,
      description:
        "Set if it is a payment that is set aside. A replay or discard decides it for all ledgers of its monitor.",
      resolve: setAsideOf,
    }),
  }),
})

const DeadLetterEdgeType = builder.objectRef<DeadLetterPage["items"][number]>("DeadLetterEdge").implement({
  description: "A dead letter in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Pass it as `after` to continue after this dead letter." }),
    node: t.field({ type: DeadLetterType, description: "The dead letter.", resolve: (edge) => edge.node }),
  }),
})

const DeadLetterConnectionType = builder.objectRef<DeadLetterPage>("DeadLetterConnection").implement({
  description: "A page of dead letters.",
  fields: (t) => ({
    edges: t.field({
      type: [DeadLetterEdgeType],
      description: "Oldest first.",
      resolve: (page, _, context) => pacedList(context, page.items),
    }),
    nodes: t.field({
      type: [DeadLetterType],
      description: NODES,
      resolve: ({ items }, _, context) => pacedList(context, nodesOf(items)),
    }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "Where the page ends.",
      resolve: (page) => ({ ...page, startCursor: page.items[0]?.cursor ?? null }),
    }),
    totalCount: t.exposeInt("totalCount", {
      description: "The number of dead letters that pass the filter, on all pages.",
    }),
  }),
})

const DeadLetterGroupType = builder.objectRef<DeadLetterGroup>("DeadLetterGroup").implement({
  description: "The dead letters of one sink that have one cause.",
  fields: (t) => ({
    group: t.exposeID("id", { description: "Pass it as `group` to list, replay or discard them." }),
    sink: t.exposeID("sink", { description: "The sink that they were meant for, as in `DeadLetter.sink`." }),
    cause: t.exposeString("summary", { description: "How their reasons start, such as `permanent: HTTP 401 from …`." }),
    code: t.string({
      description: "A stable name for the kind of cause, such as `throttled` or `permanent`.",
      resolve: ({ summary }) => codeOfReason(summary),
    }),
    count: t.exposeInt("count", { description: "How many there are." }),
    canonical: t.exposeInt("canonical", {
      description: "How many are of matches that still hold. A replay sends only those.",
    }),
    retractions: t.exposeInt("retractions", {
      description: "How many are retractions, which `offerRetractions` sends.",
    }),
    networks: t.exposeIDList("networks", { description: "Their networks." }),
    oldestAt: t.expose("oldestAt", { type: "DateTime", description: "The `createdAt` of the oldest." }),
    newestAt: t.expose("newestAt", { type: "DateTime", description: "The `createdAt` of the newest." }),
    reason: t.exposeString("reason", { description: "The whole reason of the newest." }),
  }),
})

builder.queryFields((t) => ({
  deadLetters: t.field({
    type: DeadLetterConnectionType,
    description:
      "Dead letters, oldest first. NOT_FOUND for a network, sink or monitor that does not exist and has no dead letters.",
    args: {
      ...SELECTION,
      first: t.arg.int({ required: false, defaultValue: 50, description: "The page size, 1 to 1000." }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, args, context) => {
      const request = { ...selectionOf(args), first: pageSize(args.first), after: args.after ?? null }
      return readPage(
        context,
        DeadLetters.use((letters) => letters.list(request)),
      )
    },
  }),
  deadLetterGroups: t.field({
    type: [DeadLetterGroupType],
    description: "Dead letters grouped by sink and cause, the largest group first.",
    args: {
      ...SELECTION,
      first: t.arg.int({ required: false, defaultValue: 50, description: "The most groups to show, 1 to 1000." }),
    },
    resolve: (_, args, context) => {
      const first = pageSize(args.first)
      return readPage(
        context,
        DeadLetters.use((letters) => letters.groups(selectionOf(args), first)),
      )
    },
  }),
}))
