import { expect, it } from "vitest"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { holder, programWith, TRANSFERS } from "./support.ts"

it("advance moves the chain's time, so that a gate notices an absence", async () => {
  const heartbeats = evmEvent({ ...TRANSFERS, id: "heartbeats", gate: { type: "absence", window: "1h" } })
  const { sink, events } = holder(heartbeats)
  await using app = await startTest(programWith({ sinks: [sink] }))
  await app.chain.emit("heartbeats")
  await app.chain.advance("59 minutes")
  expect(events()).toEqual([])
  await app.chain.advance("2 hours")
  expect(events()).toHaveLength(1)
  await expect(app.chain.advance("soon" as never)).rejects.toThrow(/advance takes a duration/)
})

it("a monitor whose address is undefined selects all contracts, unless it may credit deposits", async () => {
  const all = holder(evmEvent({ ...TRANSFERS, id: "all", address: undefined }))
  await using app = await startTest(programWith({ sinks: [all.sink] }))
  await app.chain.emit("all", { address: `0x${"4".repeat(40)}` })
  expect(all.events()).toHaveLength(1)

  for (const deposits of [{ include: ["payment"] }, { args: { to: { list: "customers" } } }] as const) {
    const monitors = [evmEvent({ ...TRANSFERS, id: "deposits", address: undefined, sinks: [], ...deposits })]
    const lists = [{ id: "customers", values: [] }]
    await expect(async () => startTest(programWith({ monitors, lists }))).rejects.toThrow(/address/)
  }
})
