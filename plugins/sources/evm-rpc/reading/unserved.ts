/*
 * Keeps monitors whose data no node serves from holding up the others. Their blocks are reported as skipped, and the runtime
 * rechecks those once a node serves them.
 *
 * Invariants:
 * - Only a refusal for a recent block counts, so a lack of history skips nothing.
 * - It must have lasted, at every node that is not down.
 * - If no monitor could go on, nothing is skipped: the network waits.
 */
import { Clock, Effect, Result } from "effect"
import {
  type Cursor,
  nextOf,
  type Skipped,
  type SourceBatch,
  type SourceEvent,
  type SourceRefused,
} from "../../../../core/plugin/index.ts"
import { waitToCheckAgain } from "../../../shared/json-rpc/index.ts"
import { type LogFilter, shapeOf } from "../routing/log-filter.ts"
import type { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Nodes, RpcNode } from "../rpc/nodes.ts"
import { blockReceipts, transactionReceipt } from "../wire/receipt.ts"
import { fetchLatestHeader, fullBlockByHash, fullBlockByNumber } from "./block-reads.ts"
import { getLogs } from "./logs/get-logs.ts"
import { isRefusal, onlyBlock } from "./logs/whole-blocks.ts"

/** How long every node must have refused before blocks are skipped, because a single refusal may pass. */
const PATIENCE_MS = 10_000

/** A node that has failed so often in a row has been down for a while, and is not waited for. */
const DOWN_FAILURES = 5

const isOut = ({ health, isForked }: RpcNode) => isForked || (health.benched && health.failures >= DOWN_FAILURES)

/** When a node's refusal began and was last confirmed, in ms since 1970. */
interface Refusal {
  readonly since: number
  readonly at: number
}

const hasLasted = (refusal: Refusal | undefined): boolean =>
  refusal !== undefined && refusal.at - refusal.since >= PATIENCE_MS

const refusesLogs = ({ logs }: RpcNode, filter: LogFilter): boolean => {
  const test = logs.filterTests.get(shapeOf(filter))
  return test?.refusal?.hasReceipts === false && hasLasted(test)
}

/** Whether the node refuses full blocks or all receipts. Fails if its answers show nothing. */
const refusesTransactions = Effect.fnUntraced(function* (node: RpcNode) {
  const { number, parentHash } = yield* fetchLatestHeader(node)
  const before = Math.max(0, number - 1)
  const answers = yield* node.client.batch([
    fullBlockByNumber(before),
    fullBlockByHash(parentHash),
    blockReceipts(before),
    // No transaction has this hash, so a node with the method answers null.
    transactionReceipt(parentHash),
  ])
  const [byNumber, byHash, ofBlock, ofOne] = answers.map((one) => Result.isFailure(one) && isRefusal(one.failure))
  return byNumber! || byHash! || (ofBlock! && ofOne!)
})

/** Reports the batch as skipped for the unserved interests. They get none of its events, so that a recheck repeats none. */
export const withoutUnserved = (batch: SourceBatch, routing: Routing, after: Cursor): SourceBatch => {
  const { unserved, pending, interests: all } = routing
  if (unserved.size === 0) return batch
  const events = batch.events.flatMap((event): ReadonlyArray<SourceEvent> => {
    const { cursor, index, time } = event
    const interests = event.interests.filter((id) => !unserved.has(id))
    return interests.length === 0 ? [] : [{ cursor, index, time, interests, fields: () => event.fields() }]
  })
  const from = nextOf(after)
  const to = batch.upTo.primary
  const skipped = [...unserved]
    .filter(([interest]) => !pending.has(interest))
    .map(([interest, reason]): Skipped => {
      const range = { interest, from, to, count: to - from + 1, reason, code: "unserved" } as const
      // The samples of a factory's known children are still read.
      return all.get(interest)!.selector.kind === "state" ? range : { ...range, time: batch.times?.at(-1)?.time ?? 0 }
    })
  return { ...batch, events, skipped: [...(batch.skipped ?? []), ...skipped] }
}

