import { Effect } from "effect"
import { namesNothing } from "../../../core/history/replays/for-server.ts"
import {
  type DeadLetterReplay,
  DeadLetters,
  MAX_REPLAYS,
  type ReplayCounts,
} from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { DeadLetterType, SELECTION, selectionOf } from "./dead-letter.ts"

const DeadLetterReplayType = builder.objectRef<DeadLetterReplay>("DeadLetterReplay").implement({
  description: "The result of replaying a dead letter.",
  fields: (t) => ({
    delivered: t.exposeBoolean("delivered", {
      description:
        "Whether it was delivered, which removes the dead letter. If the event was not evaluated before and turns out " +
        "to match, it is only queued, like a new match.",
    }),
    deadLetter: t.expose("deadLetter", {
      type: DeadLetterType,
      nullable: true,
      description: "If the replay failed: the dead letter, with its new reason and total attempts.",
    }),
    warning: t.string({
      nullable: true,
      description: "Set if the event was not evaluated before and turned out not to match. It was removed unsent.",
      resolve: ({ warning }) => warning ?? null,
    }),
  }),
})

const DeadLetterReplaysType = builder.objectRef<ReplayCounts>("DeadLetterReplays").implement({
  description: "The result of a bulk replay.",
  fields: (t) => ({
    delivered: t.exposeInt("delivered", { description: "Dead letters that were delivered." }),
    matched: t.int({
      description: "Dead letters that were evaluated only now, and match. They are delivered like new matches.",
      resolve: ({ matched = 0 }) => matched,
    }),
    unmatched: t.int({
      description: "Dead letters that were evaluated only now, and do not match. They are removed.",
      resolve: ({ unmatched = 0 }) => unmatched,
    }),
    failed: t.exposeInt("failed", {
      description: "Dead letters that failed again. They are kept with the new reason.",
    }),
    skipped: t.exposeInt("skipped", {
      description:
        "Dead letters that were not sent: they are not replayable or are set aside, their sink is down, paused, FAILED or " +
        "missing, or another operation on the network interrupted the replay. Includes all dead letters of an " +
        "unavailable sink.",
    }),
    whySkipped: t.exposeStringList("whySkipped", {
      description: "The distinct reasons for skipping, and what to do about each.",
    }),
    endCursor: t.exposeString("endCursor", {
      nullable: true,
      description:
        "Pass it as `after` to continue after these dead letters, including the failed ones. If some that could be " +
        "replayed were not sent, the next call starts at the first of those. Over such calls, `skipped` counts each " +
        "dead letter that cannot be replayed once. Null if nothing replayable follows.",
    }),
  }),
})

/** How many dead letters a bulk replay sends. Throws INVALID outside 1 to 10,000; null means the default. */
const replayCount = (first: number | null | undefined): number => {
  const count = first ?? 500
  if (count >= 1 && count <= MAX_REPLAYS) return count
  throw invalid([{ path: "first", message: `is ${count}; one call replays 1 to ${MAX_REPLAYS} dead letters` }])
}

mutation("replayDeadLetter", {
  scope: "operate",
  type: DeadLetterReplayType,
  description:
    "Sends a dead letter again with its sink's current config and full retries, and returns the outcome. The " +
    "replay continues if the client disconnects. The receiver gets the same id and bytes, with a new " +
    "`blockwatcher-attempt`. CONFLICT while the sink is paused, FAILED or missing. RETRACTED, " +
    "NO_REPLAY_RETRACTED or NO_REPLAY_PAYLOAD as shown in `whyNot`. An event on which a read, the predicate or " +
    "the gate failed is judged anew for all its sinks, and sent only if it matches. A payment that is set aside " +
    "is queued for all ledgers of its monitor.",
  args: {
    id: arg.id({ description: "The dead letter's id." }),
    sendUnjudged: arg.boolean({
      required: false,
      description: "Sends an event that was not evaluated as it is, although it may not be a match.",
    }),
  },
  resolve: ({ id, sendUnjudged }) => DeadLetters.use((letters) => letters.replay(id, defined({ sendUnjudged }))),
})

