import { Effect } from "effect"
import { assert, describe, it } from "vitest"
import { Action } from "../../core/index.ts"
import { evmNativeTransfer } from "../../plugins/sources/evm-rpc/index.ts"
import { type Anvil, anvil } from "../support/anvil.ts"
import { assertAccessible, assertFitsPhone, useConsole } from "./support.ts"

const CUSTOMER = "0x1111111111111111111111111111111111111111"
const deposits = evmNativeTransfer({ id: "deposits", network: "local", depth: "transaction", to: CUSTOMER })

describe("the console's view of confirmations", () => {
  let node: Anvil
  const app = useConsole(
    Effect.gen(function* () {
      node = yield* anvil()
      const config = { chain_id: 31_337, urls: [node.url], start: 0, poll_interval_ms: 50, confirmations: 0 }
      return {
        tokens: true,
        actions: [Action.make({ name: "credit", on: deposits, confirmations: 3, run: () => Effect.void })],
        resources: {
          networks: [{ id: "local", module: "evm-rpc", config }],
          sinks: [{ id: "ledger", module: "log", config: {}, confirmations: { local: 5 } }],
          monitors: [{ ...deposits, sinks: ["ledger", "actions"] }],
        },
      }
    }),
  )

  it("says what waits at a sink and at an action, for what, and what an edit would release", async () => {
    await node.send([{ to: CUSTOMER, value: 1n }])
    await node.mine(1)
    const [ofSink, ofAction] = ["4 more blocks, for 5 confirmations", "2 more blocks, for 3 confirmations"]

    const sink = await app.open("/sinks/ledger")
    await sink.getByRole("row", { name: new RegExp(`ledger local ${ofSink} of block 1 1`) }).waitFor()
    await sink.getByText("local: 5").waitFor()
    assert.strictEqual(await sink.getByText(ofAction).count(), 0)
    await assertAccessible(sink)
    await assertFitsPhone(sink)
    await (await app.open("/sinks")).getByText(ofAction).waitFor()

    const { matches } = await app.api('{ matches(monitor: "deposits") { edges { node { id } } } }')
    const match = await app.open(`/matches/${encodeURIComponent(matches.edges[0].node.id)}`)
    await match.getByRole("row", { name: new RegExp(`ledger Unconfirmed It waits for ${ofSink}`) }).waitFor()
    const link = match.getByRole("row", { name: new RegExp(ofAction) }).getByRole("link", { name: "actions/credit" })
    assert.strictEqual(await link.getAttribute("href"), "#/actions?action=credit")

    await app.api('mutation { updateSink(input: { id: "ledger", confirmations: 5 }) { id } }')
    const form = await app.open("/sinks/ledger/edit")
    await form.getByText("Buffer, retry").click()
    const warning = form.getByText("1 match of local")
    for (const [value, state] of [
      ["", "visible"],
      ["6", "hidden"],
      ["2", "visible"],
      ["5", "hidden"],
    ] as const) {
      await form.getByRole("textbox", { name: /^Confirmations/ }).fill(value)
      await warning.waitFor({ state })
    }
  })
})
