import { Effect } from "effect"
import { describe, it } from "vitest"
import { transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, choose, useConsole } from "./support.ts"

const MINUTE = 60_000

describe("the overview's plot of matches", () => {
  const feed = new ScriptedFeed()
  const app = useConsole(
    Effect.succeed({
      plugins: [scriptedSource(feed, "scripted")],
      resources: {
        networks: [{ id: "net", module: "scripted", config: {} }],
        monitors: [{ id: "sent", network: "net", selector: { name: "Transfer" }, sinks: [] }],
      },
    }),
  )

  it("shows the shortest period that holds the day's matches, unless one is chosen", async () => {
    const page = await app.open("/")
    const shows = (period: string, matches: string) =>
      page
        .getByRole("figure", { name: `Matches, ${period}` })
        .getByText(matches, { exact: true })
        .waitFor({ timeout: 90_000 })
    const happened = (minutesAgo: number) =>
      feed.append([{ ...transfer(minutesAgo), time: Date.now() - minutesAgo * MINUTE }])

    happened(2)
    await shows("last 10 minutes", "1 match")
    await assertAccessible(page)
    await assertFitsPhone(page)
    happened(30)
    await shows("last hour", "2 matches")
    happened(300)
    await shows("last 24 hours", "3 matches")
    await choose(page, "Range", "Last 10 minutes")
    await shows("last 10 minutes", "1 match")
  })
})
