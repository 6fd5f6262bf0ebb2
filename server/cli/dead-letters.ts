import { Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CommandFailed } from "./client/command-failed.ts"
import { common, each, operation, print, send } from "./client/command.ts"
import { oneLine, table } from "./client/table.ts"

const network = Flag.String("network").pipe(Flag.withDescription("The network that the dead letters belong to."))
const sink = Flag.String("sink").pipe(Flag.withDescription("Only dead letters for this sink."))
const monitor = Flag.String("monitor").pipe(Flag.withDescription("Only dead letters of this monitor."), Flag.optional)

const kinds = {
  kind: Flag.Literals("kind", ["match", "retracted"]).pipe(
    Flag.withDescription("Only dead letters of this kind: matches or retractions."),
    Flag.optional,
  ),
  ended: Flag.Boolean("ended").pipe(
    Flag.withDescription("Only dead letters of retracted matches; --no-ended: only of matches that still hold."),
    Flag.optional,
  ),
}

/** Converts a kind to its GraphQL enum value. */
const asArgument = Option.map((kind: "match" | "retracted") => kind.toUpperCase())

const filter = { network: Flag.optional(network), sink: Flag.optional(sink), monitor }

const ids = Argument.String("id").pipe(
  Argument.withDescription("Dead letter ids, as shown by list; or use --network to select all of a network."),
  Argument.variadic(),
)

/** Whether flags select the dead letters, rather than ids. Fails if both or neither are given. */
const isFilter = Effect.fnUntraced(function* (
  named: ReadonlyArray<string>,
  { network, sink, monitor }: { readonly [name in "network" | "sink" | "monitor"]: Option.Option<string> },
) {
  const all = Option.isSome(network)
  if (all === named.length > 0) {
    return yield* new CommandFailed({ reason: "give either dead letter ids or --network" })
  }
  if (!all && (Option.isSome(sink) || Option.isSome(monitor))) {
    return yield* new CommandFailed({ reason: "--sink and --monitor go with --network, not with ids" })
  }
  return all
})

const Letter = Schema.Struct({
  id: Schema.String,
  network: Schema.String,
  sink: Schema.String,
  monitor: Schema.String,
  matchId: Schema.String,
  cursor: Schema.Struct({ primary: Schema.String, secondary: Schema.Int }),
  kind: Schema.String,
  attempts: Schema.Int,
  reason: Schema.String,
  createdAt: Schema.String,
  replayable: Schema.Boolean,
  whyNot: Schema.NullOr(Schema.String),
})

type Letter = typeof Letter.Type

const LETTER = `id network sink monitor matchId cursor { primary secondary } kind attempts reason createdAt replayable whyNot`

const LIST = operation(
  `query ($network: ID!, $sink: ID, $monitor: ID, $kind: DeliveryKind, $ended: Boolean, $first: Int, $after: String) {
    deadLetters(
      network: $network, sink: $sink, monitor: $monitor, kind: $kind, ended: $ended, first: $first, after: $after
    ) {
      totalCount edges { node { ${LETTER} } } pageInfo { hasNextPage endCursor }
    }
  }`,
  Schema.Struct({
    deadLetters: Schema.Struct({
      totalCount: Schema.Int,
      edges: Schema.Array(Schema.Struct({ node: Letter })),
      pageInfo: Schema.Struct({ hasNextPage: Schema.Boolean, endCursor: Schema.NullOr(Schema.String) }),
    }),
  }),
)

const REPLAY = operation(
  `mutation ($id: ID!) { replayDeadLetter(id: $id) { delivered deadLetter { ${LETTER} } } }`,
  Schema.Struct({
    replayDeadLetter: Schema.Struct({ delivered: Schema.Boolean, deadLetter: Schema.NullOr(Letter) }),
  }),
)

const REPLAY_ALL = operation(
  `mutation ($network: ID!, $sink: ID, $monitor: ID, $first: Int, $after: String) {
    replayDeadLetters(network: $network, sink: $sink, monitor: $monitor, first: $first, after: $after) {
      delivered failed skipped whySkipped endCursor
    }
  }`,
  Schema.Struct({
    replayDeadLetters: Schema.Struct({
      delivered: Schema.Int,
      failed: Schema.Int,
      skipped: Schema.Int,
      whySkipped: Schema.Array(Schema.String),
      endCursor: Schema.NullOr(Schema.String),
    }),
  }),
)

const DISCARD = operation(
  `mutation ($id: ID!) { discardDeadLetter(id: $id) }`,
  Schema.Struct({ discardDeadLetter: Schema.Boolean }),
)

const DISCARD_ALL = operation(
  `mutation ($network: ID!, $sink: ID, $monitor: ID, $kind: DeliveryKind, $ended: Boolean) {
    discardDeadLetters(network: $network, sink: $sink, monitor: $monitor, kind: $kind, ended: $ended)
  }`,
  Schema.Struct({ discardDeadLetters: Schema.Int }),
)

const OFFER = operation(
  `mutation ($network: ID!, $sink: ID!) { offerRetractions(network: $network, sink: $sink) }`,
  Schema.Struct({ offerRetractions: Schema.Int }),
)

const HEADING = ["ID", "DIED", "SINK", "MONITOR", "KIND", "AT", "ATTEMPTS", "REPLAY", "REASON"]

