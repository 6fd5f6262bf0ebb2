import { Effect, Predicate, Redacted, Schema, Stream } from "effect"
import * as Sse from "effect/encoding/Sse"
import { Kind } from "graphql/language/kinds.js"
import { parse } from "graphql/language/parser.js"
import { getOperationAST } from "graphql/utilities/getOperationAST.js"
import { rootCause } from "../../../core/base/for-server.ts"
import { Problem } from "../../../core/model/for-server.ts"
import { PROGRAM } from "../terminal/hints.ts"
import { CommandFailed, unexpectedData } from "./command-failed.ts"
import { type Operation, textOf } from "./operation.ts"
import { post } from "./post.ts"

/** The URL and API token of a running server. */
export interface Address {
  readonly url: string
  readonly token: Redacted.Redacted | null
  /** The file of the token, if the server has made it. */
  readonly tokenFile?: string
}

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

/**
 * The variables of an operation. Only their names are typed: as an input, a scalar has more forms than its generated
 * type, such as a number for BigInt.
 */
type Variables<V> = { readonly [Name in keyof V]: unknown }

/**
 * Tests whether `data` is the result of an operation, since other JSON APIs answer with `data` too. One that has the
 * operation's top fields is trusted to follow the schema.
 */
const isResultOf = <A, V>(operation: Operation<A, V>) => {
  const { selections } = getOperationAST(parse(textOf(operation)))!.selectionSet
  const keys = selections.flatMap((one) => (one.kind === Kind.FIELD ? [(one.alias ?? one.name).value] : []))
  return (data: unknown): data is A => keys.every((key) => Predicate.hasProperty(data, key))
}

const postTo = (
  { url, token }: Address,
  query: string,
  variables: unknown,
  headers: Readonly<Record<string, string>>,
) =>
  Effect.flatMap(
    Effect.try(() => new URL(url)),
    (parsed) =>
      post(parsed, {
        headers: {
          "content-type": "application/json",
          ...(token !== null && { authorization: `Bearer ${Redacted.value(token)}` }),
          ...headers,
        },
        body: JSON.stringify({ query, variables }),
      }),
  )

const readText = <E>(body: Stream.Stream<Uint8Array, E>) => Stream.mkString(Stream.decodeText(body))

const noAnswer = (url: string) => (cause: unknown) =>
  new CommandFailed({
    cause,
    reason: `no answer from ${url}: ${rootCause(cause)}; is the server running there? Start it with \`${PROGRAM} serve\`, or choose another with --url, or with BLOCKWATCHER_HOST and BLOCKWATCHER_PORT`,
  })

/** Words an error of the server for the user of a command. */
export const refusal = (
  { token, tokenFile }: Address,
  message: string,
  extensions: Pick<CommandFailed, "code" | "problems"> = {},
): CommandFailed => {
  const { code } = extensions
  if (code === "UNAUTHENTICATED") {
    const rejected = tokenFile === undefined ? "rejected this token" : `rejected the token in ${tokenFile}`
    const what = token === null ? "requires a token" : rejected
    return new CommandFailed({
      code,
      reason:
        `the server ${what}: set BLOCKWATCHER_API_TOKEN to its API token or one of its named tokens. ` +
        "If it has made its own token, run the command without that variable, as the user who started the server",
    })
  }
  if (code === "GRAPHQL_VALIDATION_FAILED") {
    return new CommandFailed({
      code,
      reason: `the server is probably of another release; run the command of the same release: ${message} (${code})`,
    })
  }
  return new CommandFailed({ reason: code === undefined ? message : `${message} (${code})`, ...extensions })
}

/** Returns the data of one GraphQL result, or fails with its first error. */
const readResult = Effect.fnUntraced(function* <A>(
  address: Address,
  response: { readonly status: number; readonly body: string },
  isResult: (data: unknown) => data is A,
): Effect.fn.Return<A, CommandFailed> {
  const { url } = address
  const answer = yield* Schema.decodeUnknownEffect(Schema.fromJsonString(Answer))(response.body).pipe(
    Effect.filterOrFail(({ data, errors }) => data !== undefined || errors !== undefined),
    Effect.mapError(
      (cause) =>
        new CommandFailed({
          cause,
          reason:
            `${url} returned HTTP ${response.status} without a GraphQL response; use the URL of a blockwatcher ` +
            "server, such as http://127.0.0.1:4000",
        }),
    ),
  )
  const [error] = answer.errors ?? []
  if (error !== undefined) return yield* refusal(address, error.message, error.extensions)
  return isResult(answer.data) ? answer.data : yield* unexpectedData(url)
})

/** Sends one operation, without a timeout, and returns its data. */
export const ask = <A, V>(
  address: Address,
  operation: Operation<A, V>,
  variables: NoInfer<Variables<V>>,
  headers: Readonly<Record<string, string>> = {},
): Effect.Effect<A, CommandFailed> =>
  postTo(address, textOf(operation), variables, headers).pipe(
    Effect.flatMap(({ status, body }) => Effect.map(readText(body), (text) => ({ status, body: text }))),
    Effect.scoped,
    Effect.mapError(noAnswer(address.url)),
    Effect.flatMap((response) => readResult(address, response, isResultOf(operation))),
  )

/**
 * Sends a subscription over server-sent events, and streams its results. The server waits while the stream is not read.
 */
export const follow = <A, V>(
  address: Address,
  operation: Operation<A, V>,
  variables: NoInfer<Variables<V>>,
): Stream.Stream<A, CommandFailed> =>
  Effect.gen(function* () {
    const sent = postTo(address, textOf(operation), variables, { accept: "text/event-stream" })
    const response = yield* Effect.mapError(sent, noAnswer(address.url))
    const bodies = response.contentType.startsWith("text/event-stream")
      ? response.body.pipe(
          Stream.decodeText,
          Stream.pipeThroughChannel(Sse.decode()),
          Stream.filter(({ event }) => event === "next"),
          Stream.map(({ data }) => data),
        )
      : Stream.fromEffect(readText(response.body))
    const isResult = isResultOf(operation)
    return bodies.pipe(
      Stream.mapError(
        (cause) =>
          new CommandFailed({ cause, reason: `the connection to ${address.url} was lost: ${rootCause(cause)}` }),
      ),
      Stream.mapEffect((body) => readResult(address, { status: response.status, body }, isResult)),
    )
  }).pipe(Stream.unwrap)
