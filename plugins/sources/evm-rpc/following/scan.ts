import { Effect, type Scope, Stream } from "effect"
import type {
  Anchor,
  Cursor,
  InterestSet,
  SourceBatch,
  SourceError,
  SourceRecord,
} from "../../../../core/plugin/index.ts"
import { backoffSchedule, nextOf, SourceUnavailable, startOf } from "../../../../core/plugin/index.ts"
import { readStart, waitAfter } from "../../../shared/json-rpc/index.ts"
import { type Config, NEAR_BATCH, NEAR_BLOCKS, nearBlocks } from "../config.ts"
import { withAudit } from "./audit/recheck.ts"
import { FactoryPast } from "./factory-history/factory-past.ts"
import { deepBatch, nearBatch, type ReadBatch } from "../reading/batches.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { webCaveats } from "../reading/functions/web-caveats.ts"
import { checkLink } from "../reading/range-reads.ts"
import { RangesAhead } from "../reading/ranges-ahead.ts"
import { PeerWait } from "../reading/state/peers.ts"
import { doubtRefusals } from "../reading/traces/refused-methods.ts"
import { Factories } from "../routing/factories.ts"
import { routingOf } from "../routing/routing.ts"
import { type RpcFailure, unavailable } from "../rpc/errors.ts"
import type { Selector } from "../selectors/selector.ts"
import { Sampler } from "../sampling/sampler.ts"
import type { Header } from "../wire/header.ts"

/** How often a scan tries a read. The number is small, because a user waits for the result. */
const ATTEMPTS = 4

/** The blocks `from` to `to`, both included. */
interface Range {
  readonly from: number
  readonly to: number
  readonly interests: InterestSet<Selector>
  /** Where the search for the contracts of factories begins. */
  readonly start?: Cursor
  /** The records of the run, if the range was emitted before. Its late events then need the hashes of their blocks. */
  readonly records?: ReadonlyArray<SourceRecord>
  readonly sampleEnd?: boolean
  /** Whether to read each block by its hash, and complete its logs from its receipts. */
  readonly thorough?: boolean
  /** Shows what the scan waits for. Only with it does the scan wait for other networks. */
  readonly waiting?: (reason: string | null) => Effect.Effect<void>
}

/**
 * Reads an inclusive range in order, with a few retries if the chain reorganises meanwhile. Fails if the range is not
 * mined yet, the nodes stay unavailable, or blocks that were already yielded are replaced.
 */
export const scanChain = (chain: Chain, config: Config, range: Range): Stream.Stream<SourceBatch, SourceError> =>
  Stream.unwrap(Effect.map(Effect.scope, (scope) => scanOnce(chain, config, range, scope)))

