import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { temporaryFolder } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { recorded } from "./releases.ts"

it.live("shows the holdings, control and blind spots of 0.5.0's watches before any network starts", () =>
  Effect.gen(function* () {
    const path = join(yield* temporaryFolder, "released.db")
    writeFileSync(path, gunzipSync(readFileSync(recorded("0.5.0", "sqlite.db.gz"))))
    const resources = resourcesOf(yield* startRuntime({ path, plugins: [evmRpc], startAfter: Effect.never }))

    const largest = yield* resources.largestHoldings(10)
    assert.deepStrictEqual(
      largest.map(({ name }) => name),
      ["Reserve", "Treasury"],
    )
    assert.deepInclude(largest[0], {
      balance: "1000",
      asset: "USD",
      warnsAt: "a fall of 20 % within 1 h",
      pagesAt: "a fall of 50 % within 24 h",
    })

    const { items } = yield* resources.contracts({ watch: "protocol", first: 1 })
    const { control, blindSpots } = items[0]!.node.profile()!
    assert.match(control!.join(), /Its owner and role admin is the account 0x/)
    assert.match(blindSpots.join("\n"), /leaves out the preset paused[^]*earlier release[^]*NFTs/)
    assert.notInclude(blindSpots.join(), "Unless the address is in a watch")
  }),
)
