import { Effect, Schema } from "effect"
import { backoff } from "../base/backoff.ts"
import { DURATION, durationMs } from "./duration.ts"

/** The largest number of ms, deliveries or attempts that a definition takes. */
const MAX = 2_147_483_647

export const between = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))
export const positiveInt = between(1, MAX)

/** Defaults an absent key to `value`, given in its encoded form. */
export const orElse =
  <E>(value: E) =>
  <S extends Schema.Codec<any, E>>(schema: S) =>
    schema.pipe(Schema.withDecodingDefault(Effect.succeed(value as S["Encoded"])))

/** A number of ms up to `maximum`. `length` says that maximum in words. */
const msUpTo = (maximum: number, length: string) =>
  Schema.Int.check(
    Schema.isBetween({ minimum: 1, maximum }, { expected: `an integer between 1 and ${maximum} (${length} in ms)` }),
  )

/** Total attempts, and the first and maximum backoff. */
export const Retry = Schema.Struct({
  maxAttempts: positiveInt.pipe(orElse(8)).annotateKey({
    description: "The attempts after which a delivery becomes a dead letter. A `DURABLE` buffer retries forever.",
  }),
  initialBackoffMs: positiveInt
    .pipe(orElse(200))
    .annotateKey({ description: "The backoff after the first failure, in ms. It doubles with each further one." }),
  maxBackoffMs: positiveInt.pipe(orElse(30_000)).annotateKey({ description: "The longest backoff, in ms." }),
}).check(
  Schema.makeFilter(({ initialBackoffMs, maxBackoffMs }) =>
    initialBackoffMs <= maxBackoffMs
      ? undefined
      : {
          path: ["initialBackoffMs"],
          issue: `is ${initialBackoffMs} and above maxBackoffMs, which is ${maxBackoffMs}; it must not be above it`,
        },
  ),
)
export type Retry = typeof Retry.Type
export const defaultRetry: Retry = { maxAttempts: 8, initialBackoffMs: 200, maxBackoffMs: 30_000 }

/** The longest wait that a receiver's `Retry-After` can impose, in ms. */
const MAX_RETRY_AFTER_MS = 5 * 60_000

/**
 * The wait before the next attempt, in ms: between half and all of the exponential delay, which never exceeds the cap, and
 * never less than `Retry-After`.
 *
 * @param failed attempts that failed so far, at least 1
 * @param random uniform in [0, 1)
 */
export const retryDelayMs = (
  retry: Omit<Retry, "maxAttempts">,
  failed: number,
  random: number,
  retryAfterMs: number | null,
): number => {
  const ceiling = backoff(retry.initialBackoffMs, retry.maxBackoffMs, Math.min(failed, 31))
  const floor = Math.min(Math.max(retryAfterMs ?? 0, 0), MAX_RETRY_AFTER_MS)
  return Math.max(Math.floor((ceiling * (1 + random)) / 2), floor)
}

/**
 * Limits a sink's match deliveries per network and window. A window opens with its first delivery. Excess matches
 * become dead letters, or wait in a durable buffer.
 */
export const Throttle = Schema.Struct({
  maxDeliveries: positiveInt.pipe(orElse(60)).annotateKey({ description: "The most deliveries in a window." }),
  windowMs: positiveInt
    .pipe(orElse(60_000))
    .annotateKey({ description: "The length of a window, in ms. Its first delivery opens it." }),
})
export type Throttle = typeof Throttle.Type

/**
 * Collects matches into a digest until it has `maxBatch` of them or `windowMs` have passed since the first. The upper
 * bounds limit an open digest's memory and how long it delays the checkpoint.
 *
 * A gate's digest is delivered as it is, and is not merged with other matches. If a reorg removes a match before its
 * digest is sent, the sink gets neither the match nor a retraction.
 */
export const Aggregate = Schema.Struct({
  windowMs: msUpTo(86_400_000, "one day")
    .pipe(orElse(30_000))
    .annotateKey({ description: "How long after its first match a digest is sent, in ms." }),
  maxBatch: between(1, 10_000)
    .pipe(orElse(100))
    .annotateKey({ description: "A digest is sent at once when it holds this many matches." }),
})
export type Aggregate = typeof Aggregate.Type

/** A gate's window in ms. It is limited because every held hit is a row, and 24 days fit into GraphQL's 32-bit Int. */
const gateWindow = msUpTo(2_073_600_000, "24 days")
const Duration = Schema.String.annotate({ jsonSchema: { pattern: DURATION.source } })
const durationUpTo = (longest: string, expected: string) =>
  Duration.check(
    Schema.makeFilter((text) => durationMs(text) > 0 && durationMs(text) <= durationMs(longest), { expected }),
  )
const window = durationUpTo("366d", 'a duration of up to a year, such as "90s", "15m", "25h" or "7d"').annotateKey({
  description: "The length of the window, such as `90s`, `15m`, `25h` or `7d`: at most a year.",
})
const SHORT_WINDOW = 'a duration of up to 24 days, such as "90s", "15m" or "7d"'
const eitherWindow = {
  window: Schema.optionalKey(durationUpTo("24d", SHORT_WINDOW)).annotateKey({
    description:
      "The length of the window, such as `90s`, `15m` or `7d`: at most 24 days. It is required, unless it is given in ms.",
  }),
  windowMs: Schema.optionalKey(gateWindow).annotateKey({
    description: "The length of the window in ms, instead of `window`.",
  }),
}
/**
 * Requires `window` or `windowMs`. Both may be given if they agree, because a GraphQL client may send back what it
 * read.
 */
