import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import { HOUR, THIEF, WETH } from "../../support/constants.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { startCustody } from "./custody.ts"

type Custody = Effect.Success<ReturnType<typeof startCustody>>

/** The titles of the pages so far, once the chat has every alarm. */
const pagesOf = (custody: Custody) =>
  Effect.map(custody.alarms, (all) =>
    all.filter(({ severity, status }) => severity === "critical" && status !== "resolved").map(({ title }) => title),
  )

it.live("a thief who moves the rest to another Safe after each small theft is paged for once half is gone", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, contracts } = custody
    const c = yield* wait(() => contracts.safe("1.4.1"))
    custody.names[c] = "C"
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
        const ledger = yield* custody.ledger(symbol, ofB)
        yield* wait(() => ledger.mint(c, ofC))
        return { ...route, ...ledger, balances: { [a]: 1000, [b]: ofB, [c]: ofC } as Record<Address, number> }
      }),
    )
    const presets = { "funds-leaving": { tokens: tokens.map(({ token }) => token).join() } }
    yield* custody.declare([a, b, c].map((address) => ({ address, presets })))

    for (let hour = 0; hour < 4; hour++) {
      assert.isEmpty(yield* pagesOf(custody))
      yield* custody.atOnce(async () => {
        for (const { safes, loss, balances, move } of tokens) {
          const [from, to] = [safes[hour % safes.length]!, safes[(hour + 1) % safes.length]!]
          const stolen = Math.floor(balances[from]! * loss)
          if (stolen > 0) await move(from, THIEF, stolen)
          await move(from, to, balances[from]! - stolen)
          balances[to]! += balances[from]! - stolen
          balances[from] = 0
        }
      })
      yield* custody.pass(HOUR + 60)
      yield* custody.sampled
    }
    assert.sameMembers(yield* pagesOf(custody), [
      "PAIR is leaving B",
      "RING is leaving A",
      "SHARED is leaving B",
      "BYSTANDER is leaving B",
    ])
  }),
)

it.live("neither wrapping nor a pause between the theft and the move hides a slow drain", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, chain, contracts } = custody
    yield* custody.installWeth
    yield* wait(() => chain.client.setBalance({ address: a, value: parseEther("1000") }))
    yield* custody.declare([{ address: a, presets: { "funds-leaving": { tokens: WETH } } }])
    const later = (act: () => Promise<unknown>) =>
      Effect.all([wait(act), custody.sampled, custody.pass(2 * HOUR), custody.sampled])

    let left = parseEther("1000")
    for (let round = 0; round < 4; round++) {
      assert.isEmpty(yield* pagesOf(custody))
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
    assert.deepStrictEqual(yield* pagesOf(custody), ["WETH is leaving A"])
    const { text } = (yield* custody.alarms).find(({ severity }) => severity === "critical")!
    assert.match(text, /In all, it fell 56\.95 % in 12 h.*, from 1,000 WETH to 430\.\d+ WETH/)
  }),
)

it.live("payments from a Safe that another one refills page only when half of both is gone", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b } = custody
    const tokens = [yield* custody.ledger("RICH", 100_000), yield* custody.ledger("POOR", 1300)]
    const presets = { "funds-leaving": { tokens: tokens.map(({ token }) => token).join() } }
    yield* custody.declare([a, b].map((address) => ({ address, presets })))
    for (let round = 0; round < 4; round++) {
      assert.isEmpty(yield* pagesOf(custody))
      for (const { move } of tokens) yield* wait(() => move(a, THIEF, 300))
      yield* Effect.all([custody.sampled, custody.pass(2 * HOUR), custody.sampled])
      for (const { move } of tokens) yield* wait(() => move(b, a, 300))
      yield* Effect.all([custody.sampled, custody.pass(2 * HOUR)])
    }
    assert.deepStrictEqual(yield* pagesOf(custody), ["POOR is leaving A"])
  }),
)
