import type { Explanation } from "../../../core/history/explain/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { blockNumber, defined } from "../input.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"
import { DeliveryType } from "./delivery.ts"

const Verdict = builder.enumType("Verdict", {
  description: "How far an event gets in a monitor.",
  values: {
    NOT_SELECTED: { description: "The selector selects nothing, or the transaction is in no block." },
    PREDICATE_FALSE: { description: "It is selected, and the predicate is false." },
    PREDICATE_FAILED: { description: "The predicate, an expression of the gate or a read fails on it." },
    HELD_BY_GATE: { description: "The gate makes no match of it." },
    MATCHED: { description: "It matched. If `matchId` is null, `text` says why no match is stored." },
  } as const,
})

export const ExplanationType = builder.objectRef<Explanation>("Explanation").implement({
  description: "What a monitor does with one event, and why.",
  fields: (t) => ({
    verdict: t.expose("verdict", { type: Verdict, description: "How far the event gets." }),
    text: t.exposeString("text", { description: "Why, and what to do." }),
    event: t.expose("event", { type: "JSON", nullable: true, description: "Null if it is about no single event." }),
    summary: t.exposeString("summary", { nullable: true, description: "The event in a sentence." }),
    matchId: t.exposeID("matchId", { nullable: true, description: "The id of its match, if one is stored." }),
    deliveries: t.field({
      type: [DeliveryType],
      description: "The deliveries of its match, as far as they are still stored.",
      resolve: ({ deliveries }) => [...deliveries],
    }),
  }),
})

builder.queryField("explain", (t) =>
  t.field({
    extensions: needs("operate"),
    type: [ExplanationType],
    description:
      "Why a monitor did or did not fire, for each event that it selects in one transaction or block. " +
      "Nothing is stored or sent.",
    args: {
      monitor: t.arg.id({ description: "The id of a stored monitor." }),
      transaction: t.arg.string({ required: false, description: "The transaction's hash." }),
      block: t.arg({ type: "BigInt", required: false, description: "Instead of `transaction`: the block's number." }),
    },
    resolve: async (_, { monitor, transaction, block }, context) => {
      const request = defined({ transaction, block: block == null ? null : blockNumber("block", block) })
      const explain = Resources.use((resources) => resources.explain(monitor, request))
      return [...(await readPage(context, explain))]
    },
  }),
)