const lineOf = (letter: Letter): ReadonlyArray<string> => [
  letter.id,
  letter.createdAt,
  letter.sink,
  letter.monitor,
  letter.kind,
  `${letter.cursor.primary}:${letter.cursor.secondary}`,
  `${letter.attempts}`,
  letter.whyNot ?? "yes",
  letter.reason,
]

const list = Command.make(
  "list",
  {
    ...common,
    network,
    sink: Flag.optional(sink),
    monitor,
    ...kinds,
    first: Flag.Int("first").pipe(
      Flag.withDescription("How many dead letters to show at most, 1 to 1000 (default 50)."),
      Flag.withDefault(50),
    ),
    after: Flag.String("after").pipe(
      Flag.withDescription("Continues after this cursor, as printed with the previous page."),
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ url, json, network, kind, first, ...rest }) {
    const variables = { network: Option.some(network), kind: asArgument(kind), first: Option.some(first), ...rest }
    const { deadLetters } = yield* send(url, LIST, variables)
    const { totalCount, pageInfo } = deadLetters
    const letters = deadLetters.edges.map(({ node }) => node)
    const more = pageInfo.hasNextPage ? `; continue with --after ${pageInfo.endCursor}` : ""
    const footer = `${letters.length} of ${totalCount} dead letters${more}`
    yield* print(
      json,
      { totalCount, ...pageInfo, deadLetters: letters },
      letters.length === 0 ? footer : `${table(HEADING, letters.map(lineOf))}\n\n${footer}`,
    )
  }),
).pipe(Command.withDescription("Lists dead letters, oldest first."))

const replay = Command.make(
  "replay",
  {
    ...common,
    ...filter,
    ids,
    first: Flag.Int("first").pipe(
      Flag.withDescription("With --network: how many dead letters to send at most, 1 to 10000 (default 500)."),
      Flag.optional,
    ),
    after: Flag.String("after").pipe(
      Flag.withDescription("With --network: continues after this cursor, as printed by replay or list."),
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ url, json, ids: named, first, after, ...by }) {
    if (yield* isFilter(named, by)) {
      const { replayDeadLetters: counts } = yield* send(url, REPLAY_ALL, { ...by, first, after })
      const { delivered, failed, skipped, whySkipped, endCursor } = counts
      const lines = [
        `${delivered} delivered, ${failed} failed, ${skipped} skipped`,
        ...whySkipped.map((reason) => `skipped: ${oneLine(reason)}`),
        ...(endCursor === null ? [] : [`continue with --after ${endCursor}`]),
      ]
      yield* print(json, counts, lines.join("\n"))
      if (failed > 0)
        return yield* new CommandFailed({ reason: `${failed} dead letters failed again; the list says why` })
      if (delivered === 0 && skipped > 0) return yield* new CommandFailed({ reason: "nothing was delivered" })
      return
    }
    yield* each(json, "dead letters", named, (id) =>
      Effect.map(send(url, REPLAY, { id: Option.some(id) }), ({ replayDeadLetter: { delivered, deadLetter } }) => ({
        done: delivered,
        said:
          deadLetter === null ? "delivered" : `kept after ${deadLetter.attempts} attempts in all: ${deadLetter.reason}`,
      })),
    )
  }),
).pipe(
  Command.withDescription(
    "Sends dead letters again with their sinks' current config: the given ids, or the oldest of a network.",
  ),
)

const discard = Command.make(
  "discard",
  { ...common, ...filter, ...kinds, ids },
  Effect.fnUntraced(function* ({ url, json, ids: named, kind, ended, ...by }) {
    if ((Option.isSome(kind) || Option.isSome(ended)) && named.length > 0) {
      return yield* new CommandFailed({ reason: "--kind and --ended go with --network, not with ids" })
    }
    if (yield* isFilter(named, by)) {
      const { discardDeadLetters: discarded } = yield* send(url, DISCARD_ALL, { ...by, kind: asArgument(kind), ended })
      return yield* print(json, { discarded }, `${discarded} dead letters are discarded`)
    }
    yield* each(json, "dead letters", named, (id) =>
      Effect.as(send(url, DISCARD, { id: Option.some(id) }), { done: true, said: "discarded" }),
    )
  }),
).pipe(
  Command.withDescription(
    "Discards dead letters permanently, without sending them: the given ids, or all of a network.",
  ),
)

const offerRetractions = Command.make(
  "offer-retractions",
  { ...common, network, sink },
  Effect.fnUntraced(function* ({ url, json, network, sink }) {
    const variables = { network: Option.some(network), sink: Option.some(sink) }
    const { offerRetractions: offered } = yield* send(url, OFFER, variables)
    const summary = `${offered} retractions are queued again`
    yield* print(
      json,
      { offered },
      offered === 0 ? summary : `${summary}; they are sent in order, and any that fails becomes a dead letter again`,
    )
  }),
).pipe(Command.withDescription("Queues a sink's dead retractions for delivery again."))

export const deadLetters = Command.make("dead-letters").pipe(
  Command.withDescription("Lists, replays and discards what a running server could not deliver."),
  Command.withSubcommands([list, replay, discard, offerRetractions]),
)
