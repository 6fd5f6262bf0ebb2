/* The ways in which an exchange keeps its books: in a function sink, an action, behind a webhook, or from the feed, also remotely. */
import { Context, Effect, Layer, Redacted, Schema, Stream } from "effect"
import { follow as followServer } from "../../../../../client/index.ts"
import { Action, Feed, Match, type SinkEvent } from "../../../../../core/index.ts"
import { GraphqlServer } from "../../../../../server/http.ts"
import { respond, startReceiver } from "../../../../support/receiver.ts"
import { waitFor } from "../../../../support/wait.ts"

/** The ledgers for which the rules of payments must hold. */
export const LEDGER_KINDS = ["action", "webhook", "feed"] as const

export interface LedgerOptions {
  readonly kind: "function" | "follow" | (typeof LEDGER_KINDS)[number]
  readonly confirmations?: number
}

export const amountOf = (event: unknown): number => {
  const { payment, args } = event as { payment?: { amount: unknown }; args?: { value: unknown } }
  return Number(payment?.amount ?? args?.value)
}

export const sumsByMonitor = (credits: Iterable<{ readonly monitor: string; readonly amount: number }>) => {
  const sums: Record<string, number> = {}
  for (const { monitor, amount } of credits) sums[monitor] = (sums[monitor] ?? 0) + amount
  return sums
}

/** A sink that keeps a balance for each monitor. `entries` has all that it was told, with retractions as negative amounts. */
export const makeLedgers = (id = "ledgers", confirmations = 0) => {
  const credits = new Map<string, { readonly monitor: string; readonly amount: number }>()
  const entries: Array<number> = []
  const credit = (match: string, monitor: string, event: unknown) => {
    credits.set(match, { monitor, amount: amountOf(event) })
    entries.push(amountOf(event))
  }
  const revert = (match: string) => {
    entries.push(-(credits.get(match)?.amount ?? NaN))
    credits.delete(match)
  }
  const book = (message: SinkEvent) => {
    if (message.type === "retracted") revert(message.match_id)
    if (message.type === "match") credit(message.id, message.monitor, message.event)
  }
  const sink = { id, confirmations, deliver: (message: SinkEvent) => Effect.sync(() => book(message)) }
  return { sink, book, credit, revert, entries, balances: () => sumsByMonitor(credits.values()) }
}

/** The matches that stand in the feed. */
export const standingMatches = Feed.use((feed) => feed.matches({ first: 1000, after: null })).pipe(
  Effect.map(({ items }) => items),
  Effect.orDie,
)

const TOKEN = "a-token-for-the-ledger"

const Deposit = Schema.Struct({ payment: Schema.Struct({ id: Schema.String, amount: Schema.String }) })

/** Makes a ledger. Monitors name it by its id among their `sinks`, which `sinkIds` replaces. */
export const makeLedger = Effect.fnUntraced(function* (id: string, { kind, confirmations = 0 }: LedgerOptions) {
  const books = makeLedgers(id, confirmations)
  const sinks: Array<any> = kind === "function" ? [books.sink] : []
  /** The webhook's next answers, before it accepts requests again. */
  const refusals: Array<number> = []
  if (kind === "webhook") {
    const receiver = yield* startReceiver()
    receiver.always(({ body }) => {
      if (refusals.length > 0) return respond(refusals.shift()!)
      books.book(JSON.parse(body.toString()))
      return respond(200)
    })
    sinks.push({ id, module: "webhook", confirmations, config: { url: receiver.origin } })
  }

  const actionOn = (monitors: ReadonlyArray<{ readonly id: string }>) =>
    Action.whileStanding({
      name: id,
      on: monitors.map((monitor) => Match.of(monitor.id, Deposit)),
      confirmations,
      apply: async ({ event }) => books.credit(event.matchId, event.monitor, event.payload),
      revert: async ({ event }) => books.revert(event.matchId),
    })

  const positions = new Map<string, string>()
  /** The life of each credited match, or null if the ledger is not told it. */
  const lives = new Map<string, number | null>()
  const take = (monitor: string, item: { position: string; id: string; life: number | null; event?: unknown }) =>
    Effect.sync(() => {
      positions.set(monitor, item.position)
      if (item.event === undefined) {
        books.revert(item.id)
        lives.delete(item.id)
      } else {
        books.credit(item.id, monitor, item.event)
        lives.set(item.id, item.life)
      }
    })
  const after = (monitor: string) => positions.get(monitor) ?? "0"
  /** `Feed.stream` refuses a monitor that is deleted or has no types, so those are followed by their ids. */
  const followById = (monitor: string) =>
    Stream.unwrap(Feed.use((feed) => feed.open({ monitor, after: after(monitor) }))).pipe(
      Stream.runForEach((item) => {
        if (item._tag === "CheckpointAdvanced") return Effect.void
        return take(monitor, item._tag === "MatchEmitted" ? { ...item, ...item.match } : { ...item, id: item.matchId })
      }),
    )
  const follow = (monitor: any) =>
    Feed.stream(monitor as never, { from: "beginning", after: after(monitor.id) }).pipe(
      Stream.runForEach((item: any) => take(monitor.id, item.type === "match" ? item : { ...item, event: undefined })),
      Effect.catchTag(["NotFound", "DefinitionInvalid"], () => followById(monitor.id)),
      Effect.orDie,
    )
  const followRemotely = Effect.fnUntraced(
    function* ({ id: monitor }: { readonly id: string }) {
      const options = { host: "127.0.0.1", port: 0, token: Redacted.make(TOKEN), closeTimeoutMs: 100 }
      const { address } = Context.get(yield* Layer.build(Layer.fresh(GraphqlServer.layer(options))), GraphqlServer)
      const changes = followServer({
        url: `http://127.0.0.1:${address.port}`,
        token: TOKEN,
        monitor,
        after: after(monitor),
        // A test may delete the monitor before this has connected. Its payments can still be sent.
        onWarning: () => {},
      })
      yield* Stream.runForEach(Stream.fromAsyncIterable(changes, String), (change) => {
        if (change.type === "reset") return Effect.die("nothing is restored")
        const match = change.type === "apply" ? change.match : { id: change.matchId }
        return take(monitor, { ...match, position: change.position, life: null })
      })
    },
    Effect.scoped,
    Effect.orDie,
  )
  const followed = new Map<string, any>()
  const readsFeed = kind === "feed" || kind === "follow"

  return {
    id,
    confirmations,
    entries: books.entries,
    balances: books.balances,
    refusals,
    sinks,
    sinkIds: { function: [id], webhook: [id], action: ["actions"], feed: [], follow: [] }[
      kind
    ] as ReadonlyArray<string>,
    actionsOn: (monitors: ReadonlyArray<{ readonly id: string }>) => (kind === "action" ? [actionOn(monitors)] : []),
    /** Credits from the feed, for these monitors and those of earlier starts, until it is interrupted. */
    follow: (monitors: ReadonlyArray<{ readonly id: string }>) => {
      if (readsFeed) for (const monitor of monitors) followed.set(monitor.id, monitor)
      return Effect.forEach([...followed.values()], (one) => (kind === "follow" ? followRemotely(one) : follow(one)), {
        concurrency: "unbounded",
        discard: true,
      })
    },
    untilFollowed: readsFeed
      ? waitFor("the ledger has read the feed", standingMatches, (all) => {
          const own = all.filter(({ match }) => followed.has(match.monitor))
          return (
            own.length === lives.size && own.every(({ match, life }) => [life, null].includes(lives.get(match.id)!))
          )
        })
      : Effect.void,
  }
})
