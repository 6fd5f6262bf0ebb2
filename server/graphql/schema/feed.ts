import { Effect, Stream } from "effect"
import { GraphQLError } from "graphql"
import type { Severity } from "../../../core/model/for-server.ts"
import {
  type CheckpointAdvanced,
  Feed,
  type FeedItem,
  type MatchEmitted,
  type MatchRetracted,
  Resources,
} from "../../../core/services/for-server.ts"
import { hasScope, monitorsOf } from "../../access/caller.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { defined } from "../input.ts"
import { PacedItems } from "../paced.ts"
import { NOT_SHARED } from "../projection.ts"
import { run, type subscribe } from "../run.ts"
import type { SharedEvent } from "../shared-results.ts"
import { CheckpointType, CursorType } from "./cursor.ts"
import { MatchType } from "./match.ts"
import { MessageType, readDetail } from "./message.ts"
import { severities, SeverityType } from "./severity.ts"

const FeedItemType = builder.interfaceRef<FeedItem>("FeedItem").implement({
  description: "One item of the feed: the durable, ordered log of matches and retractions.",
  resolveType: (item) => item._tag,
  fields: (t) => ({
    position: t.exposeString("position", { description: "Opaque; pass it as `after` to continue after this item." }),
    network: t.exposeID("network", { description: "The item's network." }),
  }),
})

const MatchEmittedType = builder.objectRef<MatchEmitted>("MatchEmitted").implement({
  description: "A match was found.",
  interfaces: [FeedItemType],
  fields: (t) => ({
    match: t.field({ type: MatchType, description: "The match.", resolve: ({ match, life }) => ({ ...match, life }) }),
    life: t.exposeInt("life", {
      description: "Starts at 1, and rises each time a retracted match becomes canonical again.",
    }),
    emission: t.exposeID("emission", { nullable: true, description: "Shared by matches that passed a gate together." }),
    emissionCursor: t.field({
      type: CursorType,
      nullable: true,
      description:
        "For matches that passed a gate together: the cursor of the last one, by which a reset undoes them all.",
      resolve: (item) => item.emissionCursor ?? null,
    }),
    late: t.exposeBoolean("late", { description: "Whether it was found in a block that had already been read." }),
  }),
})

const retractionMessage = Effect.fnUntraced(function* (item: MatchRetracted) {
  const match = yield* (yield* Feed).retractedMatch(item)
  return match && (yield* (yield* Resources).message(match, { retracted: true, life: item.life }))
})

const MatchRetractedType = builder.objectRef<MatchRetracted>("MatchRetracted").implement({
  description: "A match was retracted, because a reorg orphaned its block or an operator rewound the network.",
  interfaces: [FeedItemType],
  fields: (t) => ({
    monitor: t.exposeID("monitor", { description: "The monitor that had matched." }),
    matchId: t.exposeID("matchId", { description: "The match's id." }),
    life: t.exposeInt("life", { description: "The life of the match that ended." }),
    cursor: t.field({
      type: CursorType,
      description: "Where the match had been found.",
      resolve: (item) => item.cursor,
    }),
    message: t.field({
      type: MessageType,
      nullable: true,
      description: "The match's message, marked as retracted. Null if the match is no longer stored.",
      extensions: NOT_SHARED,
      resolve: (item, _, context, info) => readDetail(context, info, retractionMessage(item)),
    }),
  }),
})

builder.objectRef<CheckpointAdvanced>("CheckpointAdvanced").implement({
  description:
    "A network's checkpoint moved. Live only and coalesced: its position is that of the newest item before it.",
  interfaces: [FeedItemType],
  fields: (t) => ({
    checkpoint: t.field({
      type: CheckpointType,
      description: "The new checkpoint.",
      resolve: (item) => item.checkpoint,
    }),
  }),
})

const AFTER =
  'Where to start: null for now, "0" for the oldest retained item, or a `position` from a subscription with the ' +
  "same `network`. STALE_POSITION, with `extensions.oldest`, if items after it are no longer retained. " +
  "After a restore, it has `extensions.resets` and `extensions.resume` too."

const isMatchEmitted = (item: FeedItem): item is MatchEmitted => item._tag === "MatchEmitted"
const isMatchRetracted = (item: FeedItem): item is MatchRetracted => item._tag === "MatchRetracted"

/** The most subscriptions that a token with the scope `subscribe` may have open on one server. */
const MAX_SUBSCRIPTIONS = 10_000

const tooMany = () =>
  new GraphQLError(`The token has ${MAX_SUBSCRIPTIONS} open subscriptions, which is the limit. Try again later.`, {
    extensions: { code: "UNAVAILABLE" },
  })

