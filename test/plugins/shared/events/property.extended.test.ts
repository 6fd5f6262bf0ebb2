/* Plays random changes of a stream, with failures and kills, and compares what stands at the receiver with the stream. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NetworkView } from "../../../../core/index.ts"
import { endOf } from "../../../../core/plugin/index.ts"
import { faultsIn } from "../../../support/advice.ts"
import { checkpointOf, waitForCheckpoint } from "../../../support/network.ts"
import { networkNow } from "../../../support/runtime.ts"
import { casesOf, choices } from "../../../support/seed.ts"
import { waitFor } from "../../../support/wait.ts"
import { ChangingStream, WINDOW } from "./changing-stream.ts"
import { MemoryStream, MendedReading, pageAt, setUp } from "./harness.ts"

const STEPS = 30

/** Whether a fault's text, such as "events at positions 3 and 7 to 9 did not decode", names a position. */
const names = (text: string, position: number): boolean =>
  [.../(?:position|block)s? (.*?) did not decode/.exec(text)![1]!.matchAll(/(\d+)(?: to (\d+))?/g)].some(
    ([, from, to = from]) => Number(from) <= position && position <= Number(to),
  )

const KINDS = [undefined, WINDOW, "forks"] as const
const NUMBERS = casesOf([0, 1], [2, 3, 4, 5, 6, 7, 8, 9])
const RUNS = NUMBERS.flatMap((run) => KINDS.map((kind) => [kind, run] as const))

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

    const faults = yield* running.faults
    assert.lengthOf(faults, unfit!.length === 0 ? 0 : 1)
    for (const { position } of unfit!)
      assert.isTrue(names(faults[0]!.text, position), `${position}: ${faults[0]!.text}`)
    const before = ledger.told.length
    const mended = yield* start(stream.plugin({ corrections, make, event: MendedReading }))
    yield* ledger.holds(stream.readings.map(({ cm }) => cm))
    assert.sameMembers(
      ledger.told.slice(before),
      unfit!.map(({ cm }) => `+${cm}`),
    )
    yield* mended.untilRepaired
  }),
)

it.live.each(RUNS)("expired pages keep their matches, with corrections: %s, in run %i", ([corrections, run]) =>
  Effect.gen(function* () {
    const random = choices(1000 + run * KINDS.length + KINDS.indexOf(corrections))
    const stream = new ChangingStream(random, corrections)
    const hasLatest = run % 2 === 1
    stream.unfitShare = 0
    stream.throwsIfExpired = run % 4 === 1 || run % 4 === 2
    const make = async () => ({ after: stream.unreliably, ...(hasLatest && { latest: async () => stream.latest }) })
    const plugin = stream.plugin({ corrections, make })
    const { ledger, start } = yield* setUp()
    stream.append()
    let running = yield* start(plugin)

    const grow = (pages: number) => {
      for (let left = pages; left > 0; left--) stream.append()
    }
    const expireOldPages = () => {
      const kept = WINDOW + random.between(0, 10)
      stream.expire(Math.min(stream.latest - kept, stream.settledUpTo))
    }
    // The network emits a new page only after it has followed all earlier corrections.
    const settle = Effect.gen(function* () {
      stream.append()
      yield* waitForCheckpoint(running.runtime, "test", stream.latest)
      stream.settledUpTo = stream.latest - (corrections === "forks" ? 10 : 0)
    })
    const allReadings = () => [...stream.expiredReadings, ...stream.readings.map(({ cm }) => cm)]

    grow(corrections === "forks" ? WINDOW : 10)
    for (let step = 0; step < STEPS; step++) {
      const isDown = random.chance(0.1)
      if (isDown) yield* running.kill
      if (random.chance(0.35)) stream.correct()
      else if (random.chance(0.05)) stream.failures = 1
      grow(random.between(0, isDown || random.chance(0.1) ? 15 : 3))
      expireOldPages()
      if (isDown) running = yield* start(plugin)
      if (random.chance(0.5)) yield* settle
    }
    yield* settle
    expireOldPages()
    yield* settle
    assert.isNotEmpty(stream.expiredReadings)
    yield* ledger.holds(allReadings())
    if (!hasLatest) return

    // Pages that were never read expire during a downtime.
    const delivered = allReadings()
    yield* running.close
    stream.throwsIfExpired = true
    grow(WINDOW + 5)
    stream.expire(stream.latest - WINDOW)
    running = yield* start(plugin)
    yield* running.fails(/have expired/)
    assert.isNotEmpty(yield* faultsIn(running.runtime))
    assert.sameMembers([...ledger.readings()], delivered)
    if (corrections === "forks") return

    // The author gives those pages up.
    stream.throwsIfExpired = false
    yield* ledger.holds([...delivered, ...stream.readings.map(({ cm }) => cm)])
  }),
)

it.live.each(NUMBERS)("a recreated stream has a fault through all restarts until a rewind, in run %i", (run) =>
  Effect.gen(function* () {
    const random = choices(2000 + run)
    const stream = new MemoryStream()
    let count = 0
    const grow = (pages: number) => {
      for (let left = pages; left > 0; left--) stream.pages.push(pageAt(stream.pages.length + 1, ++count))
    }
    const readings = () => stream.pages.map(({ events }) => (events[0] as { cm: number }).cm)
    const latest = async () => stream.pages.length
    const plugin = stream.plugin({ make: async () => ({ after: stream.after, latest }) })
    const { ledger, start } = yield* setUp()
    grow(random.between(3, 12))
    let running = yield* start(plugin)
    yield* waitForCheckpoint(running.runtime, "test", stream.pages.length)
    if (random.chance(0.5)) running = yield* start(plugin)

    const delivered = readings()
    stream.pages = []
    grow(random.between(0, 2))
    while (true) {
      const hasPassedOldEnd = stream.pages.length >= delivered.length
      yield* running.fails(hasPassedOldEnd ? /has begun again, for position/ : /the stream ends at/)
      assert.isNotEmpty(yield* faultsIn(running.runtime))
      assert.sameMembers([...ledger.readings()], delivered)
      if (stream.pages.length > delivered.length + 6) break

      const restarts = random.chance(0.5)
      // The refusal is stored before it is shown, but a kill can come before the fall of `latest` is stored.
      if (restarts) yield* hasPassedOldEnd ? running.kill : running.close
      grow(random.between(1, 4))
      if (restarts) running = yield* start(plugin)
    }

    yield* running.resources.rewindNetwork("test", endOf(0))
    yield* ledger.holds(readings())
  }),
)
