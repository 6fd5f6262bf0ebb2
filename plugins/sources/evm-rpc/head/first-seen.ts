import { Effect } from "effect"
import type { SourceRefused } from "../../../../core/plugin/index.ts"
import { NEAR_BATCH } from "../config.ts"
import { chainChanged } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import type { Routing } from "../routing/routing.ts"
import type { Header } from "../wire/header.ts"

/** How many of the newest blocks are read early. Full nodes keep the state of about half as many. */
const REACH = 256

/** The shortest time between the polls that are made while the follower is busy. */
const BUSY_POLL_MS = 1000

/** What an early reader could not read is asked for again after this many further reads. */
export const RETRY_AGES = [1, 2, 4, 8, 16, 32]

/** Reads and stores what nodes may have dropped by the time that a block is emitted. */
export interface EarlyReader {
  readonly wants: (routing: Routing) => boolean
  /** Gets linked headers, oldest first. After a failure or a change of the interests, it gets them again. */
  readonly read: (headers: ReadonlyArray<Header>, routing: Routing) => Reading<void>
}

/** The blocks of one step of the follower. */
interface StepBlocks {
  readonly latest: Header
  /** The first block that was not emitted. */
  readonly next: number
  /** The newest confirmed block. */
  readonly target: number
}

/** The emitting read repeats what failed here, and reports it. */
export const orLater = (read: Reading<void>): Effect.Effect<void, SourceRefused> =>
  Effect.catchTag(read, "RpcFailure", ({ reason }) => Effect.logDebug(`new blocks are read later: ${reason}`))

/** Passes blocks to the early readers as soon as they are seen, whatever `confirmations` says. */
export class FirstSeen {
  readonly #chain: Chain
  readonly #pollMs: number
  readonly #readers: ReadonlyArray<EarlyReader>
  readonly #headers = new Map<number, Header>()
  /** What each reader has read for `#interests`. */
  readonly #done = new Map<EarlyReader, WeakSet<Header>>()
  #interests = ""

  constructor(chain: Chain, pollMs: number, readers: ReadonlyArray<EarlyReader>) {
    this.#chain = chain
    this.#pollMs = Math.max(pollMs, BUSY_POLL_MS)
    this.#readers = readers
  }

  /** Reads the blocks that `emit` will not reach, then runs it. Keeps polling while it catches up or waits for a sink. */
  around<A>({ latest, next, target }: StepBlocks, routing: Routing, emit: Reading<A>): Reading<A> {
    if (!this.#readers.some((reader) => reader.wants(routing))) return emit
    const from = target - next < NEAR_BATCH ? Math.max(next, target + 1) : next
    const keepPolling = this.#chain.tagged([]).pipe(
      Effect.flatMap((head) => this.#read(from, head.latest, routing)),
      orLater,
      Effect.delay(this.#pollMs),
      Effect.forever,
    )
    return orLater(this.#read(from, latest, routing)).pipe(
      Effect.andThen(Effect.raceFirst(emit, keepPolling)),
      Effect.tapErrorTag("RpcFailure", () => orLater(this.#read(next, latest, routing))),
    )
  }

  readonly #read = Effect.fnUntraced(function* (this: FirstSeen, from: number, latest: Header, routing: Routing) {
    if (from > latest.number) return
    const interests = `${routing.version} ${routing.pending.size}`
    if (interests !== this.#interests) this.#done.clear()
    this.#interests = interests
    const headers = yield* this.#ancestry(Math.max(from, latest.number - REACH + 1), latest)
    yield* Effect.forEach(
      this.#readers.filter((reader) => reader.wants(routing)),
      (reader) => this.#pass(reader, headers, routing),
      { concurrency: "unbounded", discard: true },
    )
  })

  readonly #pass = Effect.fnUntraced(function* (
    this: FirstSeen,
    reader: EarlyReader,
    headers: ReadonlyArray<Header>,
    routing: Routing,
  ) {
    const done = this.#done.get(reader) ?? new WeakSet()
    this.#done.set(reader, done)
    const first = headers.findIndex((header) => !done.has(header))
    if (first === -1) return
    for (let i = first; i < headers.length; i += NEAR_BATCH) {
      const some = headers.slice(i, i + NEAR_BATCH)
      yield* reader.read(some, routing)
      for (const header of some) done.add(header)
    }
  }, orLater)

  /** The blocks from `from` to `latest`. Fetches only those that are new or were replaced. */
  readonly #ancestry = Effect.fnUntraced(function* (this: FirstSeen, from: number, latest: Header) {
    const known = this.#headers
    const keep = (header: Header) => {
      if (known.get(header.number)?.hash !== header.hash) known.set(header.number, header)
    }
    for (const number of known.keys()) if (Math.abs(latest.number - number) > REACH) known.delete(number)
    keep(latest)
    const found: Array<Header> = []
    for (let number = latest.number; number >= from; number--) {
      const hash = found.at(-1)?.parentHash ?? latest.hash
      if (known.get(number)?.hash !== hash) {
        const lowest = Math.max(from, number - NEAR_BATCH + 1)
        let first = known.has(number) ? lowest : number
        while (first > lowest && !known.has(first - 1)) first--
        for (const header of yield* this.#chain.headers(first, number)) keep(header)
        if (known.get(number)!.hash !== hash) return yield* chainChanged(`block ${number} was replaced`)
      }
      found.push(known.get(number)!)
    }
    return found.toReversed()
  })
}
