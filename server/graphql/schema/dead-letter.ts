import { type DeadLetter, type DeadLetterPage, DeadLetters } from "../../../core/services/dead-letters.ts"
import { matchBody, retractedBody } from "../../../core/model/sink-event.ts"
import { builder } from "../builder.ts"
import { defined, pageSize } from "../input.ts"
import { pacedList } from "../paced.ts"
import { readPage } from "../run.ts"
import { CursorType } from "./cursor.ts"
import { PageInfoType } from "./page-info.ts"

export const DeliveryKindType = builder.enumType("DeliveryKind", {
  description: "What a delivery contains.",
  values: {
    MATCH: { description: "A match." },
    RETRACTED: { description: "The retraction of a match." },
  } as const,
})

/** Converts the `kind` and `ended` arguments to the engine's filter. */
export const kindFilter = ({
  kind,
  ended,
}: {
  readonly kind?: "MATCH" | "RETRACTED" | null | undefined
  readonly ended?: boolean | null | undefined
}) => defined({ kind: kind == null ? kind : kind === "MATCH" ? ("match" as const) : ("retracted" as const), ended })

export const ENDED = "Only dead letters of matches that were retracted (true) or that still hold (false)."

export const DeadLetterType = builder.objectRef<DeadLetter>("DeadLetter").implement({
  description: "A delivery that failed permanently or used up its retries. Kept until it is replayed or discarded.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Stable." }),
    network: t.exposeID("network", { description: "The match's network." }),
    sink: t.exposeID("sink", { description: "The sink that it was meant for." }),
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
    attempts: t.exposeInt("attempts", { description: "The number of attempts made." }),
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

builder.queryField("deadLetters", (t) =>
  t.field({
    type: DeadLetterConnectionType,
    description:
      "A network's dead letters, oldest first. NOT_FOUND for a sink or monitor that does not exist and has no " +
      "dead letters.",
    args: {
      network: t.arg.id({ description: "The network whose dead letters are shown." }),
      sink: t.arg.id({ required: false, description: "Only dead letters for this sink." }),
      monitor: t.arg.id({ required: false, description: "Only dead letters of this monitor." }),
      kind: t.arg({ type: DeliveryKindType, required: false, description: "Only dead letters of this kind." }),
      ended: t.arg.boolean({ required: false, description: ENDED }),
      first: t.arg.int({ required: false, defaultValue: 50, description: "The page size, 1 to 1000." }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, { network, sink, monitor, kind, ended, first, after }, context) => {
      const size = pageSize(first)
      return readPage(
        context,
        DeadLetters.use((letters) =>
          letters.list({
            network,
            ...defined({ sink, monitor }),
            ...kindFilter({ kind, ended }),
            first: size,
            after: after ?? null,
          }),
        ),
      )
    },
  }),
)
