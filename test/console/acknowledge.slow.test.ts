import { describe, expect, it } from "vitest"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, fill, press, useConsole } from "./support.ts"

describe("the person on call", () => {
  const feed = new ScriptedFeed()
  feed.append([transfer(1), transfer(2), transfer(3)])
  const app = useConsole({
    tokens: true,
    plugins: [scriptedSource(feed)],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [
        allTransfers([], {
          severity: "critical",
          predicate: "args.value > 0",
          gate: { type: "edge", by: "args.value" },
        }),
      ],
    },
  })
  const unacknowledged = async (): Promise<ReadonlyArray<any>> =>
    (await app.api("{ matches(acknowledged: false) { edges { node { id alert { key } } } } }")).matches.edges.map(
      ({ node }: any) => node,
    )
  const waiting = () =>
    expect.poll(async () => (await unacknowledged()).map(({ alert }) => alert.key), { timeout: 30_000 })

  it("acknowledges a match, which a reader cannot, and silences only its key", async () => {
    await waiting().toEqual(["1", "2", "3"])
    const path = `/matches/${(await unacknowledged())[0].id}`
    const reader = await app.open(path, "read")
    await reader.getByRole("heading", { name: "What happened at each sink" }).waitFor()
    expect(await reader.getByRole("button", { name: "Acknowledge" }).count()).toBe(0)
    await reader.close()

    const page = await app.open(path, "operate")
    await press(page, "button", "Acknowledge")
    await fill(page, "Comment", "<b>Planned</b>")
    await assertAccessible(page)
    await page.keyboard.press("Enter")
    await page.getByText("Acknowledged by operate").waitFor()
    await page.getByText("<b>Planned</b>").waitFor()

    await press(page, "link", "Silence")
    await page.getByText("from the key 1 of the monitor all").waitFor()
    await assertFitsPhone(page)
    await press(page, "button", "Silence")
    await press(page, "link", /^Extend or edit/)
    await press(page, "button", "Save")
    await page.getByRole("table").getByText("The key 1 of the monitor all").waitFor()
    const { silences, alerts } = await app.api("{ silences { match { monitors keys } } alerts { totalCount } }")
    expect([silences, alerts.totalCount]).toEqual([[{ match: { monitors: ["all"], keys: ["1"] } }], 3])
  })

  it.each([
    ["monitor=all", 4],
    ["acknowledged=false", 5],
  ])("acknowledges the list of %s, but not what arrives meanwhile", async (filter, next) => {
    const page = await app.open(`/matches?${filter}`, "operate")
    await press(page, "button", "Acknowledge all")
    await page.getByRole("dialog").waitFor()
    feed.append([transfer(next)])
    await waiting().toContain(String(next))
    await press(page.getByRole("dialog"), "button", "Acknowledge")
    await page.getByText(/^Acknowledged \d match/).waitFor()
    await waiting().toEqual([String(next)])
  })
})
