import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import { callData } from "../../../support/standard-contracts.ts"
import { startCustodyWorld, WETH } from "./custody-world.ts"
import { HOUR, THIEF, wait } from "./refresh-world.ts"

type World = Effect.Success<ReturnType<typeof startCustodyWorld>>

/** The titles of the pages so far, once the chat has every alarm. */
const pagesOf = (world: World) =>
  Effect.map(world.alarms, (all) =>
    all.filter(({ severity, status }) => severity === "critical" && status !== "resolved").map(({ title }) => title),
  )

it.live("a thief who moves the rest to another Safe after each small theft is paged for once half is gone", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, b, contracts } = world
    const c = yield* wait(() => contracts.safe("1.4.1"))
    world.names[c] = "C"
    /** Each token starts with 1,000 in A, goes round these Safes, and loses this share before each move. */
    const routes: Readonly<
      Record<string, { safes: ReadonlyArray<Address>; loss: number; ofB?: number; ofC?: number }>
    > = {
      PAIR: { safes: [a, b], loss: 0.19 },
      RING: { safes: [a, b, c], loss: 0.19 },
      SHARED: { safes: [a, b], loss: 0.19, ofB: 100 },
      BYSTANDER: { safes: [a, b], loss: 0.19, ofC: 1e6 },
      SPENT: { safes: [a, b, c], loss: 0.12 },
      HONEST: { safes: [a, b, c], loss: 0 },
    }
    const tokens = yield* Effect.forEach(Object.entries(routes), ([symbol, { ofB = 1, ofC = 1, ...route }]) =>
      Effect.gen(function* () {
        const ledger = yield* world.ledger(symbol, ofB)
        yield* wait(() => ledger.mint(c, ofC))
        return { ...route, ...ledger, balances: { [a]: 1000, [b]: ofB, [c]: ofC } as Record<Address, number> }
      }),
    )
    const presets = { "funds-leaving": { tokens: tokens.map(({ token }) => token).join() } }
    yield* world.declare([a, b, c].map((address) => ({ address, presets })))

    for (let hour = 0; hour < 4; hour++) {
      assert.isEmpty(yield* pagesOf(world))
      yield* world.atOnce(async () => {
        for (const { safes, loss, balances, move } of tokens) {
          const [from, to] = [safes[hour % safes.length]!, safes[(hour + 1) % safes.length]!]
          const stolen = Math.floor(balances[from]! * loss)
          if (stolen > 0) await move(from, THIEF, stolen)
          await move(from, to, balances[from]! - stolen)
          balances[to]! += balances[from]! - stolen
          balances[from] = 0
        }
      })
      yield* world.pass(HOUR + 60)
      yield* world.sampled
    }
    assert.sameMembers(yield* pagesOf(world), [
      "PAIR is leaving B",
      "RING is leaving A",
      "SHARED is leaving B",
      "BYSTANDER is leaving B",
    ])
  }),
)

it.live("neither wrapping nor a pause between the theft and the move hides a slow drain", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, chain, contracts } = world
    yield* world.installWeth
    yield* wait(() => chain.client.setBalance({ address: a, value: parseEther("1000") }))
    yield* world.declare([{ address: a, presets: { "funds-leaving": { tokens: WETH } } }])
    const later = (act: () => Promise<unknown>) =>
      Effect.all([wait(act), world.sampled, world.pass(2 * HOUR), world.sampled])

    let left = parseEther("1000")
    for (let round = 0; round < 4; round++) {
      assert.isEmpty(yield* pagesOf(world))
      const [stolen, isWrapped] = [(left * 19n) / 100n, round % 2 === 1]
      left -= stolen
      yield* later(() =>
        isWrapped
          ? contracts.send(WETH, "move(address,address,uint256,uint256)", a, THIEF, stolen, stolen)
          : contracts.execute(a, THIEF, "0x", stolen),
      )
      yield* later(() =>
        isWrapped
          ? contracts.execute(a, WETH, callData("withdraw(uint256)", left))
          : contracts.execute(a, WETH, callData("deposit()"), left),
      )
    }
    assert.deepStrictEqual(yield* pagesOf(world), ["WETH is leaving A"])
    const { text } = (yield* world.alarms).find(({ severity }) => severity === "critical")!
    assert.match(text, /In all, it fell 56\.95 % in 12 h.*, from 1,000 WETH to 430\.\d+ WETH/)
  }),
)

it.live("payments from a Safe that another one refills page only when half of both is gone", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, b } = world
    const tokens = [yield* world.ledger("RICH", 100_000), yield* world.ledger("POOR", 1300)]
    const presets = { "funds-leaving": { tokens: tokens.map(({ token }) => token).join() } }
    yield* world.declare([a, b].map((address) => ({ address, presets })))
    for (let round = 0; round < 4; round++) {
      assert.isEmpty(yield* pagesOf(world))
      for (const { move } of tokens) yield* wait(() => move(a, THIEF, 300))
      yield* Effect.all([world.sampled, world.pass(2 * HOUR), world.sampled])
      for (const { move } of tokens) yield* wait(() => move(b, a, 300))
      yield* Effect.all([world.sampled, world.pass(2 * HOUR)])
    }
    assert.deepStrictEqual(yield* pagesOf(world), ["POOR is leaving A"])
  }),
)
