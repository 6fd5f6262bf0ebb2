import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { TestClock } from "effect/testing"
import { startOf } from "../../../../../core/model/cursor.ts"
import { Config } from "../../../../../plugins/sources/evm-rpc/config.ts"
import type { Header } from "../../../../../plugins/sources/evm-rpc/wire/header.ts"
import type { RpcNode } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { Standstill } from "../../../../../plugins/sources/evm-rpc/head/standstill.ts"
import { HashWindow } from "../../../../../plugins/sources/evm-rpc/forks/hash-window.ts"

const node = { client: { label: "node" } } as RpcNode

/** Polls a network with 12 confirmations that started at `start`. */
const poller = (start: number) => {
  const standstill = new Standstill(
    Schema.decodeUnknownSync(Config)({ chain_id: 1, url: "http://127.0.0.1" }),
    {
      resume: { cursor: startOf(start), start: startOf(start), anchors: [], records: [], depth: 0 },
      offerRewind: ({ primary }) => Effect.succeed(`rewind to ${primary}`),
    },
    new HashWindow(1, []),
  )
  return (number: number) => standstill.check(node, { number, hash: "0x01" } as Header, start, number - 12)
}

describe("a network that reads no block", () => {
  it.effect("reports no error in the gaps of a 12 s chain, with missed slots, but when that chain stops", () =>
    Effect.gen(function* () {
      const poll = poller(1)
      for (const [i, seconds] of [36, 12, 12, 48, 12].entries()) {
        yield* poll(1 + i)
        yield* TestClock.adjust(seconds * 1000)
        assert.isNull(yield* poll(1 + i))
      }
      yield* TestClock.adjust("4 minutes")
      assert.include(yield* poll(5), "stands still at block 5: block 1 has 4 of 12 confirmations")
    }),
  )

  it.effect("does not suggest reading a restarted fork of a public chain from block 0", () =>
    Effect.gen(function* () {
      const poll = poller(20_000_009)
      assert.isNull(yield* poll(20_000_000))
      yield* TestClock.adjust("4 seconds")
      assert.include(yield* poll(20_000_000), "rewind to 20000000")
    }),
  )
})
