/* A monitor's `address` as a `Config`, wherever a program gives a typed monitor. */
import { Config } from "effect"
import { afterEach, expect, it, vi } from "vitest"
import { functionSink } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { ALICE, BOB, programWith, TRANSFERS } from "./support.ts"

const token = Config.String("TOKEN_OF_TEST")

afterEach(() => void vi.unstubAllEnvs())

it("is read for a listed monitor, for that of a sink, and by putMonitor", async () => {
  const listed = evmEvent({ ...TRANSFERS, id: "listed", address: [token, BOB], sinks: [] })
  const on = evmEvent({ ...TRANSFERS, id: "of-sink", address: token })
  const anonymous = evmEvent({ ...TRANSFERS, id: "put", address: token, event: "event A(uint256 indexed a) anonymous" })
  const addresses: Array<string> = []
  const sink = functionSink({
    id: "sink",
    on,
    deliver: async (item) => void (item.type === "match" && addresses.push(item.event.address)),
  })
  expect(() => functionSink({ id: "other", on: anonymous, deliver: async () => {} })).not.toThrow()
  vi.stubEnv("TOKEN_OF_TEST", ALICE)

  await using app = await startTest(programWith({ monitors: [listed], sinks: [sink] }))
  await app.chain.emit(on)
  expect(addresses).toEqual([ALICE])
  expect((await app.feed.stream(listed, { from: "beginning" }).next()).value.event.address).toBe(ALICE)
  expect(JSON.stringify(await app.resources.putMonitor({ ...anonymous, sinks: [] }))).toContain(ALICE)
})

it.for([
  ["unset", token, /monitor "m".*address.*TOKEN_OF_TEST is not set/],
  ["undefined", Config.withDefault(token, undefined), /has no value/],
  ["empty", Config.withDefault(token, ""), /address/],
  ["Redacted", Config.Redacted("PATH"), /is Redacted/],
] as const)(
  "is refused if it is %s, so that the monitor does not match every contract",
  async ([, address, message]) => {
    const monitor = evmEvent({ ...TRANSFERS, id: "m", address: address as Config.Config<string>, sinks: [] })
    await expect(startTest(programWith({ monitors: [monitor] }))).rejects.toThrow(message)
  },
)
