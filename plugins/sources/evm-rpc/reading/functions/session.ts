import { Effect, Latch, Result, type Semaphore } from "effect"
import { formatCount, type SourceRefused } from "../../../../../core/plugin/index.ts"
import { waitAfter } from "../../../../shared/json-rpc/index.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Call } from "../../rpc/client.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { functionFailure, type StateRequest, temporarily, type Unread } from "../../selectors/reads/request.ts"
import type { Log } from "../../wire/logs.ts"
import { blockByNumber, headerOrNull, lacks } from "../block-reads.ts"
import { servedHeader } from "../details/retries.ts"
import { logsOfRange } from "../logs/log-reads.ts"
import { logsOfHeaders, wantedBy } from "../logs/near-head.ts"
import type { Range } from "../range-reads.ts"
import type { BlockId } from "../state/block-proof.ts"
import { readState } from "../state/reader.ts"

/** The most calls of `client` in one run. Each contract in a `multicall` counts. */
const MAX_CALLS = 10_000

/**
 * How often each request is tried. Without retries, a run of hundreds would never end at a node that fails now and
 * then.
 */
const ATTEMPTS = 3

type Answering<A> = Effect.Effect<A, Unread | SourceRefused>

interface Question<Asked, Answer> {
  readonly asked: Asked
  readonly resolve: (answer: Answer) => void
}

/** A call whose result counts only if it passes a check. */
interface CheckedCall extends Call {
  readonly accepts: (result: unknown) => boolean
}

/**
 * What one run of a function asks the nodes. Questions of the same turn share requests. A failure of the nodes ends `serve`,
 * and with it the run, so the function cannot turn it into a value.
 */
export class Session {
  readonly block: BlockId
  /** Whether the function waits for the nodes. */
  isWaiting = false
  readonly #name: string
  readonly #nodes: Nodes
  readonly #asked = Latch.makeUnsafe(false)
  readonly #states: Array<Question<StateRequest, string | null>> = []
  readonly #calls: Array<Question<CheckedCall, unknown>> = []
  readonly #logs: Array<Question<Range & LogFilter, ReadonlyArray<Log>>> = []
  #count = 0
  #hasEnded = false

  constructor(name: string, nodes: Nodes, block: BlockId) {
    this.#name = name
    this.#nodes = nodes
    this.block = block
  }

