import type { Effect } from "effect"
import { type GraphQLResolveInfo, OperationTypeNode } from "graphql"
import type { Message, MessageAmount, MessageField, MessageLink } from "../../../core/model/for-server.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import type { EngineError } from "../errors.ts"
import { readPage, run } from "../run.ts"
import type { Services } from "../services.ts"
import { SeverityType } from "./severity.ts"

const MessageStatusType = builder.enumType("MessageStatus", {
  description: "What a message reports.",
  values: {
    MATCH: { value: "match", description: "A match that is not part of an alert." },
    FIRING: { value: "firing", description: "An alert begins." },
    RESOLVED: { value: "resolved", description: "An alert ends." },
  } as const,
})

const MessageFieldType = builder.objectRef<MessageField>("MessageField").implement({
  description: "One detail of a message.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "What it is." }),
    value: t.exposeString("value", { description: "Its value as text." }),
    url: t.exposeString("url", { nullable: true, description: "The value's page in the network's explorer." }),
  }),
})

const MessageLinkType = builder.objectRef<MessageLink>("MessageLink").implement({
  description: "A page that shows more about a match.",
  fields: (t) => ({
    name: t.exposeString("name", { description: "What it shows." }),
    url: t.exposeString("url", { description: "Its http or https address." }),
  }),
})

const MessageAmountType = builder.objectRef<MessageAmount>("MessageAmount").implement({
  description: "An amount for calculations.",
  fields: (t) => ({
    value: t.exposeString("value", {
      description: "In units of `asset`, exact and without separators, such as 1234.5.",
    }),
    asset: t.exposeString("asset", {
      description: "A symbol, which any token can claim, or `base units` if the decimals are unknown.",
    }),
    token: t.exposeString("token", { nullable: true, description: "The token's address; null for the chain's coin." }),
  }),
})

export const MessageType = builder.objectRef<Message>("Message").implement({
  description:
    "A match as people read it. Each text is one line of plain text: escape it before you show it as markup.",
  fields: (t) => ({
    title: t.exposeString("title", { description: "The title that its monitor had." }),
    severity: t.expose("severity", { type: SeverityType, description: "The severity that it was made with." }),
    text: t.exposeString("text", {
      description: "One sentence. It says if the alert is resolved or the match retracted.",
    }),
    fields: t.field({
      type: [MessageFieldType],
      description: "The most important first.",
      resolve: (one) => one.fields,
    }),
    links: t.field({ type: [MessageLinkType], description: "The most important first.", resolve: (one) => one.links }),
    amount: t.expose("amount", {
      type: MessageAmountType,
      nullable: true,
      description: "What was paid or lost. A match that only repeats or ends an alert has none.",
    }),
    url: t.string({ nullable: true, description: "That of the first link.", resolve: ({ links }) => links[0]?.url }),
    time: t.expose("time", { type: "DateTime", nullable: true, description: "When it happened, if the event says." }),
    status: t.expose("status", { type: MessageStatusType, description: "Whether it begins or ends an alert." }),
    lapsed: t.boolean({
      description:
        "Whether the alert ends without a recovery: it has a `reason`, has only run out, or its harm has happened.",
      resolve: ({ lapsed }) => lapsed === true,
    }),
    retracted: t.exposeBoolean("retracted", { description: "Whether it says that the match is retracted." }),
    labels: t.expose("labels", { type: "JSON", description: "The monitor's labels." }),
  }),
})

/** Reads a detail of a match. Those of a query count towards the size of its result; a subscription has no total. */
export const readDetail = <A>(
  context: GraphqlContext,
  { operation }: GraphQLResolveInfo,
  detail: Effect.Effect<A, EngineError, Services>,
): Promise<A> => (operation.operation === OperationTypeNode.SUBSCRIPTION ? run : readPage)(context, detail)