/** Counts a public token's stream while it runs, and fails it if the token or the server has too many. */
const withinLimit = <A, E>(
  context: GraphqlContext,
  stream: Stream.Stream<A, E>,
): Stream.Stream<A, E | GraphQLError> => {
  if (hasScope(context.caller, "read")) return stream
  return context.countSubscription.pipe(
    Effect.filterOrFail((count) => count <= MAX_SUBSCRIPTIONS, tooMany),
    Effect.andThen(context.capacity.hold(context)),
    Effect.as(stream),
    Stream.unwrap,
  )
}

/**
 * Subscribes to the feed. Subscribers share results, so a field below such a subscription must be synchronous and
 * depend only on the item, or be `NOT_SHARED`.
 */
const subscribeToFeed = async <A extends SharedEvent>(
  context: GraphqlContext,
  open: Parameters<typeof subscribe<A>>[1],
): Promise<AsyncIterable<A>> => {
  const limited = Effect.map(open, (stream) => withinLimit(context, stream))
  const items = new PacedItems(context, await run(context, limited))
  context.subscription.items = items
  return items
}

const openFeed = (
  { caller, subscription: { transport } }: GraphqlContext,
  {
    network,
    monitor,
    severity,
    after,
    strict,
  }: { readonly [Name in "network" | "monitor" | "after"]?: string | null | undefined } & {
    readonly severity?: ReadonlyArray<Severity> | null | undefined
    readonly strict?: boolean | null | undefined
  },
  kinds: ReadonlyArray<FeedItem["_tag"]>,
) => {
  const filter = defined({ network, monitor, strict, severity: severities(severity), confinedTo: monitorsOf(caller) })
  return Feed.use((feed) => feed.open({ ...filter, kinds, after: transport?.resumeAfter ?? after ?? null }, transport))
}

builder.subscriptionFields((t) => {
  const filter = {
    network: t.arg.id({ required: false, description: "Only items of this network." }),
    monitor: t.arg.id({ required: false, description: "Only items of this monitor." }),
    severity: t.arg({
      type: [SeverityType],
      required: false,
      description:
        "Only items of matches with one of these severities. A match keeps its severity, so you also get its retraction.",
    }),
    after: t.arg.string({ required: false, description: AFTER }),
  }
  return {
    matches: t.field({
      type: MatchEmittedType,
      description:
        "Each match, as it is found. It reports no retractions, so use `feed` to keep a copy of the matches.",
      args: filter,
      subscribe: (_, args, context) =>
        subscribeToFeed(context, Effect.map(openFeed(context, args, ["MatchEmitted"]), Stream.filter(isMatchEmitted))),
      resolve: (item) => item,
    }),
    retractions: t.field({
      type: MatchRetractedType,
      description: "Each retraction, as it happens.",
      args: filter,
      subscribe: (_, args, context) =>
        subscribeToFeed(
          context,
          Effect.map(openFeed(context, args, ["MatchRetracted"]), Stream.filter(isMatchRetracted)),
        ),
      resolve: (item) => item,
    }),
    checkpoints: t.field({
      type: CheckpointType,
      description: "Each network's current checkpoint, then every advance. Coalesced for a slow reader.",
      args: { network: t.arg.id({ required: false, description: "Only the checkpoint of this network." }) },
      subscribe: (_, { network }, context) => {
        const options = { ...context.subscription.transport, ...defined({ confinedTo: monitorsOf(context.caller) }) }
        return subscribeToFeed(
          context,
          Feed.useSync((feed) => feed.checkpoints(network ?? undefined, options)),
        )
      },
      resolve: (checkpoint) => checkpoint,
    }),
    feed: t.field({
      type: FeedItemType,
      description: "Matches, retractions and checkpoints in one ordered stream.",
      args: {
        ...filter,
        checkpoints: t.arg.boolean({
          required: false,
          defaultValue: true,
          description: "False leaves out the checkpoints, which are most of the items on quiet networks.",
        }),
        strict: t.arg.boolean({
          required: false,
          defaultValue: true,
          description:
            "Gives STALE_POSITION also if items were pruned in a network that is newer than the position. " +
            "With false, that network is read from its oldest retained item.",
        }),
      },
      subscribe: (_, args, context) => {
        const kinds = ["MatchEmitted", "MatchRetracted"] as const
        return subscribeToFeed(
          context,
          openFeed(context, args, args.checkpoints === false ? kinds : [...kinds, "CheckpointAdvanced"]),
        )
      },
      resolve: (item) => item,
    }),
  }
})
