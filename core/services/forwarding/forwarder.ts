import { Cause, Context, Effect, Result, Schema } from "effect"
import { currentRequester } from "../../definitions/audit/changes.ts"
import { carryOut, makeOperation } from "../../definitions/audit/operation.ts"
import { Actor, AuditRequest } from "../../definitions/audit/request.ts"
import { Cluster, describeTarget, type ClusterRecipient } from "../../runtime/cluster/cluster.ts"
import { Unreachable } from "../../runtime/cluster/error.ts"
import { Conflict } from "../../definitions/error.ts"
import { StorageError } from "../../storage/error.ts"
import type { Operation } from "./operations.ts"

/** The errors with which any forwarded operation can fail. */
export type ForwardingError = Unreachable | Conflict | StorageError

/** How long a query waits for other servers. */
export const QUERY_WAIT_MS = 1_500

/** The pause between two searches for the new owner of a network. */
export const SEARCH_EVERY_MS = 100

const TOPIC = "services"

const Request = Schema.Struct({
  operation: Schema.String,
  input: Schema.Unknown,
  /** Who asks, and the row of the audit log that the sender has written. */
  audit: Schema.Struct({ actor: Schema.String, request: Schema.NullOr(AuditRequest) }),
})

const onBehalfOf = <A, E>({ audit }: typeof Request.Type, work: Effect.Effect<A, E>) =>
  audit.request ? carryOut(makeOperation(audit.request), work) : Effect.provideService(work, Actor, audit.actor)

const answerOf = <A, E>({ output, error }: Pick<Operation<unknown, A, E>, "output" | "error">) =>
  Schema.toCodecJson(
    Schema.Union([
      Schema.TaggedStruct("Done", { output }),
      Schema.TaggedStruct("Failed", { error: Schema.Union([error, Unreachable, Conflict, StorageError]) }),
      Schema.TaggedStruct("Unsupported", {}),
      Schema.TaggedStruct("Crashed", {}),
    ]),
  )

export const makeForwarder = Effect.gen(function* () {
  const cluster = yield* Cluster
  const address = cluster.address!
  const handlers = new Map<string, (input: unknown) => Effect.Effect<unknown, Schema.SchemaError>>()
  const unsupported = Effect.succeed({ _tag: "Unsupported" })
  const others = cluster.servers.pipe(
    Effect.map((servers) => servers.filter((server) => server.address !== address)),
    Effect.orElseSucceed(() => []),
  )

  const serve = <I, A, E>(
    operation: Operation<I, A, E>,
    handler: (input: I) => Effect.Effect<NoInfer<A>, NoInfer<E> | ForwardingError>,
  ) => {
    const { name } = operation
    const Input = Schema.toCodecJson(operation.input)
    const Answer = answerOf(operation)

    handlers.set(
      name,
      Effect.fnUntraced(function* (body) {
        const result = yield* Effect.result(handler(yield* Schema.decodeUnknownEffect(Input)(body)))
        const answer = Result.isSuccess(result)
          ? { _tag: "Done", output: result.success }
          : { _tag: "Failed", error: result.failure }
        return yield* Effect.orDie(Schema.encodeUnknownEffect(Answer)(answer))
      }),
    )

    return Effect.fnUntraced(function* (target: ClusterRecipient, input: I): Effect.fn.Return<A, E | ForwardingError> {
      if ("server" in target && target.server === address) return yield* handler(input)
      const remote = describeTarget(target)
      const { actor, operation: open } = yield* currentRequester
      const audit = { actor, request: open?.request ?? null }
      const request = { operation: name, audit, input: yield* Effect.orDie(Schema.encodeEffect(Input)(input)) }
      const answer = yield* Schema.decodeUnknownEffect(Answer)(yield* cluster.request(target, TOPIC, request)).pipe(
        Effect.mapError(
          (cause) =>
            new Unreachable({ target: remote, sent: true, reason: "this release cannot read its answer", cause }),
        ),
      )
      switch (answer._tag) {
        case "Done":
          return answer.output
        case "Failed":
          return yield* Effect.fail(answer.error)
        case "Unsupported":
          return yield* new Conflict({
            reason: `${remote} runs a release that does not support ${name}; upgrade it, or move the network to another server`,
          })
        case "Crashed":
          return yield* Effect.die(new Error(`${name} failed unexpectedly on ${remote}; see its log`))
      }
    })
  }

  return {
    address,
    /** Registers this server's handler of an operation, and returns the function that calls it on any server, once. */
    serve,
    /** The other members. */
    others,
    /** The addresses of the other members that are reachable, and so worth waiting for. */
    reachable: Effect.map(others, (servers) => servers.flatMap((server) => (server.reachable ? server.address : []))),
    /**
     * Starts to answer the requests of other servers. Call it after the last `serve`, or an operation would look
     * unsupported.
     */
    listen: cluster.handle(TOPIC, (body) =>
      Schema.decodeUnknownEffect(Request)(body).pipe(
        Effect.flatMap((request) =>
          onBehalfOf(request, handlers.get(request.operation)?.(request.input) ?? unsupported),
        ),
        Effect.catchTag("SchemaError", () => unsupported),
        Effect.catchDefect((defect) =>
          Effect.as(Effect.logError("a request of another server failed", Cause.die(defect)), { _tag: "Crashed" }),
        ),
      ),
    ),
  }
})

/** Typed requests between the servers of a cluster. */
export class Forwarder extends Context.Service<Forwarder, Effect.Success<typeof makeForwarder>>()(
  "blockwatcher/Forwarder",
) {}
