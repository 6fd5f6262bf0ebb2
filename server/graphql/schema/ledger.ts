/* What `blockwatcher reconcile` reads besides backtests. The listings are subscriptions, so that they can be of any length. */
import { Effect, Option, Schema, Stream } from "effect"
import { Actions, type AppliedMatch, BY_HAND_FIELD } from "../../../core/actions/for-server.ts"
import type { DeliveredMatch } from "../../../core/history/feed/for-server.ts"
import {
  factsOf,
  type Match,
  type MatchFacts,
  placeOf,
  SET_ASIDE_REASONS,
  type Transfer,
} from "../../../core/model/for-server.ts"
import { type BlockFate, type CreditFate, Feed, Resources } from "../../../core/services/for-server.ts"
import { deadLetterId, type SetAsidePayment } from "../../../core/storage/for-server.ts"
import { hasScope } from "../../access/caller.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { blockNumber, MAX_PAGE, requireCount } from "../input.ts"
import { run, subscribe } from "../run.ts"
import { needs } from "../scopes.ts"
import { DeliveryType } from "./delivery.ts"

const MAX_FATES = 100

const AppliedTransferType = builder.objectRef<Transfer>("AppliedTransfer").implement({
  description: "What an applied match has paid.",
  fields: (t) => ({
    address: t.exposeString("address", { description: "The receiver." }),
    asset: t.exposeString("asset", { nullable: true, description: "The token's address; null for the coin." }),
    amount: t.exposeString("amount", { description: "In the asset's smallest unit, in decimal digits." }),
  }),
})

interface ShownMatch extends MatchFacts, Pick<AppliedMatch, "formerName"> {
  readonly time: number | null
  readonly byHand: boolean
}

const AppliedMatchType = builder.objectRef<ShownMatch>("AppliedMatch").implement({
  description: "A match that a `whileStanding` action has applied and not reverted.",
  fields: (t) => ({
    matchId: t.exposeID("match", { description: "The match's id." }),
    monitor: t.exposeID("monitor", { description: "Its monitor, which may be deleted." }),
    network: t.exposeID("network", { description: "Its network, which may be deleted." }),
    paymentId: t.exposeID("paymentId", { nullable: true, description: "The id of its payment, if it has one." }),
    chain: t.exposeString("chain", { nullable: true, description: "The CAIP-2 id of that payment's chain." }),
    block: t.expose("block", { type: "BigInt", nullable: true, description: "Its block, if that is known." }),
    hash: t.exposeString("hash", { nullable: true, description: "The hash of that block, if it is known." }),
    time: t.expose("time", {
      type: "DateTime",
      nullable: true,
      description: "The time of that block, if it is known.",
    }),
    byHand: t.exposeBoolean("byHand", { description: "Whether a repair by hand has recorded it, without a run." }),
    fingerprint: t.exposeString("fingerprint", {
      description: "A hash that is the same for equal events of one transaction. It may change between releases.",
    }),
    formerName: t.exposeID("formerName", {
      nullable: true,
      description: "The name under which it was applied, if no action has that name now.",
    }),
    transfer: t.expose("transfer", {
      type: AppliedTransferType,
      nullable: true,
      description: "Null without the scope admin, or if its event shows none.",
    }),
  }),
})

builder.subscriptionField("appliedMatches", (t) =>
  t.field({
    type: AppliedMatchType,
    description:
      "Lists what an action has applied, also under names that it may have had before, and then ends. " +
      "NOT_FOUND unless the program has a `whileStanding` action of this name.",
    args: { action: t.arg.id({ description: "The action's name." }) },
    subscribe: (_, { action }, context) => {
      const isAdmin = hasScope(context.caller, "admin")
      const shown = Effect.fnUntraced(function* (feed: Feed["Service"], { payload, formerName }: AppliedMatch) {
        const match = JSON.parse(payload) as Match
        const facts = factsOf(match)
        const block = facts.block ?? (yield* feed.match(facts.match))?.match.cursor.primary ?? null
        return {
          ...facts,
          block,
          time: placeOf(match.event)?.time ?? null,
          byHand: BY_HAND_FIELD in match,
          formerName,
          transfer: isAdmin ? facts.transfer : null,
        }
      })
      return subscribe(
        context,
        Feed.use((feed) =>
          Actions.useSync(({ applied }) => Stream.mapEffect(applied(action), (one) => shown(feed, one))),
        ),
      )
    },
    resolve: (match) => match,
  }),
)