const hasOneWindow = Schema.makeFilter((gate: { readonly window?: string; readonly windowMs?: number }) => {
  if (gate.window === undefined)
    return gate.windowMs !== undefined || { path: ["window"], issue: `is missing; it must be ${SHORT_WINDOW}` }
  const agree = gate.windowMs === undefined || gate.windowMs === durationMs(gate.window)
  return agree || { path: ["windowMs"], issue: "differs from window; keep only window" }
})
/** The time between the reminders of an alert. Its minimum keeps a reminder from coming with every block. */
const repeat = Schema.optionalKey(
  Duration.check(
    Schema.makeFilter((text) => durationMs(text) >= durationMs("1m") && durationMs(text) <= durationMs("366d"), {
      expected: 'a duration from a minute to a year, such as "30m", "4h" or "1d"',
    }),
  ),
).annotateKey({ description: "The time between reminders of an alert that still fires, from `1m` to a year." })
const limit = Schema.Union([Schema.String, Schema.Natural])
const expression = Schema.optionalKey(Schema.String)
const incident = Schema.optionalKey(
  Schema.String.check(
    Schema.isPattern(/\S/, { message: "is blank; write a name, or remove it" }),
    Schema.isMaxLength(200),
  ),
).annotateKey({
  description:
    "A name, such as the watched address. At a pager, the critical matches of one block with this name share an incident, which stays open until they are acknowledged or retracted.",
})
const by = Schema.NullOr(Schema.String)
  .pipe(orElse<string | null>(null))
  .annotateKey({ description: "A CEL expression, such as `args.from`. The gate treats each of its values separately." })

/**
 * Decides which hits become matches, by event time and separately for each value of the CEL expression `by`.
 * - `threshold`: `count` hits within `window` become one digest, then counting restarts. They are committed in one
 *   transaction, which the limit of 1,000 keeps below 100 ms. With `distinct`, hits with the same value count as one.
 * - `max_once`: the first hit becomes a match, and hits within `window` of it are dropped.
 * - `sum`: the hit that takes the total of `of` within `window` over `above` becomes a match, then the total restarts.
 * - `edge`: an alert fires when the predicate begins to hold, and resolves when it no longer does.
 * - `absence`: an alert fires when no hit came for `window`, and resolves at the next hit.
 *
 * With `repeat`, an alert that still fires gets a reminder at that interval. With `repeatWhen`, it gets one for each
 * further hit for which that holds. With `criticalWhen`, it is critical from the first hit for which that holds.
 */
export const GateDefinition = Schema.Union([
  Schema.Struct({
    type: Schema.Literal("threshold").annotateKey({ description: "Matches when `count` hits fall within the window." }),
    count: between(1, 1_000).annotateKey({ description: "The number of hits needed." }),
    ...eitherWindow,
    by,
    distinct: expression.annotateKey({
      description: "A CEL expression. The gate then counts its different values instead of hits.",
    }),
  }).check(hasOneWindow),
  Schema.Struct({
    type: Schema.Literal("max_once").annotateKey({
      description: "Lets a hit through, and drops those that follow within the window.",
    }),
    ...eitherWindow,
    by,
    incident,
    count: Schema.optionalKey(
      Schema.Never.annotate({
        message: "is not for max_once, which lets one hit through per window; leave it out, or make the type threshold",
      }),
    ),
  }).check(hasOneWindow),
  Schema.Struct({
    type: Schema.Literal("sum").annotateKey({
      description: "Matches when the total within the window exceeds a limit.",
    }),
    of: Schema.String.annotateKey({ description: "A CEL expression for what is added up, such as `args.value`." }),
    above: limit.annotateKey({ description: "The limit that the total must exceed." }),
    window,
    by,
    incident,
  }),
  Schema.Struct({
    type: Schema.Literal("edge").annotateKey({
      description: "Fires an alert when the predicate begins to hold, and resolves it when it no longer does.",
    }),
    by,
    resolves: expression.annotateKey({
      description: "A second predicate. The alert resolves only when this one is true and the monitor's is false.",
    }),
    repeat,
    repeatWhen: expression.annotateKey({
      description: "A predicate that chooses which further hits of a firing alert are reported as updates.",
    }),
    criticalWhen: expression.annotateKey({
      description:
        "A predicate. The first hit for which it is true is a match, and makes the alert critical until it resolves.",
    }),
    incident,
  }),
  Schema.Struct({
    type: Schema.Literal("absence").annotateKey({
      description: "Fires an alert when no hit came within the window, and resolves it at the next hit.",
    }),
    window,
    by,
    opens: expression.annotateKey({
      description: "A predicate. The gate starts waiting for a hit only at an event for which it is true.",
    }),
    keys: Schema.optionalKey(
      Schema.Struct({ list: Schema.NonEmptyString.annotateKey({ description: "The id of a list." }) }),
    ).annotateKey({
      description: "The values of `by` that are expected even before their first hit, as `{ list: ID }`.",
    }),
    repeat,
  }).check(
    Schema.makeFilter((gate) =>
      gate.keys === undefined || gate.by !== null
        ? undefined
        : { path: ["by"], issue: "is missing; with keys, it must name the field that holds the key, as in address" },
    ),
  ),
])
export type GateDefinition = typeof GateDefinition.Type

type Resolved<G> = G extends { readonly type: "threshold" | "max_once" }
  ? Omit<G, "window" | "windowMs"> & { readonly windowMs: number }
  : Omit<G, "repeat">

/** A gate as it runs: `above` is a number, and `threshold` and `max_once` have `windowMs`. `repeat` can change meanwhile. */
export type Gate = Resolved<GateDefinition>

/** The limit of a sink's concurrent deliveries per network. */
export const MAX_CONCURRENCY = 100
