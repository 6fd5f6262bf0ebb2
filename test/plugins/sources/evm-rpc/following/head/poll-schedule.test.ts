import { assert, describe, it } from "@effect/vitest"
import { PollSchedule } from "../../../../../../plugins/sources/evm-rpc/following/head/poll-schedule.ts"
import { Random } from "../../../../../../server/devnet/simulated/random.ts"

/** Polls a chain whose blocks arrive at these times. Returns the number of polls, and how late each block was seen. */
const play = (arrivals: ReadonlyArray<number>, pollMs = 1000) => {
  const schedule = new PollSchedule(pollMs)
  const delays: Array<number> = []
  let polls = 0
  for (let now = 0; delays.length < arrivals.length; now += schedule.waitMs(now, false)) {
    polls++
    while (arrivals[delays.length]! <= now) delays.push(now - arrivals[delays.length]!)
    schedule.polled(delays.length, now)
  }
  return { polls, delays, median: delays.toSorted((a, b) => a - b)[delays.length >> 1]! }
}

const every = (ms: number, count: number, from = 0) => Array.from({ length: count }, (_, i) => from + (i + 1) * ms)

describe("polls", () => {
  it("follow the pace of a chain with 12 s slots, some of them late or missed", () => {
    const random = new Random(1, "slots")
    const day = every(12_000, 7200).flatMap((slot) => (random.chance(0.01) ? [] : [slot + random.between(0, 3000)]))
    const { polls, median } = play(day)
    // Each block costs one more request, for its logs.
    assert.isBelow(polls + day.length, 23_500)
    assert.isBelow(median, 1200)
  })

  it("read a fast chain less than twice a second", () => {
    const { polls, median } = play(every(200, 5000))
    assert.isBelow(polls / 1000, 1.7)
    assert.isBelow(median, 400)
  })

  it("catch up with a chain that becomes faster after one wait", () => {
    const { delays } = play([...every(12_000, 50), ...every(1000, 100, 600_000)])
    assert.isAtMost(Math.max(...delays.slice(65)), 1000)
  })

  it("keep their interval on a chain that mines on demand", () => {
    const { delays } = play([5000, 45_000, 47_000, 60_000, 200_000, 203_000, 230_000].map((at) => at + 300))
    assert.isAtMost(Math.max(...delays), 1000)
  })

  it.each([
    { blockMs: 12_000, waitMs: 11_500 },
    { blockMs: 7_200_000, waitMs: 1000 },
  ])("first wait $waitMs ms if the newest timestamps are $blockMs ms apart", ({ blockMs, waitMs }) => {
    const schedule = new PollSchedule(1000)
    const times = every(blockMs, 6)
    schedule.learnFrom(times.map((ms) => ({ timestamp: ms / 1000 })))
    assert.strictEqual(schedule.waitMs(times.at(-1)!, false), waitMs)
  })

  it("never undercut an interval that is longer than the default", () => {
    assert.isAtMost(play(every(200, 5000), 10_000).polls, 101)
  })
})