const StoredMatchType = builder.objectRef<DeliveredMatch>("StoredMatch").implement({
  description: "The newest life of a match that is still stored, or an event on which its monitor failed.",
  fields: (t) => ({
    block: t.field({ type: "BigInt", description: "Its block.", resolve: ({ cursor }) => cursor.primary }),
    payload: t.exposeString("payload", { description: "The match as canonical JSON." }),
    retracted: t.exposeBoolean("isRetracted", { description: "Whether it no longer holds." }),
    deliveries: t.expose("deliveries", { type: [DeliveryType], description: "What became of it at each sink." }),
  }),
})

builder.subscriptionField("storedMatches", (t) =>
  t.field({
    type: StoredMatchType,
    description:
      "Lists the stored matches of some blocks, including retracted ones and those of deleted monitors, and then ends.",
    args: {
      network: t.arg.id({ description: "The network's id." }),
      blocks: t.arg({ type: ["BigInt"], description: `The numbers of 1 to ${MAX_PAGE} blocks.` }),
    },
    subscribe: (_, { network, blocks }, context) => {
      requireCount("blocks", blocks, MAX_PAGE)
      const numbers = Stream.fromIterable(blocks.map((block) => blockNumber("blocks", block)))
      return subscribe(
        context,
        Feed.useSync((feed) =>
          Stream.flatMap(numbers, (block) => Stream.fromIterableEffect(feed.matchesIn(network, block))),
        ),
      )
    },
    resolve: (match) => match,
  }),
)

const SetAsideStateType = builder.enumType("SetAsideState", {
  description: "What was decided about a payment that was set aside.",
  values: {
    WAITING: { value: "waiting", description: "Nothing yet. It is a dead letter, unless a rollback has removed it." },
    SENT: { value: "sent", description: "It was sent to its monitor's ledgers." },
    DISCARDED: { value: "discarded", description: "It is never credited." },
  } as const,
})

const SetAsideRecordType = builder.objectRef<SetAsidePayment>("SetAsideRecord").implement({
  description: "The record that a payment was set aside for a monitor. It outlives the monitor and the match.",
  fields: (t) => ({
    paymentId: t.exposeID("paymentId", { description: "The payment's id." }),
    matchId: t.exposeID("matchId", { description: "Its match's id." }),
    monitor: t.exposeID("monitor", { description: "The monitor, which may be deleted." }),
    block: t.field({
      type: "BigInt",
      description: "The block in which it was found.",
      resolve: ({ cursor }) => cursor.primary,
    }),
    recipient: t.exposeString("recipient", {
      nullable: true,
      description: "The address that was paid, if it is known.",
    }),
    reason: t.string({
      description: "Why it was set aside, in words.",
      resolve: ({ code }) => SET_ASIDE_REASONS[code],
    }),
    state: t.expose("state", { type: SetAsideStateType, description: "What was decided." }),
    deadLetter: t.id({
      nullable: true,
      description: "The id of a dead letter by which it can be sent or discarded, while it waits for that.",
      resolve: ({ network, letterSeq }) => (letterSeq === null ? null : deadLetterId({ network, seq: letterSeq })),
    }),
  }),
})

builder.subscriptionField("setAsidePayments", (t) =>
  t.field({
    type: SetAsideRecordType,
    description: "Lists a network's payments that are or were set aside, and then ends.",
    args: {
      network: t.arg.id({ description: "The network's id." }),
      paymentId: t.arg.id({ required: false, description: "Only the records of this payment." }),
    },
    subscribe: (_, { network, paymentId }, context) =>
      subscribe(
        context,
        Feed.useSync((feed) => Stream.fromIterableEffect(feed.setAsidePayments(network, paymentId ?? undefined))),
      ),
    resolve: (payment) => payment,
  }),
)

const CreditInput = builder.inputType("CreditInput", {
  description: "A match that a ledger has credited, or lacks.",
  fields: (t) => ({
    id: t.id({ description: "The id of its payment, or else its own." }),
    payload: t.string({ required: false, description: "The match as JSON, unless the action has applied it." }),
    equalBefore: t.int({
      required: false,
      description: "Without a payment's id: how many equal events of its transaction count before it.",
    }),
  }),
})

