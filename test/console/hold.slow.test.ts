import { Effect } from "effect"
import { describe, expect, it } from "vitest"
import { SourcePlugin } from "../../core/plugin/index.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, press, useConsole } from "./support.ts"

describe("the hold of a new database", () => {
  const feed = new ScriptedFeed()
  feed.append([transfer(1)])
  const plugin = scriptedSource(feed)
  const app = useConsole({
    tokens: true,
    plugins: [
      SourcePlugin.make({
        ...plugin,
        describe: (selector) => ({ ...plugin.describe(selector), paymentId: "block.hash" }),
        make: (config) => Effect.map(plugin.make(config), (source) => ({ ...source, isLocal: Effect.succeed(false) })),
      }),
    ],
    resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers([])] },
  })
  const matches = async () => (await app.api("{ matches { edges { node { id } } } }")).matches.edges.length

  it("is shown to everybody with its steps, and an admin releases it", async () => {
    const operator = await app.open("/networks/test", "operate")
    await press(operator, "link", "Open the hold")
    await operator.getByText("If the ledger is new too").waitFor()
    expect(await operator.getByRole("button", { name: "Release" }).count()).toBe(0)
    await operator.close()
    expect(await matches()).toBe(0)

    const page = await app.open("/", "admin")
    await page.getByText("Network test waits for an operator").waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    await press(page, "button", "Release")
    await page.getByText("Your statement is kept in the audit log").waitFor()
    await page.getByRole("alertdialog").getByRole("button", { name: "Release" }).click()
    await page.getByText("On hold").waitFor({ state: "detached" })
    await expect.poll(matches, { timeout: 30_000 }).toBe(1)
  })
})
