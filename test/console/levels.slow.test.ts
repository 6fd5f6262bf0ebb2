import { assert, describe, it } from "vitest"
import pagerduty from "../../plugins/sinks/pagerduty/index.ts"
import { ROUTING_KEY } from "../support/destinations/pagerduty.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { fill, press, useConsole } from "./support.ts"

const feed = new ScriptedFeed()

describe("a monitor with two levels in the console", () => {
  const gate = { type: "edge", criticalWhen: "args.value < 5", incident: "safe" }
  const app = useConsole({
    plugins: [scriptedSource(feed), pagerduty],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      // No match is sent to it.
      sinks: [
        { id: "pager", module: "pagerduty", config: { routing_key: ROUTING_KEY, api_url: "http://127.0.0.1:1" } },
      ],
      monitors: [allTransfers([], { id: "safe", title: "Safe", predicate: "args.value < 10", gate })],
    },
  })

  it("silences only the warning, and still offers to acknowledge the page after it has resolved", async () => {
    feed.append([transfer(8)])
    const page = await app.open("/")
    await press(page, "link", /^Silence Safe/)
    await page.getByText(/from the monitor safe \(if warning\)/).waitFor()
    await press(page, "button", "Silence")
    await page.getByRole("row", { name: /The monitor safe/ }).waitFor()
    assert.deepEqual((await app.api("{ silences { match { severity } } }")).silences, [
      { match: { severity: ["WARNING"] } },
    ])

    feed.append([transfer(1)], [transfer(50)])
    const overview = await app.open("/")
    await overview
      .getByRole("region", { name: "Needs attention" })
      .getByText(/^Now critical/)
      .waitFor()
    await overview
      .getByRole("button", { name: /^Acknowledge/ })
      .first()
      .waitFor()
  })

  it("routes only what is critical to a pager", async () => {
    const page = await app.open("/new-route?sink=pager")
    await fill(page, "Name", "pages")
    await page.getByText("This selects 1 monitor now").waitFor()
    await press(page, "button", "Create route")
    await page.getByRole("row", { name: /All critical monitors/ }).waitFor()
    assert.deepEqual((await app.api('{ monitor(id: "safe") { routes { match { severity } } } }')).monitor.routes, [
      { match: { severity: ["CRITICAL"] } },
    ])
  })
})
