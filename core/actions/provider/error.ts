import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import { excerpt } from "../../plugin/secrets/excerpt.ts"

/**
 * The error for a request that certainly had no effect and may succeed later, for example because it never reached the
 * provider. Even a `never` call that fails with it may be sent again.
 */
export class NothingDone extends Schema.TaggedError<NothingDone>()("NothingDone", { reason: Schema.String }) {
  override get message() {
    return `this one request had no effect: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A provider's HTTP response. A body that is not JSON is a string, and an empty one is null. */
export interface ProviderResponse {
  readonly status: number
  readonly body: Schema.Json
}

export const describeResponse = ({ status, body }: ProviderResponse): string =>
  body === null
    ? `HTTP ${status}`
    : `HTTP ${status}: ${excerpt(JSON.stringify(body), { secrets: [], limit: 300, keep: "start" })}`

/** The provider refused a request of `Provider.post`. This outcome is final. */
export class ProviderRefused extends Schema.TaggedError<ProviderRefused>()("ProviderRefused", {
  operation: Schema.String,
  status: Schema.Int,
  body: Schema.Json,
}) {
  override get message() {
    return `${this.operation} was refused with ${describeResponse(this)}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A request of `Provider.post` failed, and may have taken effect. */
export class ProviderFailed extends Schema.TaggedError<ProviderFailed>()("ProviderFailed", {
  operation: Schema.String,
  reason: Schema.String,
  /** The provider's response if it answered with an error status, and otherwise null. */
  response: Schema.NullOr(Schema.Struct({ status: Schema.Int, body: Schema.Json })),
}) {
  override get message() {
    return `${this.operation} failed: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
