/* What `blockwatcher reconcile` reads besides backtests. The listings are subscriptions, so that they can be of any length. */
import { Effect, Stream } from "effect"
import { Actions } from "../../../core/actions/actions.ts"
import type { AppliedMatch } from "../../../core/actions/operate/applied-matches.ts"
import type { DeliveredMatch } from "../../../core/history/feed/lookups.ts"
import type { Match } from "../../../core/model/sink-event.ts"
import { Feed } from "../../../core/services/feed.ts"
import { Resources } from "../../../core/services/resources.ts"
import type { BlockFate } from "../../../core/services/trials/block-fates.ts"
import { hasScope } from "../../access/caller.ts"
import { factsOf, type MatchFacts, type Transfer } from "../../../core/model/match-facts.ts"
import { builder } from "../builder.ts"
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

const AppliedMatchType = builder.objectRef<MatchFacts & Pick<AppliedMatch, "formerName">>("AppliedMatch").implement({
  description: "A match that a `whileStanding` action has applied and not reverted.",
  fields: (t) => ({
    matchId: t.exposeID("match", { description: "The match's id." }),
    monitor: t.exposeID("monitor", { description: "Its monitor, which may be deleted." }),
    network: t.exposeID("network", { description: "Its network, which may be deleted." }),
    paymentId: t.exposeID("paymentId", { nullable: true, description: "The id of its payment, if it has one." }),
    chain: t.exposeString("chain", { nullable: true, description: "The CAIP-2 id of that payment's chain." }),
    block: t.expose("block", { type: "BigInt", nullable: true, description: "Its block, if that is known." }),
    hash: t.exposeString("hash", { nullable: true, description: "The hash of that block, if it is known." }),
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
        const facts = factsOf(JSON.parse(payload) as Match)
        const block = facts.block ?? (yield* feed.match(facts.match))?.match.cursor.primary ?? null
        return { ...facts, block, formerName, transfer: isAdmin ? facts.transfer : null }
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

const BlockInput = builder.inputType("BlockInput", {
  description: "A block of one fork.",
  fields: (t) => ({
    number: t.field({ type: "BigInt", description: "Its number." }),
    hash: t.string({ description: "Its hash." }),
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
  }),
})

builder.queryField("blockFates", (t) =>
  t.field({
    extensions: needs("operate"),
    type: [BlockFateType],
    description: "Asks a network's nodes whether each of some blocks is still on the chain.",
    args: {
      network: t.arg.id({ description: "The network's id." }),
      blocks: t.arg({ type: [BlockInput], description: `1 to ${MAX_FATES} blocks.` }),
    },
    resolve: (_, { network, blocks }, context) => {
      requireCount("blocks", blocks, MAX_FATES)
      const anchors = blocks.map(({ number, hash }) => ({ primary: blockNumber("blocks", number), hash }))
      return run(
        context,
        Resources.use((resources) => resources.blockFates(network, anchors)),
      )
    },
  }),
)