mutation("replayDeadLetters", {
  scope: "operate",
  type: DeadLetterReplaysType,
  description:
    "Replays dead letters, oldest first and one at a time per sink. If a sink is down, its remaining dead " +
    "letters are skipped after one has used up its retries and three more attempts have failed. " +
    "Without `network`, the networks take turns, and one that cannot replay now is skipped. " +
    "An event on which a read, the predicate or the gate failed is judged anew, and sent only if it matches. " +
    "A payment that is set aside is skipped, unless `recipient` or `paymentId` names it.",
  args: {
    ...SELECTION,
    first: arg.int({
      required: false,
      defaultValue: 500,
      description: "The maximum number to send, 1 to 10000. Dead letters that are not replayable are skipped.",
    }),
    after: arg.string({
      required: false,
      description: "Continues after this `endCursor`, from a bulk replay or a list.",
    }),
    sendUnjudged: arg.boolean({
      required: false,
      description: "Sends events that were not evaluated as they are, although they may not be matches.",
    }),
    recipient: arg.string({
      required: false,
      description:
        "Sends only the payments to this address that are set aside. They are skipped if it is listed again.",
    }),
    paymentId: arg.id({ required: false, description: "Sends only this payment, which is set aside." }),
  },
  resolve: (args) => {
    const count = replayCount(args.first)
    const options = defined({ sendUnjudged: args.sendUnjudged, recipient: args.recipient, paymentId: args.paymentId })
    return DeadLetters.use((letters) => letters.replayAll(selectionOf(args), count, args.after, options))
  },
})

mutation("discardDeadLetter", {
  scope: "admin",
  type: "Boolean",
  description:
    "Discards a dead letter without sending it. The sink still gets any later retraction, because the match " +
    "may have reached the receiver. Read its `warning` first. A payment that is set aside is discarded for good, " +
    "for all ledgers of its monitor.",
  args: { id: arg.id({ description: "The dead letter's id." }) },
  resolve: ({ id }) => DeadLetters.use((letters) => letters.discard(id)).pipe(Effect.as(true)),
})

mutation("discardDeadLetters", {
  scope: "admin",
  type: "Int",
  description:
    "Discards the dead letters that pass the filter now, except those that are being replayed. Returns how many. " +
    "That includes payments that are set aside.",
  args: {
    ...SELECTION,
    all: arg.boolean({
      required: false,
      defaultValue: false,
      description: "Must be true if no network, sink, monitor or group is given.",
    }),
    first: arg.int({
      required: false,
      description: "The most to discard. For progress, repeat it until it returns fewer.",
    }),
    until: arg({
      type: "DateTime",
      required: false,
      description:
        "Keeps those whose `createdAt` is later. Pass a group's `newestAt` to discard only what you have seen.",
    }),
  },
  resolve: ({ all, first, until, ...args }) => {
    const selection = selectionOf(args)
    if (first != null && first < 1) throw invalid([{ path: "first", message: `is ${first}; it must be at least 1` }])
    if (namesNothing(selection) && all !== true)
      throw invalid([{ path: "all", message: "must be true if no network, sink, monitor or group is given" }])
    return DeadLetters.use((letters) => letters.discardAll(selection, defined({ all, first, until })))
  },
})

mutation("offerRetractions", {
  scope: "operate",
  type: "Int",
  description:
    "Queues a sink's dead retractions for delivery again, and returns how many. Those that failed with a " +
    "transient error are also resent automatically. They are sent in order, and any that fails becomes a dead " +
    "letter again. Retractions of matches that are canonical again are skipped. A paused network sends them " +
    "too. CONFLICT while the sink is paused or missing.",
  args: {
    network: arg.id({ description: "The network of the retracted matches." }),
    sink: arg.id({ description: "The sink that failed to deliver the retractions." }),
  },
  resolve: ({ network, sink }) => DeadLetters.use((letters) => letters.offerRetractions(network, sink)),
})
