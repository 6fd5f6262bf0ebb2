import { assert } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type Address, type Hex, pad, zeroAddress } from "viem"
import { Feed, type InspectionView } from "../../../../../core/index.ts"
import { shortHex } from "../../../../../core/plugin/index.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import contracts from "../../../../support/contracts/Control.json" with { type: "json" }
import { waitForCheckpoint } from "../../../../support/network.ts"
import { type Artifact, callData } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { IDLE, startInspector } from "./inspector.ts"

export const OTHER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
export const BY_ACCOUNT = `in a transaction by ${shortHex(ACCOUNT)}`

const CONTROL = /^(?:(?:owner|role|safe|code|delay|control)-changed|proxy-upgraded|paused|timelock-scheduled)$/

export const controlMonitors = ({ suggestions }: InspectionView) =>
  suggestions.filter(({ preset }) => CONTROL.test(preset.name)).flatMap(({ monitors }) => monitors)

export const startControlPresets = Effect.gen(function* () {
  const inspector = yield* startInspector
  const { node, chain, runtime, resources } = inspector
  const deploy = (contract: Artifact, types = "", ...args: ReadonlyArray<unknown>) =>
    wait(() => chain.deploy(contract, types, ...args))
  const send = (to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
    wait(() => chain.send(to, signature, ...args))
  const writer = yield* deploy(contracts.Writer)
  // Only `sample` lets time pass, so no sample falls between the transactions of one case.
  yield* wait(() => node.client.setBlockTimestampInterval({ interval: 0 }))
  const sample = wait(async () => {
    await node.client.setNextBlockTimestamp({ timestamp: (await node.client.getBlock()).timestamp + 30n })
    await node.mine(1)
    return Number(await node.client.getBlockNumber())
  }).pipe(Effect.flatMap((head) => waitForCheckpoint(runtime, "local", head)))
  const matches = Effect.map(Context.get(runtime, Feed).matches({ first: 200, after: null }), ({ items }) =>
    items.map(({ match }) => match),
  )
  const seen = new Set<string>()
  const fresh = Effect.map(matches, (all) =>
    all.filter(({ id }) => !seen.has(id)).toSorted((a, b) => a.monitor.localeCompare(b.monitor)),
  )

  /** Runs the suggested monitors about the control of an address, in place of all others. */
  const watch = Effect.fnUntraced(function* (address: string) {
    assert.deepStrictEqual(yield* fresh, [])
    for (const { id } of yield* resources.monitors)
      if (id !== IDLE) yield* resources.deleteMonitor(id, { discard: true })
    yield* inspector.catchUp
    const inspection = yield* inspector.inspect(address)
    for (const { definition } of controlMonitors(inspection)) yield* resources.putMonitor({ ...definition, sinks: [] })
    yield* waitFor(
      "they are in effect",
      Effect.andThen(sample, resources.monitors),
      (all) => all.every(({ effectiveFrom }) => effectiveFrom !== null),
      30_000,
    )
    yield* waitFor(
      "they are healthy",
      Effect.map(resources.monitors, (all) => all.flatMap(({ error, warning }) => error ?? warning ?? [])),
      ({ length }) => length === 0,
      20_000,
    )
    return inspection
  })

  /**
   * Within 30 s there are exactly these alarms, which are critical unless they begin with `warning: `. `*` stands for any
   * text, and addresses are shortened.
   */
  const alarms = Effect.fnUntraced(function* (...expected: ReadonlyArray<string>) {
    yield* sample
    const found = yield* waitFor(expected.join("; "), fresh, ({ length }) => length >= expected.length, 20_000)
    const messages = yield* Effect.forEach(found, (match) => resources.message(match))
    assert.lengthOf(found, expected.length, messages.map(({ text }) => text).join("\n"))
    for (const [i, { text, severity }] of messages.entries()) {
      const parts = expected[i]!.replaceAll(/0x\w{40}/g, (address) => shortHex(address)).split("*")
      const line = severity === "warning" ? `warning: ${text}` : text
      assert.match(line, new RegExp(`^${parts.map((part) => RegExp.escape(part)).join(".*")}$`), text)
      assert.strictEqual(severity, expected[i]!.startsWith("warning: ") ? "warning" : "critical")
      seen.add(found[i]!.id)
    }
    return messages
  })

  const write = (to: Address, slot: Hex, value: Hex) => send(to, "write(bytes32,bytes32)", pad(slot), pad(value))

  /** By a delegate call that its owner has signed. */
  const writeInSafe = (safe: Address, slot: Hex, value: Hex) =>
    send(
      safe,
      "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
      writer,
      0n,
      callData("write(bytes32,bytes32)", pad(slot), pad(value)),
      1,
      0n,
      0n,
      0n,
      zeroAddress,
      zeroAddress,
      `${pad(ACCOUNT)}${"00".repeat(32)}01`,
    )
  return { ...inspector, deploy, send, writer, watch, alarms, write, writeInSafe }
})