  /** Counts a call of the client. Beyond the limit it never settles, which also stops a loop that catches errors. */
  count(): Promise<void> {
    if (++this.#count <= MAX_CALLS) return Promise.resolve()
    this.#asked.openUnsafe()
    return new Promise(() => {})
  }

  state(request: StateRequest): Promise<string | null> {
    return this.#ask(this.#states, request)
  }

  /**
   * Sends a call to the nodes, and returns the first result that `accepts` takes. By default, null is no answer: a node
   * that has pruned something gives it too.
   */
  call(call: Call, accepts = (result: unknown): boolean => result != null): Promise<unknown> {
    return this.#ask(this.#calls, { ...call, accepts })
  }

  logs(query: Range & LogFilter): Promise<ReadonlyArray<Log>> {
    return this.#ask(this.#logs, query)
  }

  /** Answers questions until one fails. Each round takes a permit. */
  serve(permits: Semaphore.Semaphore): Answering<never> {
    const round = Effect.all([
      this.#answer(this.#states, (requests) => this.#readStates(requests)),
      this.#answer(this.#calls, (calls) => this.#onFork((node) => sendCalls(node, calls))),
      this.#answer(this.#logs, (queries) => Effect.forEach(queries, (one) => this.#readLogs(one))),
    ])
    return Effect.gen({ self: this }, function* () {
      yield* this.#asked.await
      yield* Effect.callback<void>((resume) => void setImmediate(resume, Effect.void))
      this.#asked.closeUnsafe()
      if (this.#count > MAX_CALLS)
        return yield* Effect.fail(functionFailure(this.#name, `it made more than ${formatCount(MAX_CALLS)} calls`))
      this.isWaiting = true
      yield* permits.withPermit(round)
      this.isWaiting = false
    }).pipe(Effect.forever)
  }

  /** Refuses further questions. Open ones stay unsettled, because nothing may be left to handle their rejection. */
  end(): void {
    this.#hasEnded = true
  }

  #ask<Asked, Answer>(open: Array<Question<Asked, Answer>>, asked: Asked): Promise<Answer> {
    if (this.#hasEnded)
      return Promise.reject(new Error("the run of this client has ended; use the one that run is given"))
    return new Promise((resolve) => {
      open.push({ asked, resolve })
      this.#asked.openUnsafe()
    })
  }

  readonly #answer = Effect.fnUntraced(function* <Asked, Answer>(
    open: Array<Question<Asked, Answer>>,
    read: (asked: ReadonlyArray<Asked>) => Answering<ReadonlyArray<Answer>>,
  ) {
    const questions = open.splice(0)
    for (let attempts = 1; questions.length > 0; attempts++) {
      const result = yield* Effect.result(read(questions.map(({ asked }) => asked)))
      if (Result.isSuccess(result)) return questions.forEach(({ resolve }, i) => resolve(result.success[i]!))
      const { failure } = result
      if ("_tag" in failure || !failure.isTemporary || attempts === ATTEMPTS) return yield* Effect.fail(failure)
      yield* Effect.sleep(waitAfter(attempts))
    }
  })

  #readStates(requests: ReadonlyArray<StateRequest>): Answering<ReadonlyArray<string | null>> {
    return Effect.flatMap(readState(this.#nodes, this.block, requests), ({ answers, unread }) => {
      const [why] = unread.values()
      return why === undefined ? Effect.succeed(requests.map(({ key }) => answers.get(key)!)) : Effect.fail(why)
    })
  }

  readonly #readLogs = Effect.fnUntraced(function* (
    this: Session,
    { from, to, ...filter }: Range & LogFilter,
  ): Effect.fn.Return<ReadonlyArray<Log>, Unread | SourceRefused> {
    const filters = [filter]
    const last = Math.min(to, this.block.number - 1)
    const earlier =
      from > last ? [] : (yield* this.#onFork((node) => logsOfRange(node, from, last, filters, null))).logs
    if (last === to) return earlier
    // A node may have the header of a new block before its logs.
    const { logs } = yield* orUnread(
      Effect.flatMap(servedHeader(this.#nodes, this.block), (header) =>
        logsOfHeaders(this.#nodes, [header], wantedBy(filter), null),
      ),
    )
    return [...earlier, ...logs]
  })

  /** Reads from a node that has the block both before and afterwards. */
  #onFork<A>(read: (node: RpcNode) => Effect.Effect<A, RpcFailure>): Answering<A> {
    const { number, hash } = this.block
    const hasBlock = Effect.fnUntraced(function* (node: RpcNode) {
      const header = yield* headerOrNull(node, blockByNumber(number), () => false)
      if (header?.hash !== hash) return yield* lacks(node, number)
    })
    const ask = (node: RpcNode) =>
      hasBlock(node).pipe(Effect.andThen(Effect.mapError(read(node), withoutBlame)), Effect.tap(hasBlock(node)))
    return orUnread(this.#nodes.use(ask, { from: number }))
  }
}

export const orUnread = <A>(read: Effect.Effect<A, RpcFailure | SourceRefused>): Answering<A> =>
  Effect.catchTag(read, "RpcFailure", ({ reason }) => Effect.fail(temporarily(reason)))

/**
 * Turns a failure other than a quota into `missing`. Refusing a function's call must not bench a node that serves
 * blocks and logs.
 */
const withoutBlame = (failure: RpcFailure): RpcFailure =>
  failure.kind === "quota" ? failure : new RpcFailure({ kind: "missing", reason: failure.reason })

const sendCalls = Effect.fnUntraced(function* ({ client }: RpcNode, calls: ReadonlyArray<CheckedCall>) {
  const results = yield* Effect.fromResult(Result.all(yield* client.batch(calls)))
  const refused = calls.find(({ accepts }, i) => !accepts(results[i]))
  if (refused === undefined) return results
  return yield* client.failure("missing", `${refused.method}: the node does not have what was asked for`)
})
