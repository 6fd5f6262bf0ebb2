/* A stream that deletes its oldest pages has not corrected them. */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { waitForCheckpoint } from "../../../support/network.ts"
import { MemoryStream, revised, setUp } from "./harness.ts"

const pagesFrom = (first: number, last: number) => Array.range(first, last).map((cm) => revised(cm, cm))

const SERVERS = [
  { hasLatest: true, throwsIfExpired: true },
  { hasLatest: true, throwsIfExpired: false },
  { hasLatest: false, throwsIfExpired: true },
  { hasLatest: false, throwsIfExpired: false },
]

describe.each(SERVERS)(
  "with corrections: 30, latest: $hasLatest, a throw for expired pages: $throwsIfExpired",
  (server) => {
    /** Starts a network, and lets it read the readings 1 to 100 at the positions 1 to 100. */
    const readHundred = Effect.gen(function* () {
      const stream = new MemoryStream(...pagesFrom(1, 100))
      stream.throwsIfExpired = server.throwsIfExpired
      stream.cap = 12
      const latest = async () => stream.pages.at(-1)!.position
      const make = async () => ({ after: stream.after, ...(server.hasLatest && { latest }) })
      const plugin = stream.plugin({ corrections: 30, make })
      const { ledger, start } = yield* setUp()
      const running = yield* start(plugin)
      yield* waitForCheckpoint(running.runtime, "test", 100)
      const replace = (position: number, ...pages: MemoryStream["pages"]) => {
        stream.pages = stream.pages.flatMap((page) => (page.position === position ? pages : [page]))
      }
      const retracted = () => ledger.told.filter((told) => told.startsWith("-")).map((told) => Number(told.slice(1)))
      return { stream, ledger, running, restart: start(plugin), replace, retracted }
    })

    it.live("a correction retracts nothing before its page", () =>
      Effect.gen(function* () {
        const { stream, ledger, replace, retracted } = yield* readHundred
        stream.expire(50)
        replace(75, revised(75, 750))
        yield* ledger.holds(Array.range(1, 100).with(74, 750))
        assert.sameMembers(retracted(), Array.range(75, 100))
      }),
    )

    it.live("pages that expire during a downtime stay, and a page that is removed then is retracted", () =>
      Effect.gen(function* () {
        const { stream, ledger, running, restart, replace, retracted } = yield* readHundred
        yield* running.close
        replace(95)
        stream.pages.push(...pagesFrom(101, 140))
        stream.expire(90)
        yield* restart
        yield* ledger.holds(Array.range(1, 140).filter((cm) => cm !== 95))
        assert.sameMembers(retracted(), Array.range(95, 100))
      }),
    )

    it.live("an old page that was deleted out of turn stays after a later correction", () =>
      Effect.gen(function* () {
        const { ledger, replace, retracted } = yield* readHundred
        replace(60)
        replace(75, revised(75, 750))
        yield* ledger.holds(Array.range(1, 100).with(74, 750))
        assert.sameMembers(retracted(), Array.range(75, 100))
      }),
    )
  },
)

it.live("the oldest page counts as removed while it is within `corrections` of the newest", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream(...pagesFrom(1, 3))
    const { ledger, start } = yield* setUp()
    yield* start(stream.plugin({ corrections: 3 }))
    yield* ledger.holds([1, 2, 3])
    stream.pages.shift()
    yield* ledger.holds([2, 3])
  }),
)

it.live("a call that fails once is not taken for expired pages", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream(...pagesFrom(1, 10))
    let failures = 0
    const after = async (position: number, limit: number) => {
      if (position < 10 && failures-- > 0) throw new Error("the server is away")
      return stream.after(position, limit)
    }
    const plugin = stream.plugin({ corrections: 5, make: async () => ({ after }) })
    const { ledger, start } = yield* setUp()
    const running = yield* start(plugin)
    yield* waitForCheckpoint(running.runtime, "test", 10)
    yield* running.close

    stream.pages[5] = revised(6, 60)
    stream.pages.push(...pagesFrom(11, 20))
    failures = 1
    yield* start(plugin)
    yield* ledger.holds(Array.range(1, 20).with(5, 60))
  }),
)

it.live("a fork is followed although most of the blocks in the journal have expired", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream()
    const grow = (readings: ReadonlyArray<number>) => {
      for (const cm of readings) {
        const last = stream.pages.at(-1)
        stream.pages.push({ ...revised((last?.position ?? 0) + 1, cm), parent: last?.hash ?? null })
      }
    }
    grow(Array.range(1, 40))
    const { ledger, start } = yield* setUp()
    yield* start(stream.plugin({ corrections: "forks" }))
    yield* ledger.holds(Array.range(1, 40))

    stream.expire(32)
    stream.pages.splice(-2)
    grow([390, 400, 410])
    yield* ledger.holds([...Array.range(1, 38), 390, 400, 410])
  }),
)
