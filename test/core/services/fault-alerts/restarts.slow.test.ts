import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeFaultAlerting, pass } from "./fault-alerting.ts"

const BLIND = "Network net is not seeing events"
const NO_DATABASE = "blockwatcher cannot use its database"

describe("alerts about faults cause no flood and leave no incident open", () => {
  for (const { down, up, rounds, most } of [
    { down: 40, up: 40, rounds: 5, most: 0 },
    { down: 25, up: 6, rounds: 12, most: 1 },
    { down: 80, up: 110, rounds: 8, most: 4 },
  ]) {
    it.effect(`with a node that keeps failing for ${down} s and working for ${up} s`, () =>
      Effect.gen(function* () {
        const { broken, arrivals, start, openIncidents } = yield* makeFaultAlerting()
        yield* start()
        for (let round = 0; round < rounds; round++) {
          broken.add("net")
          yield* pass(down)
          broken.clear()
          yield* pass(up)
        }
        yield* pass(most > 1 ? 900 : 45)
        assert.lengthOf(arrivals, 2 * most)
        assert.isEmpty(openIncidents())
      }),
    )
  }

  for (const end of ["stop", "crash"] as const) {
    it.effect(`with a restart after each ${end}`, () =>
      Effect.gen(function* () {
        const { broken, arrivals, storage, start, after } = yield* makeFaultAlerting()
        let server = yield* start()
        broken.add("net")
        assert.lengthOf(yield* after(75), 1)
        for (const seconds of [8, 130]) {
          server = yield* Effect.andThen(server[end], start())
          assert.isEmpty(yield* after(seconds))
        }
        yield* server[end]
        broken.clear()
        server = yield* start({ routes: [{ id: "all", match: {}, sinks: ["chat"] }] })
        assert.deepStrictEqual(yield* after(120), [`chat resolved: Over: ${BLIND}`])
        assert.include(arrivals[1], { key: arrivals[0]!.key, receipt: "post 1" })
        yield* server.stop
        assert.isEmpty(yield* storage.faultRows())
      }),
    )
  }

  it.effect("with a restart after which the fault takes minutes to show", () =>
    Effect.gen(function* () {
      const { broken, start, after } = yield* makeFaultAlerting()
      broken.add("polls")
      const server = yield* start()
      assert.lengthOf(yield* after(210), 1)
      yield* Effect.andThen(server.stop, start())
      assert.isEmpty(yield* after(210))
      broken.clear()
      assert.match((yield* after(120)).join(), /^chat resolved: Over: [^,]*$/)
    }),
  )

  it.effect("with two standbys, of which either may get the network or the alert", () =>
    Effect.gen(function* () {
      const { broken, start, after, openIncidents } = yield* makeFaultAlerting()
      const owner = yield* start()
      yield* pass(2)
      const [second] = [yield* start(), yield* start()]
      broken.add("net")
      assert.lengthOf(yield* after(75), 1)
      yield* owner.crash
      assert.isEmpty(yield* after(150))
      yield* second.stop
      assert.isEmpty(yield* after(120))
      broken.clear()
      assert.lengthOf(yield* after(100), 1)
      assert.isEmpty(openIncidents())
    }),
  )

  it.effect("once for a fault that every server sees, and once per server while the database is down", () =>
    Effect.gen(function* () {
      const { broken, start, after, openIncidents } = yield* makeFaultAlerting()
      const [first] = [yield* start(), yield* start(), yield* start()]
      yield* first.resources.putRoute({ id: "typo", match: { monitors: ["vaul"] }, sinks: ["chat"] })
      assert.deepStrictEqual(yield* after(80), ["chat firing: Route typo needs attention"])
      broken.add("database")
      assert.deepStrictEqual(yield* after(150), Array(3).fill(`chat firing: ${NO_DATABASE}`))
      broken.clear()
      assert.deepStrictEqual(yield* after(90), Array(3).fill(`chat resolved: Over: ${NO_DATABASE}`))
      assert.lengthOf(openIncidents(), 1)
    }),
  )

  it.effect("when the server is restarted while its database is down", () =>
    Effect.gen(function* () {
      const { broken, start, after, openIncidents } = yield* makeFaultAlerting()
      const server = yield* start()
      yield* pass(10)
      broken.add("database")
      assert.deepStrictEqual(yield* after(80), [`chat firing: ${NO_DATABASE}`])
      yield* server.stop
      broken.clear()
      yield* start()
      assert.deepStrictEqual(yield* after(60), ["chat resolved: blockwatcher runs again"])
      assert.isEmpty(openIncidents())
    }),
  )
})

it.effect("a server that keeps restarting while its node hangs sends no heartbeat", () =>
  Effect.gen(function* () {
    const { broken, heartbeats, start } = yield* makeFaultAlerting()
    broken.add("start")
    for (const seconds of [20, 40]) yield* Effect.flatMap(start(), ({ stop }) => Effect.andThen(pass(seconds), stop))
    assert.strictEqual(heartbeats.sent, 0)
  }),
)
