/* Plays random changes of a stream, with failures and kills, and compares what stands at the receiver with the stream. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NetworkView } from "../../../../core/index.ts"
import type { Corrections } from "../../../../plugins/shared/events/pages.ts"
import { checkpointOf, waitForCheckpoint } from "../../../support/network.ts"
import { networkNow } from "../../../support/runtime.ts"
import { casesOf, type Choices, choices } from "../../../support/seed.ts"
import { waitFor } from "../../../support/wait.ts"
import { MemoryStream, MendedReading, pageAt, setUp } from "./harness.ts"

/** How many of the newest positions a correction can reach. */
const WINDOW = 40
const STEPS = 30

/** A stream that changes at random. Every reading is unique, and one with a fraction does not fit the first Schema. */
class ChangingStream extends MemoryStream {
  /** The position up to which the stream is complete. */
  latest = 0
  /** How many of the next calls fail. */
  failures = 0
  #count = 0
  readonly #random: Choices
  readonly #corrections: Corrections

  constructor(random: Choices, corrections: Corrections) {
    super()
    this.#random = random
    this.#corrections = corrections
  }

  #page(position: number, events = this.#random.between(0, 3)) {
    const readings = Array.from({ length: events }, () => ++this.#count + (this.#random.chance(0.08) ? 0.5 : 0))
    return { ...pageAt(position, ...readings), hash: `h${++this.#count}`, parent: this.pages.at(-1)?.hash ?? null }
  }

  append(): void {
    const { between, chance } = this.#random
    const isAppendOnly = this.#corrections === undefined
    this.latest += this.#corrections === "forks" ? 1 : isAppendOnly && chance(0.1) ? 2 ** 33 : between(1, 6)
    const hasIndex = isAppendOnly && chance(0.5)
    // A server's cap must not be below the rows of one position.
    for (let rows = isAppendOnly ? between(1, 3) : 1; rows > 0; rows--)
      this.pages.push({ ...this.#page(this.latest), ...(hasIndex && { index: this.#count }) })
  }

  /** Replaces the newest pages with a longer fork, or changes, removes or adds one of them. */
  correct(): void {
    const { between, chance } = this.#random
    if (this.#corrections === "forks") {
      const depth = between(0, Math.min(4, this.latest))
      this.pages.length = this.latest -= depth
      for (let i = 0; i <= depth; i++) this.append()
    } else if (this.#corrections !== undefined) {
      const recent = this.pages.filter((page) => page.position > this.latest - WINDOW)
      const position =
        (chance(0.7) && recent[between(0, recent.length - 1)]?.position) ||
        between(Math.max(1, this.latest - WINDOW + 1), this.latest)
      const others = this.pages.filter((page) => page.position !== position)
      // Without `latest`, the newest page is all that tells how far the stream has come.
      const isRemoved = position < this.latest && chance(0.4)
      this.pages = [...others, ...(isRemoved ? [] : [this.#page(position)])].toSorted((a, b) => a.position - b.position)
    }
  }

  /** Answers as a server does that fails now and then, and caps each answer differently. */
  readonly unreliably = async (position: number, limit: number) => {
    if (this.failures > 0 && this.failures--) throw new Error("the server is away")
    this.cap = this.#random.between(this.#corrections === undefined ? 3 : 1, 12)
    return this.after(position, limit)
  }

  get readings(): ReadonlyArray<{ readonly position: number; readonly cm: number }> {
    return this.pages.flatMap(({ position, events }) => events.map((event: any) => ({ position, cm: event.cm })))
  }
}

/** Whether a fault's text, such as "events at positions 3 and 7 to 9 did not decode", names a position. */
const names = (text: string, position: number): boolean =>
  [.../(?:position|block)s? (.*?) did not decode/.exec(text)![1]!.matchAll(/(\d+)(?: to (\d+))?/g)].some(
    ([, from, to = from]) => Number(from) <= position && position <= Number(to),
  )

const KINDS = [undefined, WINDOW, "forks"] as const
const RUNS = casesOf([0, 1], [2, 3, 4, 5, 6, 7, 8, 9]).flatMap((run) => KINDS.map((kind) => [kind, run] as const))

it.live.each(RUNS)("the receiver comes to hold the stream, with corrections: %s, in run %i", ([corrections, run]) =>
  Effect.gen(function* () {
    const random = choices(run * KINDS.length + KINDS.indexOf(corrections))
    const stream = new ChangingStream(random, corrections)
    const make = async () => ({ after: stream.unreliably, ...(run % 2 === 1 && { latest: async () => stream.latest }) })
    const { ledger, start } = yield* setUp()
    const plugin = stream.plugin({ corrections, make })
    stream.append()
    let running = yield* start(plugin)

    for (let step = 0; step < STEPS; step++) {
      if (random.chance(0.35)) stream.correct()
      else if (random.chance(0.1)) stream.failures = 1
      for (let pages = random.between(0, 3); pages > 0; pages--) stream.append()
      // Most changes meet the runtime in the middle of its work.
      const calls = stream.asked.length + random.between(0, 3)
      if (random.chance(0.5)) {
        stream.append()
        const isRead = (network: NetworkView) => stream.asked.length >= calls || checkpointOf(network) >= stream.latest
        yield* waitFor("it reads", networkNow(running.runtime, "test"), isRead)
      }
      if (random.chance(0.12)) {
        yield* running.kill
        running = yield* start(plugin)
      }
    }
    stream.append()

    const [fit, unfit] = [true, false].map((fits) => stream.readings.filter(({ cm }) => Number.isInteger(cm) === fits))
    yield* waitForCheckpoint(running.runtime, "test", stream.latest)
    yield* ledger.holds(fit!.map(({ cm }) => cm))

    const mended = yield* start(stream.plugin({ corrections, make, event: MendedReading }))
    const faults = yield* mended.faults
    assert.lengthOf(faults, unfit!.length === 0 ? 0 : 1)
    for (const { position } of unfit!)
      assert.isTrue(names(faults[0]!.text, position), `${position}: ${faults[0]!.text}`)
    const before = ledger.told.length
    yield* mended.repair
    yield* ledger.holds(stream.readings.map(({ cm }) => cm))
    assert.sameMembers(
      ledger.told.slice(before),
      unfit!.map(({ cm }) => `+${cm}`),
    )
    assert.isEmpty(yield* mended.faults)
  }),
)
