import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { layerSqlite } from "blockwatcher"
import { Effect, Layer } from "effect"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"
import { startNode, TOKEN } from "./chain.ts"
import { recorded, type Release, RELEASES } from "./releases.ts"

type Exchange = typeof import("./recorded/7fd116e/examples/exchange/bank/client.ts") &
  typeof import("./recorded/7fd116e/examples/exchange/exchange.ts") &
  typeof import("./recorded/7fd116e/examples/exchange/run-bank.ts") &
  typeof import("./recorded/7fd116e/examples/exchange/statement.ts")

const loadExchange = (release: Release) =>
  Effect.promise(async (): Promise<Exchange> => {
    const files = ["bank/client", "exchange", "run-bank", "statement"]
    const modules = files.map((file) => import(recorded(release, `examples/exchange/${file}.ts`)))
    return Object.assign({}, ...(await Promise.all(modules)))
  })

// actions.ts runs in database.scaled.test.ts, the plugins in surface.slow.test.ts, and the small exchanges in examples/small-exchange.test.ts.
// The example sources of 0.11.0 run in examples/chain-source.test.ts and plugins/shared/json-rpc/documented.test.ts.
describe.each(RELEASES)("%s's example", (release) => {
  it.live("embed.ts logs a transfer", () =>
    Effect.gen(function* () {
      const node = yield* startNode([0, 424_242])
      const file = recorded(release, "examples/embed.ts")
      const { output, waitUntil } = yield* launchNode(["--conditions=blockwatcher-source", file, node.url], {
        cwd: yield* temporaryFolder,
        env: {},
      })
      yield* waitUntil("a match is logged", () => output.stdout.includes("Transfer("))
      assert.match(output.stdout, /monitor\W+transfers/)
    }),
  )

  it.live("exchange credits deposits and reverses one after a reorganisation", () =>
    Effect.gen(function* () {
      const { Bank, exchange, runBank, statement } = yield* loadExchange(release)
      const node = yield* startNode([0, 1, 20])
      const bank = yield* runBank(join(yield* temporaryFolder, "bank.db"))
      const watched = { nodes: [node.url], token: TOKEN, start: 1, confirmations: 0 }
      const services = yield* Layer.build(
        Layer.provide(exchange(layerSqlite({ path: ":memory:" }), watched), Bank.layer(bank)),
      )
      const settledAt = (balance: string) =>
        waitFor(
          balance,
          Effect.provide(statement, services),
          (line) => line.startsWith(balance) && line.includes("| 0 to do"),
        )
      yield* settledAt("alice 0.000021")
      node.setChain([0, 1, 300, 4000])
      assert.match(yield* settledAt("alice 0.004301"), /\| 1 (taken back|reversed) .*\| 0 (to look at|need attention)/)
    }),
  )
})