/** Finds out what no node of a network serves. */
export class Unserved {
  readonly #nodes: Nodes
  readonly #ofTransactions = new Map<RpcNode, Refusal>()
  /** The refused filters of the last routing. */
  #filters: ReadonlyArray<LogFilter> = []
  #last: { readonly whole: Routing; readonly key: string; readonly served: Routing } | null = null
  #testedAt = -Infinity

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  #isRefusedByAll(refuses: (node: RpcNode) => boolean): boolean {
    const { list } = this.#nodes
    return list.some(refuses) && list.every((node) => refuses(node) || isOut(node))
  }

  #lackOf(whole: Routing) {
    const refused = whole.logs.filters.filter((one) => this.#isRefusedByAll((node) => refusesLogs(node, one)))
    const lacksTransactions =
      whole.need === "transactions" && this.#isRefusedByAll((node) => hasLasted(this.#ofTransactions.get(node)))
    return { refused, lacksTransactions }
  }

  /** The routing without what no node serves, or all of it if nothing would be left. */
  partOf(whole: Routing): Routing {
    const { refused, lacksTransactions } = this.#lackOf(whole)
    const part = refused.length > 0 || lacksTransactions ? whole.without(refused, lacksTransactions) : whole
    return part.unserved.size < whole.interests.size ? part : whole
  }

  /**
   * Returns the follower's routing without what no node serves, and notes the refused filters so that they are tested
   * again. The result stays the same object while nothing changes.
   */
  served(whole: Routing): Routing {
    const { refused, lacksTransactions } = this.#lackOf(whole)
    const key = [lacksTransactions, ...refused.map(shapeOf)].join(" ")
    this.#filters = refused
    if (this.#last?.whole !== whole || this.#last.key !== key) this.#last = { whole, key, served: this.partOf(whole) }
    return this.#last.served
  }

  /** Runs a step of the follower, and repeats the tests of the nodes that are due. */
  around<A>(step: Effect.Effect<A, RpcFailure | SourceRefused>): Effect.Effect<A, RpcFailure | SourceRefused> {
    return Effect.andThen(
      this.#testAgain,
      Effect.tapErrorTag(step, "RpcFailure", (failure) => (isRefusal(failure) ? this.#testFirst : Effect.void)),
    )
  }

  readonly #testFirst = Effect.gen({ self: this }, function* () {
    const now = yield* Clock.currentTimeMillis
    if (this.#last?.whole.need !== "transactions" || now - this.#testedAt < PATIENCE_MS) return
    this.#testedAt = now
    for (const node of this.#nodes.list) if (!this.#ofTransactions.has(node)) yield* this.#test(node, now)
  })

  readonly #testAgain = Effect.gen({ self: this }, function* () {
    // The node's client sends such a call only if its test is due.
    for (const filter of this.#filters)
      for (const node of this.#nodes.ready({}))
        if (refusesLogs(node, filter))
          yield* Effect.ignore(node.client.call(getLogs(filter, onlyBlock(Math.max(0, node.head)))))
    if (this.#last?.whole.need !== "transactions") return
    const now = yield* Clock.currentTimeMillis
    for (const [node, { since, at }] of this.#ofTransactions)
      if (now - at >= waitToCheckAgain(at - since, PATIENCE_MS)) yield* this.#test(node, now)
  })

  readonly #test = Effect.fnUntraced(function* (this: Unserved, node: RpcNode, now: number) {
    const last = this.#ofTransactions.get(node)
    const refuses = yield* Effect.orElseSucceed(this.#nodes.consult(node, refusesTransactions), () => hasLasted(last))
    if (refuses) this.#ofTransactions.set(node, { since: last?.since ?? now, at: now })
    else this.#ofTransactions.delete(node)
  })
}
