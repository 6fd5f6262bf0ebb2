import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Effect, Redacted, Schema, Stream } from "effect"
import { Sse } from "effect/encoding"
import { HttpClient, HttpClientRequest } from "effect/http"
import { rootCause } from "../../../core/base/error-text.ts"
import { Problem } from "../../../core/model/problem.ts"
import type { Address } from "./address.ts"
import { CommandFailed } from "./command-failed.ts"

const Answer = Schema.Struct({
  data: Schema.optionalKey(Schema.NullOr(Schema.Unknown)),
  errors: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        message: Schema.String,
        extensions: Schema.optionalKey(
          Schema.Struct({
            code: Schema.optionalKey(Schema.String),
            problems: Schema.optionalKey(Schema.Array(Problem)),
          }),
        ),
      }),
    ),
  ),
})

interface Request {
  readonly query: string
  readonly variables: Readonly<Record<string, unknown>>
}

const requestOf = ({ url, token }: Address, operation: Request) =>
  HttpClientRequest.post(url).pipe(
    HttpClientRequest.bodyJsonUnsafe(operation),
    token === null ? (same) => same : HttpClientRequest.bearerToken(Redacted.value(token)),
  )

const noAnswer = (url: string) => (cause: unknown) =>
  new CommandFailed({
    cause,
    reason: `no answer from ${url}: ${rootCause(cause)}; is the server running there? Start it with \`blockwatcher serve\`, or choose another with --url, or with BLOCKWATCHER_HOST and BLOCKWATCHER_PORT`,
  })

/** Decodes the data of one GraphQL result with `shape`, or fails with its first error. */
const readResult = Effect.fnUntraced(function* <S extends Schema.Codec<any, any>>(
  { url, token }: Address,
  response: { readonly status: number; readonly body: string },
  shape: S,
): Effect.fn.Return<S["Type"], CommandFailed> {
  const answer = yield* Schema.decodeUnknownEffect(Schema.fromJsonString(Answer))(response.body).pipe(
    Effect.filterOrFail(({ data, errors }) => data !== undefined || errors !== undefined),
    Effect.mapError(
      (cause) =>
        new CommandFailed({
          cause,
          reason:
            `${url} returned HTTP ${response.status} without a GraphQL response; use the URL of a blockwatcher ` +
            "server's GraphQL endpoint, such as http://127.0.0.1:4000/graphql",
        }),
    ),
  )
  const [error] = answer.errors ?? []
  if (error !== undefined) {
    const code = error.extensions?.code
    if (code === "UNAUTHENTICATED") {
      const what = token === null ? "requires a token" : "rejected this token"
      return yield* new CommandFailed({
        code,
        reason: `the server ${what}: set BLOCKWATCHER_API_TOKEN to its API token or one of its named tokens`,
      })
    }
    if (code === "GRAPHQL_VALIDATION_FAILED") {
      return yield* new CommandFailed({
        code,
        reason: `the server is probably of an earlier release; upgrade it, or run the command of that release: ${error.message} (${code})`,
      })
    }
    return yield* new CommandFailed({
      reason: code === undefined ? error.message : `${error.message} (${code})`,
      ...error.extensions,
    })
  }
  return yield* Schema.decodeUnknownEffect(shape)(answer.data).pipe(
    Effect.mapError(
      (cause) =>
        new CommandFailed({ cause, reason: `${url} returned unexpected data; does the server run the same version?` }),
    ),
  )
})

/** Sends one operation, without a timeout, and decodes its data with `shape`. */
export const ask = <S extends Schema.Codec<any, any>>(
  address: Address,
  operation: Request,
  shape: S,
  headers: Readonly<Record<string, string>> = {},
): Effect.Effect<S["Type"], CommandFailed> =>
  HttpClient.execute(HttpClientRequest.setHeaders(requestOf(address, operation), headers)).pipe(
    Effect.flatMap(({ status, text }) => Effect.map(text, (body) => ({ status, body }))),
    Effect.provide(NodeHttpClient.layerUndici),
    Effect.mapError(noAnswer(address.url)),
    Effect.flatMap((response) => readResult(address, response, shape)),
  )

/** The same for a subscription, over server-sent events. The server waits while the stream is not read. */
export const follow = <S extends Schema.Codec<any, any>>(
  address: Address,
  operation: Request,
  shape: S,
): Stream.Stream<S["Type"], CommandFailed> =>
  Effect.gen(function* () {
    const request = HttpClientRequest.accept(requestOf(address, operation), "text/event-stream")
    const response = yield* Effect.mapError(HttpClient.execute(request), noAnswer(address.url))
    const bodies = response.headers["content-type"]?.startsWith("text/event-stream")
      ? response.stream.pipe(
          Stream.decodeText,
          Stream.pipeThroughChannel(Sse.decode()),
          Stream.filter(({ event }) => event === "next"),
          Stream.map(({ data }) => data),
        )
      : Stream.fromEffect(response.text)
    return bodies.pipe(
      Stream.mapError(
        (cause) =>
          new CommandFailed({ cause, reason: `the connection to ${address.url} was lost: ${rootCause(cause)}` }),
      ),
      Stream.mapEffect((body) => readResult(address, { status: response.status, body }, shape)),
    )
  }).pipe(Stream.unwrap, Stream.provide(NodeHttpClient.layerUndici))
