import { Deferred, Effect, Option } from "effect"
import type { SourceRefused } from "../../../../core/plugin/index.ts"
import { type BackgroundReads, DEFER_AFTER_MS } from "../reading/background-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { servedHeader } from "../reading/details/retries.ts"
import type { BlockId } from "../reading/state/block-proof.ts"
import { readState } from "../reading/state/reader.ts"
import type { StateRoute } from "../routing/state-route.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Row } from "../selectors/each.ts"
import { isDirect, stateRequest } from "../selectors/reads/request.ts"
import { allReadsOf } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import type { DueSample } from "./due-sample.ts"
import { Fork } from "./fork.ts"
import type { SampleReader } from "./sample-reader.ts"

/** The id under which shared reads run among the background reads, in place of a monitor's id. */
const SHARED_ID = ""

/**
 * The smallest group that shares a request. In a smaller group each monitor reads alone, which costs no more than
 * another shared attempt.
 */
const LEAST_SHARED = 3

/** The most blocks that may wait for their shared read. */
const MAX_BLOCKS = 256

/** A call that runs no contract. */
const TRIVIAL = stateRequest("view", ZERO_ADDRESS, "0x")

/** A sample whose block the nodes still had after its read. */
export interface SharedSample {
  readonly header: Header
  readonly due: DueSample
}

interface Waiter {
  readonly route: StateRoute
  readonly members: ReadonlyArray<Row>
  readonly result: Deferred.Deferred<SharedSample | null, RpcFailure | SourceRefused>
}

/**
 * Reads the samples that a batch has left to the background, together for all monitors of a block. Otherwise one slow
 * answer would turn into a request for each monitor, and these would slow each other down. A request is halved only if
 * it is slow while its node is quick, until the monitor that makes it slow reads alone.
 */
export class SharedSamples {
  readonly #chain: Chain
  readonly #reader: SampleReader
  readonly #background: BackgroundReads
  /** The waiting monitors, by block hash and then by id. Monitors can join until the block's header has come. */
  readonly #open = new Map<string, Map<string, Waiter>>()

  constructor(chain: Chain, reader: SampleReader, background: BackgroundReads) {
    this.#chain = chain
    this.#reader = reader
    this.#background = background
  }

  /** Reads a monitor's sample together with the others of its block. Returns null if the monitor has to read alone. */
  read(route: StateRoute, block: BlockId, members: ReadonlyArray<Row>): Reading<SharedSample | null> {
    return Effect.suspend(() => {
      const known = this.#open.get(block.hash)
      const isFull = known === undefined ? this.#open.size >= MAX_BLOCKS : known.has(route.id)
      if (isFull || this.#background.has(route.id) || !allReadsOf(route.watched).every(isDirect))
        return Effect.succeed(null)
      const waiter: Waiter = { route, members, result: Deferred.makeUnsafe() }
      const waiters = (known ?? new Map<string, Waiter>()).set(route.id, waiter)
      this.#open.set(block.hash, waiters)
      const start = known === undefined ? this.#background.fork(this.#readBlock(block, waiters)) : Effect.void
      return Effect.andThen(start, Deferred.await(waiter.result))
    })
  }

  #readBlock(block: BlockId, waiters: ReadonlyMap<string, Waiter>): Effect.Effect<void> {
    const read = servedHeader(this.#chain.nodes, block).pipe(
      Effect.ensuring(Effect.sync(() => this.#open.delete(block.hash))),
      Effect.flatMap((header) => this.#readGroup(header, [...waiters.values()])),
    )
    return this.#background
      .read(SHARED_ID, read)
      .pipe(
        Effect.catch((failure) =>
          Effect.forEach(waiters.values(), ({ result }) => Deferred.fail(result, failure), { discard: true }),
        ),
      )
  }

  readonly #readGroup: (header: Header, group: ReadonlyArray<Waiter>) => Reading<void> = Effect.fnUntraced(
    { self: this },
    function* (header: Header, group: ReadonlyArray<Waiter>) {
      if (group.length < LEAST_SHARED) {
        for (const { result } of group) yield* Deferred.succeed(result, null)
        return
      }
      const wanted = group.map(({ route, members }) => ({ route, block: header, members }))
      const read = this.#reader.read(new Fork(this.#chain, [header]), wanted)
      const samples = yield* Effect.raceFirst(read, this.#untilNodeIsQuick(header))
      if (samples === null) {
        const halves = [group.slice(0, group.length >> 1), group.slice(group.length >> 1)]
        return yield* Effect.forEach(halves, (half) => this.#readGroup(header, half), { concurrency: 2, discard: true })
      }
      yield* servedHeader(this.#chain.nodes, header)
      for (const [i, { result }] of group.entries()) yield* Deferred.succeed(result, { header, due: samples[i]! })
    },
  )

  readonly #untilNodeIsQuick = Effect.fnUntraced(function* (this: SharedSamples, header: Header) {
    for (let waitMs = DEFER_AFTER_MS; ; waitMs *= 2) {
      yield* Effect.sleep(waitMs)
      const state = yield* Effect.timeoutOption(readState(this.#chain.nodes, header, [TRIVIAL]), DEFER_AFTER_MS)
      if (Option.isSome(state) && state.value.unread.size === 0) return null
    }
  })
}
