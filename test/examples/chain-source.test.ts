import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Secrets, sourceConformance } from "../../core/plugin/index.ts"
import { loadDirectory } from "../../core/plugin/loader.ts"
import { ledgerNode, result } from "../plugins/shared/json-rpc/ledger-node.ts"
import { outside, secretsFrom } from "../plugins/sources/evm-rpc/driver.ts"
import { recorded } from "../released/releases.ts"

const FOLDERS = [
  ["today", join(import.meta.dirname, "../../examples/chain-source")],
  ["0.11.0", recorded("0.11.0", "examples/chain-source")],
] as const

it.live.each(FOLDERS)("the example source of a chain conforms, also through reorganisations (%s)", ([, folder]) =>
  Effect.gen(function* () {
    const { plugin } = (yield* loadDirectory(folder, "60 seconds"))[0]!
    if ("reason" in plugin || plugin.kind !== "source") return assert.fail(JSON.stringify(plugin))

    const node = yield* ledgerNode()
    const forks: Array<number> = []
    const hashAt = (height: number) => `${height}-${forks.filter((kept) => kept < height).length}`
    const payments = ["alice", "bob", "carol", "alice"].map((to) => ({ to, amount: "5" }))
    node.fault = ({ method, params: [height = 0] }) =>
      method === "getBlock" && height <= node.height
        ? result({ height, hash: hashAt(height), parent: hashAt(height - 1), time: height * 1000, payments })
        : undefined

    const checks = sourceConformance({
      plugin,
      environment: Layer.merge(outside, Layer.succeed(Secrets, secretsFrom({}))),
      config: { chain: "main", url: node.url, poll_interval_ms: 10 },
      refusedConfigs: [{ chain: "main" }],
      selectors: [{ to: "alice" }, { to: "bob" }],
      refusedSelectors: [{ to: "" }],
      range: { from: 1, to: 7 },
      grow: Effect.sync(() => {
        const from = node.height + 1
        node.height += 3
        const fork = Effect.sync(() => {
          forks.push(from)
          node.height++
        })
        return { from, to: node.height, fork }
      }),
    })
    for (const { effect } of checks) yield* effect
    assert.isNotEmpty(forks)
  }),
)