const scanOnce = (
  chain: Chain,
  config: Config,
  range: Range,
  scope: Scope.Scope,
): Stream.Stream<SourceBatch, SourceError> => {
  doubtRefusals(chain.nodes)
  const factories = new Factories(range.records)
  const routing = routingOf(Effect.succeed(range.interests), factories)
  const ahead = new RangesAhead(chain, scope)
  const sampler = new Sampler(chain, { tested: range.sampleEnd === true ? range.to : null })
  let at = range.from
  /** The last block that was yielded. */
  let last: Anchor | undefined
  /**
   * Each interest's caveats about the chain and about the web. A caveat replaces the last one of its interest, so that
   * about the web must repeat the others.
   */
  const ofChain = new Map<string, string>()
  const ofWeb = new Map<string, string>()

  /**
   * Adds the samples and caveats to a batch. As in a run, a monitor takes effect with its first sample, wherever the
   * batches are cut.
   */
  const withSamples = Effect.fnUntraced(function* (read: ReadBatch, after: Cursor, headers: ReadonlyArray<Header>) {
    const batch = yield* sampler.addTo(read, after, headers, undefined)
    const caveats = new Map(batch.caveats)
    for (const [id, text] of caveats) ofChain.set(id, text)
    const blocks = { from: nextOf(after), to: batch.upTo.primary }
    for (const [id, text] of yield* webCaveats(chain, read.routing, blocks)) ofWeb.set(id, text)
    for (const [id, text] of ofWeb) caveats.set(id, [ofChain.get(id) ?? [], text].flat().join("; "))
    return { ...batch, pending: sampler.withPending(read.routing.pending), ...(caveats.size > 0 && { caveats }) }
  })

  /** Blocks that a reorg may replace are yielded together, once all are known to be on one fork. */
  const near = Effect.fnUntraced(function* (head: number) {
    const next = Math.min(range.to, at + NEAR_BATCH - 1)
    const end = next <= head - NEAR_BLOCKS ? next : range.to
    const batches: Array<Reading<SourceBatch>> = []
    let before = last
    for (let from = at; from <= end; from += NEAR_BATCH) {
      const headers = yield* chain.headers(from, Math.min(end, from + NEAR_BATCH - 1))
      yield* checkLink(before, headers[0]!.parentHash)
      const unaudited = new Map<number, string>()
      const audited = range.thorough ? withAudit(chain, unaudited) : chain
      const read = yield* nearBatch(audited, headers, yield* routing, startOf(from))
      const [reason] = unaudited.values()
      if (reason !== undefined) return yield* new SourceUnavailable({ reason })
      batches.push(withSamples(read, startOf(from), headers))
      before = read.batch.resume.at(-1)
    }
    return batches
  })

  const deep = (from: number, to: number) =>
    Stream.unfold(from, (next) => {
      if (next > to) return Effect.undefined
      return ahead.next({ from: next, to: sampler.limit(next, to) }, routing).pipe(
        Effect.tap((read) => checkLink(last, read.contents.begin.parentHash)),
        Effect.flatMap((read) =>
          Effect.flatMap(deepBatch(chain, read, next, startOf(next), range.records ? from : Infinity, []), (deep) =>
            withSamples(deep, startOf(next), [read.contents.end]),
          ),
        ),
        Effect.map((batch) => [batch, batch.upTo.primary + 1] as const),
      )
    })

  /** Finds the children that factories created before the range. */
  const readPast = Effect.fnUntraced(function* (deepEnd: number) {
    yield* routing
    const before = startOf(range.from)
    const begin = readStart(config.start)
    const first = range.start ?? (begin._tag === "Block" ? startOf(begin.number) : before)
    const past = new FactoryPast(chain, factories, first)
    past.followScanned(before)
    for (const factory of factories.unknown) {
      // The run is searching for it, and its blocks are read again afterwards.
      if (range.records !== undefined && factory.list !== null) continue
      while (!factories.of(factory).followed)
        yield* past.readOf(factory, before, { deepEnd, hashOf: () => undefined }).pipe(
          Effect.retry({
            times: ATTEMPTS - 1,
            while: ({ _tag }) => _tag === "RpcFailure",
            schedule: backoffSchedule(200, Infinity),
          }),
          Effect.catchTag("RpcFailure", unavailable),
        )
    }
  })

  /** Reads the next part of the range, depending on the current head. */
  const rest = Effect.gen(function* () {
    const { latest } = yield* chain.tagged([])
    if (latest.number < range.to)
      return yield* new SourceUnavailable({
        reason: `block ${range.to} is not on the chain yet; the newest one is ${latest.number}`,
      })
    const deepEnd = Math.min(range.to, latest.number - nearBlocks(config))
    yield* readPast(deepEnd)
    sampler.track(yield* routing)
    factories.forgetAfter(startOf(at))
    if (at <= deepEnd && !range.thorough) return deep(at, deepEnd)
    return Stream.flattenEffect(Stream.fromIterableEffect(near(latest.number)))
  })

  const awaitPeer = Effect.fnUntraced(function* (wait: PeerWait, show: NonNullable<Range["waiting"]>) {
    let shown = ""
    yield* chain.peers.waitOut(wait, ({ reason }) => (reason === shown ? Effect.void : show((shown = reason))))
    yield* show(null)
  })

  /** Streams batches, and resumes after the last one when a read fails. */
  const pull = (failures: number): Stream.Stream<SourceBatch, SourceError> =>
    Stream.suspend(() => {
      if (at > range.to) return Stream.empty
      const begin = at
      return Stream.unwrap(rest).pipe(
        Stream.tap((batch) =>
          Effect.sync(() => {
            at = batch.upTo.primary + 1
            last = batch.resume.at(-1)
          }),
        ),
        Stream.catchTag("RpcFailure", (failure: RpcFailure) => {
          if (failure instanceof PeerWait && range.waiting !== undefined)
            return Stream.unwrap(Effect.as(awaitPeer(failure, range.waiting), pull(0)))
          const count = at > begin ? 1 : failures + 1
          if (count >= ATTEMPTS) return Stream.fromEffect(unavailable(failure))
          return Stream.unwrap(Effect.as(Effect.sleep(waitAfter(count, failure.retryAfterMs)), pull(count)))
        }),
        Stream.concat(Stream.suspend(() => (at > begin ? pull(0) : Stream.empty))),
      )
    })
  return pull(0)
}
