/* Reads blocks that the network has skipped: in ranges, at a slow pace, and only as far as the nodes serve them. */
import { Clock, Effect, Option, Stream } from "effect"
import { StoredFork } from "../../../../../core/plugin/fork-proof.ts"
import type { RecheckedPiece, RecheckRequest, SourceError } from "../../../../../core/plugin/index.ts"
import { startOf } from "../../../../../core/plugin/index.ts"
import { type Meter, sparingly } from "../../../../shared/json-rpc/index.ts"
import { type Config, NEAR_BLOCKS, nearBlocks } from "../../config.ts"
import { deepBatch, nearBatch } from "../../reading/batches.ts"
import { chainChanged } from "../../reading/block-reads.ts"
import { headerBefore } from "../../reading/block-times.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { Range } from "../../reading/range-reads.ts"
import { Factories } from "../../routing/factories.ts"
import { Routing } from "../../routing/routing.ts"
import { isTransient, RpcFailure, unavailable } from "../../rpc/errors.ts"
import type { Selector } from "../../selectors/selector.ts"
import type { Header } from "../../wire/header.ts"
import { fingerprint } from "../../wire/log-identity.ts"
import { withAudit, withRetries } from "./recheck.ts"

/**
 * How many calls a second the recheck sends. The rate that a provider's plan allows is unknown until the node refuses,
 * and a refusal also pauses the network's own requests.
 */
const CALLS_PER_SECOND = 10

/** Blocks that are read together if each needs a call. */
const BLOCKS = 8

/** Spreads calls over time, and counts them. */
class Pace implements Meter {
  #calls = 0
  #nextAt = 0

  readonly ready = Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.sleep(Math.max(0, this.#nextAt - now)))

  sent(calls: number, now: number): void {
    this.#calls += calls
    this.#nextAt = Math.max(now, this.#nextAt) + (1000 * calls) / CALLS_PER_SECOND
  }

  /** Returns how many calls were sent since the last `take`. */
  take(): number {
    const calls = this.#calls
    this.#calls = 0
    return calls
  }
}

/** Runs a read with retries, and returns a node's refusal as a value. Fails if no node answers. */
const orRefusal = <A>(read: Reading<A>): Effect.Effect<A | RpcFailure, SourceError> =>
  Effect.catchTag(withRetries(read), "RpcFailure", (failure) =>
    isTransient(failure) ? unavailable(failure) : Effect.succeed(failure),
  )

/** The last block of the run of unserved ones that begins with `from`. Such runs are either short, or long and old. */
const lastUnserved = Effect.fnUntraced(function* ({ from, to }: Range, read: (block: number) => Reading<unknown>) {
  let unserved = from
  let served = to + 1
  for (let step = 1; served - unserved > 1; step *= 8) {
    const block = Math.min(unserved + step, Math.floor((unserved + served) / 2))
    if ((yield* orRefusal(read(block))) instanceof RpcFailure) unserved = block
    else served = block
  }
  return unserved
})

export const spareRecheck = (
  chain: Chain,
  config: Config,
  request: RecheckRequest<Selector>,
): Stream.Stream<RecheckedPiece, SourceError> => {
  let { records } = request
  // Built for each attempt: a contract that a failed attempt discovered must be new to the next one too.
  const routingNow = () => Routing.of(request.interests, new Factories(records))
  const routing = routingNow()
  const { pending } = routing
  if (routing.logs.filters.length === 0 && routing.need === "nothing")
    return Stream.make({ to: request.to, batch: null, problem: null, pending })
  const isAudited = config.audit === "receipts"
  const pace = new Pace()
  const fork = new StoredFork(request.anchors)
  /**
   * The first block that is read with its header. The last blocks of a gap are, because a node may not have their logs
   * yet.
   */
  const nearFrom = request.to - NEAR_BLOCKS + 1

  /** Fails unless the next block that the network has recorded descends from this one. */
  const verify = ({ number, hash }: Header) =>
    fork
      .prove([{ primary: number, hash }], (primary, next) => headerBefore(chain, primary, next))
      .pipe(
        Effect.catchTag("OtherFork", ({ primary }) =>
          chainChanged(`block ${primary} is not the one that the network read`),
        ),
      )

  const readBlocks = Effect.fnUntraced(function* ({ from, to }: Range, problems: Map<number, string>) {
    const routing = chain.unserved.partOf(routingNow())
    if (isAudited || from >= nearFrom) {
      const headers = yield* chain.headers(from, to)
      return {
        ...(yield* nearBatch(isAudited ? withAudit(chain, problems) : chain, headers, routing, startOf(from))),
        end: headers.at(-1)!,
      }
    }
    const contents = yield* chain.range({ from, to }, routing, null)
    return {
      ...(yield* deepBatch(chain, { routing, contents, span: null }, from, startOf(from), from, [])),
      end: contents.end,
    }
  })

  const read = Effect.fnUntraced(function* ({ from, to }: Range) {
    const problems = new Map<number, string>()
    const { batch, end } = yield* readBlocks({ from, to }, problems)
    const { events, resume, interests, records: discovered = [], skipped = [] } = batch
    if (events.length + discovered.length > 0 || to > request.to - nearBlocks(config)) yield* verify(end)
    records = [...records, ...discovered]
    const late = { events, resume, interests, fingerprint, records: discovered }
    return { to, batch: late, problem: problems.values().next().value ?? null, pending, skipped }
  })

  /**
   * Reads the piece that begins at `from`. A refused piece is shortened, so that one unserved block does not hide the
   * others.
   */
  const readPiece = Effect.fnUntraced(function* (from: number): Effect.fn.Return<RecheckedPiece, SourceError> {
    const { range } = yield* chain.nodes.preferred
    const needsEachBlock = isAudited || routing.need !== "nothing" || from >= nearFrom
    const most = Math.min(needsEachBlock ? BLOCKS : range.blocks, from < nearFrom ? nearFrom - from : Infinity)
    for (let blocks = Math.min(most, request.to - from + 1); ; blocks = Math.ceil(blocks / 8)) {
      const piece = yield* orRefusal(read({ from, to: from + blocks - 1 }))
      if (!(piece instanceof RpcFailure)) return piece
      if (blocks > 1) continue
      const to = yield* lastUnserved({ from, to: request.to }, (block) =>
        readBlocks({ from: block, to: block }, new Map()),
      )
      return { to, batch: null, problem: `not read: ${piece.reason}` }
    }
  })

  return Stream.paginate(request.from, (from) =>
    Effect.map(sparingly(readPiece(from), pace), (piece) => {
      const next = piece.to < request.to ? Option.some(piece.to + 1) : Option.none()
      return [[{ ...piece, calls: pace.take() }], next] as const
    }),
  )
}
