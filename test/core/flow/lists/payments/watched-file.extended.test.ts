import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Layer } from "effect"
import { followSeeds } from "../../../../../server/seeds.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { waitFor } from "../../../../support/wait.ts"
import { addresses, ALICE, BOB, CAROL, makeExchange } from "./exchange.ts"

/** An exchange whose lists are in a watched folder. For the folder's follower, time passes only by `pass`. */
const setUp = Effect.gen(function* () {
  const [directory, live] = [yield* temporaryFolder, yield* Clock.Clock]
  const { start, pay } = yield* makeExchange({ confirmations: 0, lists: { names: [ALICE, BOB] } })
  const server = yield* start()
  let now = Date.now()
  const sleep = (duration: Duration.Duration) => {
    const [ms, began] = [Duration.toMillis(duration), now]
    return Effect.repeat(live.sleep(Duration.millis(2)), { until: () => ms <= 500 || now >= began + ms })
  }
  const clock = Object.create(live, { currentTimeMillis: { value: Effect.sync(() => now) }, sleep: { value: sleep } })
  mkdirSync(join(directory, "lists"))
  const write = (list: string, ...accounts: ReadonlyArray<number>) =>
    writeFileSync(join(directory, "lists", `${list}.txt`), addresses(...accounts).join("\n"))
  write("customers", ALICE, BOB)
  const services = [
    NodeServices.layer,
    Layer.succeedContext(server.runtime),
    Layer.succeed(Clock.Clock, clock),
  ] as const
  yield* Effect.provide(followSeeds(directory), Layer.mergeAll(...services))
  const untilListed = (list: string, account: number, isListed = true) =>
    waitFor(`the list ${list} changes`, Effect.orDie(server.lists), (lists) =>
      lists.some(({ id, contains }) => id === list && contains(addresses(account)[0]!) === isListed),
    )
  return { server, pay, write, untilListed, pass: (seconds: number) => void (now += 1000 * seconds) }
})

describe("the watched file of a list of deposit addresses", () => {
  it.live("loses no payment while it is rewritten, and removes a value 30 s after it last held it", () =>
    Effect.gen(function* () {
      const { server, pay, write, untilListed, pass } = yield* setUp
      write("customers", ALICE, CAROL)
      yield* untilListed("customers", CAROL)
      pay(BOB, 100)
      yield* server.caughtUp
      pass(20)
      write("customers", ALICE, BOB, 10)
      yield* untilListed("customers", 10)
      pass(20)
      write("customers", ALICE, 10, 11)
      yield* untilListed("customers", 11)
      pass(10)
      yield* untilListed("customers", CAROL, false)
      pay(BOB, 10)
      yield* server.caughtUp
      pass(20)
      yield* untilListed("customers", BOB, false)
      assert.deepStrictEqual(yield* server.settled, { customers: 110 })
    }),
  )

  it.live.each([
    ["together", "a file"],
    ["removal first", "a file"],
    ["addition first", "a file"],
    ["removal first", "the API"],
    ["addition first", "the API"],
  ])("does not hold a value that moves: %s, through %s", ([order, route]) =>
    Effect.gen(function* () {
      const { server, pay, write, untilListed } = yield* setUp
      const leave = () => write("customers", ALICE, CAROL)
      const join = route === "the API" ? server.add("company", BOB) : Effect.sync(() => write("company", BOB))
      const [left, joined] = [untilListed("customers", CAROL), untilListed("company", BOB)]
      if (order === "addition first") yield* Effect.andThen(join, joined)
      leave()
      if (order === "removal first") yield* left
      yield* join
      yield* Effect.all([left, joined, untilListed("customers", BOB, false)])
      // Writing a file returns before the change is complete.
      yield* waitFor("the heads are known", Effect.orDie(server.stored.listMarks(["eth"], 0, 1000)), (marks) =>
        marks.every(({ changedAt, maxHead }) => changedAt === null || maxHead !== null),
      )
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { company: 100 })
    }),
  )

  it.live("holds a value that has long been in another ledger's list too", () =>
    Effect.gen(function* () {
      const { server, pay, write, untilListed, pass } = yield* setUp
      yield* server.add("company", BOB)
      pass(30)
      write("customers", ALICE, CAROL)
      yield* untilListed("customers", CAROL)
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 100 })
    }),
  )

  it.live("holds up no removal from another list", () =>
    Effect.gen(function* () {
      const { write, untilListed } = yield* setUp
      write("customers", ALICE)
      write("names", ALICE)
      const lists = yield* untilListed("names", BOB, false)
      assert.strictEqual(lists.find(({ id }) => id === "customers")!.count, 2)
    }),
  )
})