const CreditedMatch = Schema.fromJsonString(
  Schema.Struct({
    id: Schema.String,
    network: Schema.String,
    payment_id: Schema.optionalKey(Schema.String),
    event: Schema.Record(Schema.String, Schema.Json),
  }),
)

/** The credit for a payload that the caller has sent. */
const creditOf = (payload: string) => {
  const match = Schema.decodeUnknownOption(CreditedMatch)(payload)
  if (Option.isNone(match))
    throw invalid([{ path: "blocks", message: "a credit's payload is not the JSON of a match" }])
  return { match: match.value, otherMatches: [], neighbours: Effect.succeed([]) }
}

const CreditVerdictType = builder.enumType("CreditVerdict", {
  description: "What the chain says of a credit.",
  values: {
    PAID: { value: "paid", description: "Its transaction has made the payment, in its block or in another." },
    DISPROVED: { value: "disproved", description: "A complete answer about its transaction lacks the payment." },
    DOUBTED: { value: "doubted", description: "The answers lack the payment, but may be incomplete." },
    UNCHECKED: {
      value: "unchecked",
      description: "Its transaction is on the chain, but no node tells what that has paid.",
    },
    ORPHANED: { value: "orphaned", description: "Its transaction has left the chain." },
    REPLACED: {
      value: "replaced",
      description: "Its block has left the chain, and its source cannot look for its transaction.",
    },
  } as const,
})

const CreditFateType = builder.objectRef<CreditFate>("CreditFate").implement({
  description: "What the nodes say of a credit.",
  fields: (t) => ({
    verdict: t.expose("verdict", { type: CreditVerdictType, description: "Whether it was paid." }),
    reason: t.exposeString("reason", { nullable: true, description: "Why it is disproved, doubted or unchecked." }),
  }),
})

const BlockInput = builder.inputType("BlockInput", {
  description: "A block of one fork.",
  fields: (t) => ({
    number: t.field({ type: "BigInt", description: "Its number." }),
    hash: t.string({ description: "Its hash." }),
    credit: t.field({
      type: CreditInput,
      required: false,
      description: "A credit from it, whose payment is checked too.",
    }),
  }),
})

const BlockFateType = builder.objectRef<BlockFate>("BlockFate").implement({
  description: "What the nodes say of a block.",
  fields: (t) => ({
    stands: t.exposeBoolean("stands", {
      nullable: true,
      description: "Whether it is on the fork that the network follows; null if that is unknown.",
    }),
    reason: t.exposeString("reason", { nullable: true, description: "Why it is unknown." }),
    credit: t.expose("credit", {
      type: CreditFateType,
      nullable: true,
      description: "Null if `stands` is, or if no match of a credit was given or found.",
    }),
  }),
})

builder.queryField("blockFates", (t) =>
  t.field({
    extensions: needs("operate"),
    type: [BlockFateType],
    description: "Asks a network's nodes whether each of some blocks is still on the chain, and has paid a credit.",
    args: {
      network: t.arg.id({ description: "The network's id." }),
      action: t.arg.id({
        required: false,
        description: "The action among whose applied matches the credits are found.",
      }),
      blocks: t.arg({ type: [BlockInput], description: `1 to ${MAX_FATES} blocks.` }),
      scanned: t.arg.boolean({
        required: false,
        description:
          "Whether a backtest has just found these credits. Each then costs about one call, " +
          "because its block counts as standing unless a node denies the payment.",
      }),
    },
    resolve: (_, { network, action, blocks, scanned }, context) => {
      requireCount("blocks", blocks, MAX_FATES)
      const asked = blocks.map(({ number, hash, credit }) => ({
        anchor: { primary: blockNumber("blocks", number), hash },
        id: credit?.id,
        equalBefore: Math.max(0, credit?.equalBefore ?? 0),
        sent: credit?.payload == null ? undefined : creditOf(credit.payload),
      }))
      const ids = asked.flatMap(({ id }) => id ?? [])
      return run(
        context,
        Effect.gen(function* () {
          const applied = action == null || ids.length === 0 ? undefined : yield* (yield* Actions).credits(action, ids)
          const anchors = asked.map(({ anchor, id = "", equalBefore, sent }) => {
            const credit = applied?.get(id) ?? sent
            return { ...anchor, credit: credit && { ...credit, equalBefore } }
          })
          return yield* (yield* Resources).blockFates(network, anchors, { scanned: scanned === true })
        }),
      )
    },
  }),
)
