import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import { Problem, problemsText } from "../../model/problem.ts"

/** A plugin cannot be built from its config, for example because a secret is missing. Retrying does not help. */
export class PluginRefused extends Schema.TaggedError<PluginRefused>()("PluginRefused", {
  reason: Schema.String,
  /** The problems per field, if known. Paths are relative to the config. */
  problems: Schema.optionalKey(Schema.Array(Problem)),
  /** For `recognise`: something answers, but it is not this plugin's kind of node. Another plugin may know it. */
  isOtherKind: Schema.optionalKey(Schema.Boolean),
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  /** Builds a refusal from field problems. */
  static of(problems: ReadonlyArray<Problem>): PluginRefused {
    const reason = problemsText(problems)
    return new PluginRefused({ reason, problems })
  }

  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The source cannot read right now. The network shows `reason` as its `error` and retries indefinitely. */
export class SourceUnavailable extends Schema.TaggedError<SourceUnavailable>()("SourceUnavailable", {
  reason: Schema.String,
  /** The underlying error. It may be logged, so it must hold no secret. */
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The source cannot work with this config (a wrong chain id, say). The network is FAILED until changed or resumed. */
export class SourceRefused extends Schema.TaggedError<SourceRefused>()("SourceRefused", {
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * The ways in which a source can fail. The runtime tries again after `SourceUnavailable`. After `SourceRefused`, the
 * network stops until it is changed or resumed.
 */
export type SourceError = SourceUnavailable | SourceRefused

/**
 * A delivery failed, but a retry may succeed: a timeout, a lost connection, a 5xx response. A hook's unexpected
 * exception counts as this error.
 */
export class Transient extends Schema.TaggedError<Transient>()("Transient", {
  reason: Schema.String,
  /** Every delivery fails until somebody acts, as with a wrong token. The sink's `error` shows the reason meanwhile. */
  blocked: Schema.optionalKey(Schema.Boolean),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * The receiver is rate limiting. `retryAfterMs`, if known, is the minimum wait before the next attempt. It is capped at
 * five minutes.
 */
export class RateLimited extends Schema.TaggedError<RateLimited>()("RateLimited", {
  reason: Schema.String,
  retryAfterMs: Schema.NullOr(Schema.Number),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * Retrying this delivery cannot succeed. `gone` means that the receiver wants no more deliveries (HTTP 410). That
 * pauses the sink, and with a `DURABLE` buffer the delivery waits instead of becoming a dead letter.
 */
export class Permanent extends Schema.TaggedError<Permanent>()("Permanent", {
  reason: Schema.String,
  gone: Schema.optionalKey(Schema.Boolean),
  /**
   * The receiver refused the credentials (HTTP 401, 403). A sink with `file:` secrets then waits for new ones. After a
   * minute, or at once without such secrets, the delivery becomes a dead letter. A sink with `file:` secrets sends it
   * again when the secret or the sink changes, or the server restarts, so it can arrive after newer matches.
   */
  unauthorized: Schema.optionalKey(Schema.Boolean),
  /**
   * The receiver was not found (HTTP 404, 405), as behind a proxy during a deploy. The delivery becomes a dead letter. That
   * of a payment is replayed automatically, as it is after `gone` and `unauthorized`.
   */
  notFound: Schema.optionalKey(Schema.Boolean),
  /** The matches that are at fault in a digest, of which nothing was sent. The others are then delivered without them. */
  matches: Schema.optionalKey(Schema.Array(Schema.Struct({ id: Schema.String, reason: Schema.String }))),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The event is too large for the receiver. A digest is split; a single match fails permanently. */
export class TooLarge extends Schema.TaggedError<TooLarge>()("TooLarge", { reason: Schema.String }) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * The ways in which a delivery can fail. The class decides what happens next: `Transient` and `RateLimited` are
 * retried, `Permanent` is not, and `TooLarge` splits a digest.
 */
export type DeliveryError = Transient | RateLimited | Permanent | TooLarge
