import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitForCheckpoint } from "../../support/network.ts"
import { waitUntil } from "../../support/wait.ts"
import { assertWithin, recordCalls } from "../history/backtest/support.ts"
import { makeService, range, Table, transfersOf } from "./service.ts"

const PER_SECOND = 50

/** A scan of these takes a minute at that rate. */
const BLOCKS = 3000

it.live("a scan leaves the live network its share of the rate limit", () =>
  Effect.gen(function* () {
    const config = { requests_per_second: PER_SECOND, max_block_range: 1, poll_interval_ms: 30 }
    const { start, pay, node, chain } = yield* makeService({ config })
    pay(1, range(1, 10))
    chain.mine(BLOCKS)
    const server = yield* start([transfersOf("tokens", [1])])
    const times = recordCalls(node)
    const table = new Table()
    yield* server.keep(table)
    yield* waitUntil("the scan is under way", () => table.values.length > 0)

    for (const value of [11, 12]) {
      pay(1, [value])
      yield* waitForCheckpoint(server.runtime, "eth", chain.head.number)
    }
    yield* waitUntil("it has run for some seconds", () => times.length > 2 * PER_SECOND)
    assert.notInclude(table.values, 11, "the network has waited for the scan")
    assertWithin(PER_SECOND, times)
  }),
)
