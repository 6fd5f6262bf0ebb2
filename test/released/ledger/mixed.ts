import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import { checkOut, isInHistory } from "../checkout.ts"
import type { Release } from "../releases.ts"
import { programIn } from "./exchange.ts"
import { restoreExchange } from "./restore.ts"
import { RECORDED_CHAIN } from "./steps.ts"

export const testLedgerBeside = (release: Release): void =>
  it.live.skipIf(!isInHistory(release))(
    `a program that uses nothing new runs beside ${release}, and returns to it`,
    () =>
      Effect.gen(function* () {
        const { itemsIn, keysOf, start, unansweredKey } = yield* restoreExchange
        const startReleased = start({}, yield* programIn(yield* checkOut(release)))
        let chain = RECORDED_CHAIN
        let newest = 100
        /** Replaces four blocks with five. Of the two credited payments among them, one is lost and one is mined again. */
        const fork = () =>
          (chain = [...chain.slice(0, -4), ++newest, ++newest, chain.at(-4)! + 0.1, ++newest, ++newest])

        const released = yield* startReleased
        const current = yield* start()
        for (const { ask } of [released, current])
          yield* waitFor(
            "the processes reach each other",
            ask("{ servers { reachable } }"),
            ({ servers }) => servers.filter((one: any) => one.reachable).length === 2,
          )
        for (const [index, owner] of [current, released].entries()) {
          yield* owner.ask(`mutation { moveNetwork(id: "eth", to: "${owner.address}") { id } }`)
          yield* waitFor("the network has moved", owner.ask("{ servers { address networks } }"), ({ servers }) =>
            servers.some((one: any) => one.address === owner.address && one.networks.includes("eth")),
          )
          yield* owner.post(`withdraw/${300 + index}`)
          yield* owner.settle(fork())
        }

        // Either process may have run those deliveries. Alone, today's code surely applies what the release must then revert.
        assert.strictEqual(yield* released.stop, 0)
        yield* current.settle(fork())
        yield* current.post("close")
        yield* current.read(fork())
        const lastKey = yield* current.stopDuringPayout(400)

        const returned = yield* startReleased
        yield* returned.settle(chain)
        yield* returned.settle(fork())
        yield* returned.rewind(1)
        yield* returned.settle(fork())

        assert.deepStrictEqual([keysOf(200), keysOf(400)], [[unansweredKey], [lastKey, lastKey]])
        for (const value of [300, 301]) assert.strictEqual(new Set(keysOf(value)).size, 1)
        const items = [100, 200, 300, 301, 400].flatMap((value) => [`debited ${value}`, `paid ${value}`])
        assert.deepStrictEqual(yield* itemsIn("withdrawals"), Object.fromEntries(items.map((item) => [item, 1])))
      }),
  )
