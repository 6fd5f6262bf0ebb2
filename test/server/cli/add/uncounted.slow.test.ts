import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { maxUint256 } from "viem"
import { ACCOUNT } from "../../../support/anvil.ts"
import { PLANS, provider } from "../../../support/plans.ts"
import { startProject } from "./project.ts"

it.live("add takes the alarms, but nothing that may flood, if its backtest runs out of time", () =>
  Effect.gen(function* () {
    const { node, contracts, token, setNetwork, add, files } = yield* startProject()
    const safe = yield* Effect.promise(async () => {
      for (let i = 0; i < 30; i++) await contracts.send(token, "approve(address,uint256)", ACCOUNT, maxUint256)
      return contracts.safe("1.4.1")
    })
    // A request for logs is more than this rate ever allows.
    const rate = { ...PLANS.alchemy.rate, weights: { eth_getBlockReceipts: 1e6, eth_getLogs: 1e6 } }
    yield* setNetwork(0, (yield* provider({ ...PLANS.alchemy, rate }, node.url)).url)
    assert.match(yield* add(`${token} --yes`), /role-changed +not counted/)
    assert.match(yield* add(`${safe} --yes`), /repeat this with --preset NAME(\n .*)*\n +safe-executed is left out: /)
    for (const preset of ["funds-leaving", "owner-changed", "safe-changed", "paused"])
      assert.isNotEmpty(files(preset), preset)
    for (const { path, text } of files("monitors/"))
      if (!/deposits|unlimited-approval-unknown/.test(path)) assert.notInclude(text, "severity: info", path)
  }),
)
