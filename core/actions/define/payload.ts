import { Result, Schema } from "effect"
import type { Json } from "../../model/fields.ts"
import { problemsText, under } from "../../model/problem.ts"
import { ENCODING } from "../../storage/events.ts"
import { InvalidPayload } from "../error.ts"
import { payloadProblems } from "../model/payload-problems.ts"
import type { StoredPayload } from "../model/stored-payload.ts"
import type { Subscription } from "./action.ts"
import type { EventType } from "./event-type.ts"

/** Why a payload cannot be read. */
export interface Unreadable {
  readonly reason: string
  /** The type version that failed to read it. Null if the encoding is the problem. */
  readonly reader: number | null
}

/** Whether this build can read the encoding. */
const readsEncoding = (encoding: number | null): boolean => (encoding ?? 1) === ENCODING

export const writerOf = <A>(type: EventType<string, A>): ((payload: A) => Result.Result<string, InvalidPayload>) => {
  const encode = Schema.encodeUnknownResult(Schema.toCodecJson(type.schema))
  return (payload) =>
    Result.mapBoth(encode(payload, { errors: "all" }), {
      onSuccess: (json) => JSON.stringify(json),
      onFailure: ({ issue }) => new InvalidPayload({ type: type.name, problems: payloadProblems(issue) }),
    })
}

/** Decodes stored payloads, including older versions, with a subscription's current schema. */
export type Reader = (stored: StoredPayload) => Result.Result<unknown, Unreadable>

/** Decodes the JSON of an event, or says why it does not fit. */
export const eventReader = <A>(
  schema: Schema.Codec<A, any>,
  path = "event",
): ((json: unknown) => Result.Result<A, string>) => {
  const decode = Schema.decodeUnknownResult(Schema.toCodecJson(schema))
  return (json) =>
    Result.mapError(decode(json, { errors: "all" }), ({ issue }) => problemsText(under(path, payloadProblems(issue))))
}

export const readerOf = (subscription: Subscription): Reader => {
  const { version } = subscription
  const decode = eventReader(subscription.schema, subscription.kind === "match" ? "event" : "payload")
  const unreadable = (reason: string, reader: number | null = version) => Result.fail({ reason, reader })
  return (stored) => {
    if (!readsEncoding(stored.encoding)) {
      return unreadable(`it is in encoding ${stored.encoding}; this build reads encoding ${ENCODING}`, null)
    }
    if (subscription.kind === "event" && stored.version > version) {
      return unreadable(`it is of version ${stored.version}; this program's type is of version ${version}`)
    }
    const value = jsonOf(stored.text, subscription.kind)
    if (value === undefined) return unreadable("it is not JSON")
    // What was thrown is dropped, because it may quote the payload, as the error of `BigInt` does.
    const decoded = Result.getOrNull(Result.try(() => decode(value)))
    if (decoded === null) return unreadable("a check or transformation of its schema throws or is asynchronous")
    return Result.mapError(decoded, (reason) => ({ reason, reader: version }))
  }
}

/** The JSON of a stored payload, or undefined if it is none. A match is stored as it is sent, with the event in one field. */
export const jsonOf = (text: string | null, kind: Subscription["kind"]): Json | undefined => {
  if (text === null) return undefined
  return Result.getOrUndefined(
    Result.try(() => (kind === "match" ? (JSON.parse(text).event ?? null) : JSON.parse(text))),
  )
}
