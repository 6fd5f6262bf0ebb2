import { Clock, Console, Effect, Option, Schema, Stream } from "effect"
import { readAddress } from "../client/address.ts"
import { ask, follow } from "../client/ask.ts"
import { type CommandFailed, failed } from "../client/command-failed.ts"
import { oneLine } from "../client/table.ts"
import { type Line, lineText, MESSAGE, Message } from "./lines.ts"

export interface TailOptions {
  readonly url: Option.Option<string>
  readonly network: Option.Option<string>
  readonly monitor: Option.Option<string>
  readonly severity: ReadonlyArray<string>
  readonly last: number
  readonly json: boolean
}

const MAX_LAST = 1_000
const RECONNECT_AFTER = "1 second"

const VARIABLES = "$network: ID, $monitor: ID, $severity: [Severity!], $json: Boolean!"
const FILTER = "network: $network, monitor: $monitor, severity: $severity"
const MATCH = `id network monitor cursor { primary } ${MESSAGE} event @include(if: $json)`

const RECENT = `query (${VARIABLES}, $last: Int) {
  matches(${FILTER}, last: $last) { edges { node { ${MATCH} } } pageInfo { endCursor } }
}`

const LIVE = `subscription (${VARIABLES}, $after: String) {
  feed(${FILTER}, after: $after) {
    _tag: __typename position
    ... on MatchEmitted { match { ${MATCH} } }
    ... on MatchRetracted { id: matchId network monitor cursor { primary } ${MESSAGE} }
  }
}`

const place = {
  id: Schema.String,
  network: Schema.String,
  monitor: Schema.String,
  cursor: Schema.Struct({ primary: Schema.String }),
}

const Match = Schema.Struct({ ...place, message: Message, event: Schema.optionalKey(Schema.Unknown) })

const Recent = Schema.Struct({
  matches: Schema.Struct({
    edges: Schema.Array(Schema.Struct({ node: Match })),
    pageInfo: Schema.Struct({ endCursor: Schema.String }),
  }),
})

const Live = Schema.Struct({
  feed: Schema.Union([
    Schema.TaggedStruct("MatchEmitted", { position: Schema.String, match: Match }),
    Schema.TaggedStruct("MatchRetracted", { position: Schema.String, ...place, message: Schema.NullOr(Message) }),
    Schema.TaggedStruct("CheckpointAdvanced", { position: Schema.String }),
  ]),
})

const lineOf = (
  type: Line["type"],
  { id, network, monitor, cursor, message, event }: Omit<typeof Match.Type, "message"> & Pick<Line, "message">,
): Line => ({ type, id, network, monitor, block: cursor.primary, message, event })

/** Other errors, such as a refused token or a position that the feed no longer has, would only repeat. */
const mayPass = ({ code }: CommandFailed): boolean => code === undefined || code === "STORAGE_UNAVAILABLE"

/** Completes when the reader of the output has left, as `head` does. */
const outputClosed = Effect.callback<void>((resume) => void process.stdout.once("error", () => resume(Effect.void)))

/** Prints the newest matches and then the feed. After a lost connection, it continues without a gap. */
export const runTail = Effect.fnUntraced(function* ({ url, network, monitor, severity, last, json }: TailOptions) {
  if (last < 0 || last > MAX_LAST) return yield* failed(`--last must be 0 to ${MAX_LAST}`)
  const address = yield* readAddress(url)
  const filter = {
    network: Option.getOrUndefined(network),
    monitor: Option.getOrUndefined(monitor),
    severity: severity.length === 0 ? undefined : severity.map((one) => one.toUpperCase()),
    json,
  }

  // A mistyped filter would look like a quiet chain.
  const find = (kind: "network" | "monitor", id: string, home: string) =>
    ask(
      address,
      { query: `query ($id: ID!) { found: ${kind}(id: $id) { ${home} } }`, variables: { id } },
      Schema.Struct({
        found: Schema.NullOr(Schema.Struct({ network: Schema.optionalKey(Schema.Struct({ id: Schema.String })) })),
      }),
    ).pipe(
      Effect.flatMap(({ found }) =>
        found ? Effect.succeed(found) : failed(oneLine(`the server has no ${kind} "${id}"`)),
      ),
    )
  if (filter.network !== undefined) yield* find("network", filter.network, "id")
  if (filter.monitor !== undefined) {
    const home = (yield* find("monitor", filter.monitor, "network { id }")).network?.id
    if (filter.network !== undefined && filter.network !== home) {
      return yield* failed(`monitor "${filter.monitor}" watches network "${home}"; leave out --network`)
    }
  }

  const print = (line: Line) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => Console.log(json ? JSON.stringify(line) : lineText(line, now)))

  const { matches } = yield* ask(address, { query: RECENT, variables: { ...filter, last: Math.max(1, last) } }, Recent)
  for (const { node } of last === 0 ? [] : matches.edges) yield* print(lineOf("match", node))
  yield* Console.error("Waiting for messages. Press Ctrl-C to stop.")

  let after = matches.pageInfo.endCursor
  let isLost = false
  const connection = Effect.suspend(() =>
    Stream.runForEach(
      follow(address, { query: LIVE, variables: { ...filter, after } }, Live),
      Effect.fnUntraced(function* ({ feed: item }) {
        if (isLost) yield* Console.error("Connected again. Nothing was missed.")
        isLost = false
        after = item.position
        if (item._tag === "MatchEmitted") yield* print(lineOf("match", item.match))
        if (item._tag === "MatchRetracted") yield* print(lineOf("retracted", item))
      }),
    ),
  )
  const reconnecting = connection.pipe(
    Effect.as("the server ended the connection"),
    Effect.catchIf(mayPass, ({ reason }) => Effect.succeed(reason)),
    Effect.tap((reason) => (isLost ? Effect.void : Console.error(oneLine(`Trying to connect again: ${reason}`)))),
    Effect.andThen(Effect.sync(() => void (isLost = true))),
    Effect.andThen(Effect.sleep(RECONNECT_AFTER)),
    Effect.forever,
  )
  yield* Effect.raceFirst(reconnecting, outputClosed)
})
