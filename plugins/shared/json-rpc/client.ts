import { Effect, Schema } from "effect"
import type { Egress, SpareRequests } from "../../../core/plugin/index.ts"
import { Batcher } from "./batcher.ts"
import { withDisguisedRefusals } from "./disguised-refusals.ts"
import type { Endpoint } from "./endpoints.ts"
import { MalformedAnswer, type RpcFailure } from "./errors.ts"
import { RateLimit } from "./rate-limit.ts"
import { type Call, type Dialect, makeTransport, type Unread } from "./transport.ts"

/** One node. A call is sent again only if a batch limit, a rate limit or a passing fault may have made it fail. */
export interface RpcClient {
  readonly label: string
  readonly rate: RateLimit
  /** How many calls go into one HTTP request at present. */
  readonly batchSize: number
  readonly call: (call: Call) => Effect.Effect<unknown, RpcFailure>
  /**
   * Sends the calls in as few requests as the node allows, and returns an answer for each. Calls of different methods
   * reach the node in their order. Fails if a whole batch got no answer.
   */
  readonly batch: (calls: ReadonlyArray<Call>) => Unread
  /** Sends a few calls. Their answers stay unparsed until the returned effect runs. */
  readonly ask: (calls: ReadonlyArray<Call>) => Effect.Effect<Unread>
  /** A failure of this node, with its name before the reason. */
  readonly failure: (kind: RpcFailure["kind"], reason: string) => RpcFailure
  /** Reads an answer with a function that throws `MalformedAnswer`. In `Nodes.use`, the next node is then asked. */
  readonly read: <A>(read: () => A) => Effect.Effect<A, RpcFailure>
  /** Sends a call and decodes its result. Another shape fails as `malformed`. */
  readonly get: <A>(schema: Schema.Decoder<A>, call: Call) => Effect.Effect<A, RpcFailure>
  /** Sends calls as a batch and decodes their results. Fails if one call does. */
  readonly getAll: <A>(
    schema: Schema.Decoder<A>,
    calls: ReadonlyArray<Call>,
  ) => Effect.Effect<ReadonlyArray<A>, RpcFailure>
  /** Sends a call and reads its result with a function that throws `MalformedAnswer`. */
  readonly getWith: <A>(call: Call, read: (result: unknown) => A) => Effect.Effect<A, RpcFailure>
}

/** Makes the clients of a network's nodes. Each sends at most `perSecond` calls a second, or only what `spare` grants. */
export const makeClients = (
  egress: Egress["Service"],
  endpoints: ReadonlyArray<Endpoint>,
  dialect: Dialect,
  perSecond: number | undefined,
  spare: SpareRequests | null = null,
): ReadonlyArray<RpcClient> =>
  endpoints.map((endpoint, node) => {
    const { send, failure, malformed } = makeTransport(egress, endpoint, dialect)
    const rate = spare === null ? new RateLimit(perSecond) : RateLimit.within((wanted) => spare(node, wanted))
    const { refusalCheckOf } = dialect
    const sendChecked = refusalCheckOf === undefined ? send : withDisguisedRefusals(send, rate, refusalCheckOf)
    const batcher = new Batcher(sendChecked, rate, endpoints.length === 1, dialect)

    const read = <A>(read: () => A): Effect.Effect<A, RpcFailure> =>
      Effect.suspend(() => {
        try {
          return Effect.succeed(read())
        } catch (error) {
          if (error instanceof MalformedAnswer) return Effect.fail(malformed(error))
          throw error
        }
      })

    const call: RpcClient["call"] = (one) =>
      Effect.flatMap(batcher.batch([one]), ([answer]) => Effect.fromResult(answer!))

    const getAll: RpcClient["getAll"] = (schema, calls) =>
      Effect.flatMap(batcher.batch(calls), (answers) =>
        Effect.forEach(answers, (answer, i) =>
          Effect.flatMap(Effect.fromResult(answer), (result) =>
            Effect.mapError(Schema.decodeUnknownEffect(schema)(result), ({ message }) =>
              failure("malformed", `${calls[i]!.method}: the answer has the wrong shape: ${message}`),
            ),
          ),
        ),
      )

    return {
      label: endpoint.label,
      rate,
      get batchSize() {
        return batcher.size
      },
      call,
      batch: (calls) => batcher.batch(calls),
      ask: (calls) => batcher.ask(calls),
      failure,
      read,
      get: (schema, one) => Effect.map(getAll(schema, [one]), (results) => results[0]!),
      getAll,
      getWith: (one, reader) => Effect.flatMap(call(one), (result) => read(() => reader(result))),
    }
  })
