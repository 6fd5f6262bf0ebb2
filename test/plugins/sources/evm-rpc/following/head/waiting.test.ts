import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { TestClock } from "effect/testing"
import { startOf } from "../../../../../../core/model/cursor.ts"
import { Config } from "../../../../../../plugins/sources/evm-rpc/config.ts"
import type { Header } from "../../../../../../plugins/sources/evm-rpc/wire/header.ts"
import type { RpcNode } from "../../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { Waiting } from "../../../../../../plugins/sources/evm-rpc/following/head/waiting.ts"
import { HashWindow } from "../../../../../../plugins/sources/evm-rpc/following/forks/hash-window.ts"

const node = { client: { label: "node" } } as RpcNode

/** Polls a network with 12 confirmations that started at `start`. */
const poller = (start: number) => {
  const waiting = new Waiting(
    Schema.decodeUnknownSync(Config)({ chain_id: 1, url: "http://127.0.0.1" }),
    {
      resume: { cursor: startOf(start), start: startOf(start), anchors: [], records: [], depth: 0 },
      offerRewind: ({ primary }) => Effect.succeed(`rewind to ${primary}`),
    },
    new HashWindow(1, []),
  )
  return (number: number) => waiting.check(node, { number, hash: "0x01" } as Header, start, number - 12)
}

describe("a network that reads no block", () => {
  it.effect("does not suggest reading a restarted fork of a public chain from block 0", () =>
    Effect.gen(function* () {
      const poll = poller(20_000_009)
      assert.isNull(yield* poll(20_000_000))
      yield* TestClock.adjust("4 seconds")
      assert.include(yield* poll(20_000_000), "rewind to 20000000")
    }),
  )
})
