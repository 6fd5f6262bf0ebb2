import { Effect } from "effect"
import { type EarlyReader, RETRY_AGES } from "./first-seen.ts"
import type { BackgroundReads } from "../../reading/background-reads.ts"
import type { Chain } from "../../reading/chain.ts"
import { BatchDeferrals } from "../../reading/batch-deferrals.ts"
import { Factories } from "../../routing/factories.ts"
import { compileLogs } from "../../routing/log-routing.ts"
import type { Routing } from "../../routing/routing.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { Header } from "../../wire/header.ts"
import type { Fork } from "../../sampling/fork.ts"
import type { Wanted } from "../../sampling/sample-reader.ts"
import { sampledBlocks } from "../../sampling/sampled-blocks.ts"
import type { Sampler } from "../../sampling/sampler.ts"
import { SharedSamples } from "../../sampling/shared-samples.ts"

interface EarlySample extends Wanted {
  /** How many reads ago its block was first seen. */
  readonly age: number
}

/**
 * Reads and stores samples when their blocks are first seen, because a node may have dropped their state by the time
 * they are confirmed.
 */
export class EarlySamples implements EarlyReader {
  readonly #chain: Chain
  readonly #sampler: Sampler
  /** The children that factories announced in the blocks seen here. Those of orphaned blocks are read, but never emitted. */
  readonly #announced = new Factories()
  readonly #background: BackgroundReads
  readonly #shared: SharedSamples
  /** The samples whose early read failed, and which are tried again at the `RETRY_AGES`. */
  readonly #unread = new Set<EarlySample>()

  constructor(chain: Chain, sampler: Sampler, background: BackgroundReads) {
    this.#background = background
    this.#chain = chain
    this.#sampler = sampler
    this.#shared = new SharedSamples(chain, sampler.reader, background)
  }

  wants({ states }: Routing): boolean {
    return states.length > 0
  }

  readonly read = Effect.fnUntraced(function* (
    this: EarlySamples,
    headers: ReadonlyArray<Header>,
    { states }: Routing,
  ) {
    yield* this.#findChildren(headers, states)
    const from = headers[0]!.number
    const fork = this.#sampler.forkOf(from, headers)
    const unread = [...this.#unread]
    const waiting = unread
      .filter(({ age, block, route }) => age < RETRY_AGES.at(-1)! && block.number < from && states.includes(route))
      .map((one) => ({ ...one, age: one.age + 1 }))
    const wanted = waiting.filter(({ age }) => RETRY_AGES.includes(age))
    for (const route of states)
      for (const block of (yield* sampledBlocks(fork, from, route.watched.every)).headers)
        wanted.push({ route, block, members: route.membersAt(block.number, this.#announced), age: 0 })
    const deferred = new BatchDeferrals(
      (id) => this.#background.has(id),
      () => true,
    )
    const present = new Set((yield* this.#sampler.reader.read(fork, wanted, deferred)).map(({ route }) => route))
    for (const one of unread) this.#unread.delete(one)
    for (const one of waiting) if (!RETRY_AGES.includes(one.age)) this.#unread.add(one)
    for (const one of wanted)
      if (!present.has(one.route)) yield* this.#background.fork(this.#readInBackground(fork, one))
  })

  #readInBackground(fork: Fork, one: EarlySample): Effect.Effect<void> {
    const note = (isOpen: boolean) => Effect.sync(() => void (isOpen && this.#unread.add(one)))
    const alone = Effect.matchEffect(this.#sampler.reader.read(fork, [one]), {
      onSuccess: ([due]) => note(due!.isOpen),
      onFailure: () => note(true),
    })
    return Effect.matchEffect(this.#shared.read(one.route, one.block, one.members), {
      onSuccess: (shared) =>
        shared === null ? this.#background.readEarly(one.route.id, alone) : note(shared.due.isOpen),
      onFailure: () => note(true),
    })
  }

  readonly #findChildren = Effect.fnUntraced(function* (
    this: EarlySamples,
    headers: ReadonlyArray<Header>,
    states: ReadonlyArray<StateRoute>,
  ) {
    const factories = states.flatMap(({ followed }) => followed)
    if (factories.length === 0) return
    this.#announced.use(factories)
    // Frees the children of factories that are no longer used.
    this.#announced.takeRecords("all")
    const routing = compileLogs([], factories, this.#announced)
    routing.creations!.discover((yield* this.#chain.logsOf(headers, routing, null)).logs)
  })
}
