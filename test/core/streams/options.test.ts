/* What `Feed.batches` and `Feed.stream` say about options that are wrong. */
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { InvalidPosition, type StreamOptions } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { type StartedTest, startTest } from "blockwatcher/testing"
import { programWith, TRANSFERS } from "../testing/support.ts"

const transfers = evmEvent({ ...TRANSFERS, id: "transfers", sinks: [] })

let app: StartedTest
let position: string

beforeAll(async () => {
  app = await startTest(programWith({ monitors: [transfers] }))
  await app.chain.emit(transfers)
  for await (const batch of app.feed.batches(transfers, { from: 1 })) {
    position = batch.position
    break
  }
})

afterAll(() => app.stop())

describe.each(["batches", "stream"] as const)("Feed.%s", (member) => {
  const expectRefused = async (options: object, message: string | RegExp) => {
    const reading = app.feed[member](transfers, options as StreamOptions).next()
    await expect(reading).rejects.toThrow(InvalidPosition)
    await expect(reading).rejects.toThrow(message)
  }

  it.each([
    ["-1", -1],
    ["1.5", 1.5],
    ["NaN", NaN],
    ["19000000n", 19_000_000n],
    ['"19000000"', "19000000"],
    ['{"eth":19000000n}', { eth: 19_000_000n }],
    ["[1]", [1]],
  ])("refuses `from: %s`, and says what a block is", (shown, from) =>
    expectRefused({ from }, `\`from\` of Feed.${member} is ${shown}, but must be "beginning" or "now", or a block as`),
  )

  it.each([{}, { mainnet: 1 }])("refuses `from: %j`, and names the network that it lacks", (from) =>
    expectRefused({ from }, '`from` has no block for the network "eth"'),
  )

  it("refuses an unknown `ifChanged`, also without a position", () =>
    expectRefused({ from: 1, ifChanged: "Rebuild" }, `\`ifChanged\` of Feed.${member} must be "rebuild" or "continue"`))

  it("refuses a misspelt option, and names the right one", () =>
    expectRefused({ from: 1, ifchanged: "rebuild" }, /"ifchanged".*did you mean "ifChanged"/))

  it("refuses a damaged position, instead of taking it for a reason to rebuild", async () => {
    for (const after of [position.slice(0, 255), position.toLowerCase(), "", 7])
      for (const ifChanged of [undefined, "rebuild"])
        await expectRefused({ from: 1, after, ifChanged }, "not a position of the feed")
  })
})
