import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, pad } from "viem"
import type { Message } from "../../../../../core/plugin/index.ts"
import { THIEF, usd, WALLET } from "../../../../support/constants.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import governance from "../../../../support/contracts/Governance.json" with { type: "json" }
import { callData, openZeppelin } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startWatchHarness, type WatchHarnessOptions } from "../../../../support/watch-harness.ts"
import { patiently } from "./patience.ts"
import type { Call, TestQueue } from "./queues.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

const idOf = ({ fields }: Message) => fields.find(({ name }) => name === "Id" || name === "safeTxHash")?.value

const stepOf = ({ status, severity, retracted }: Message) =>
  retracted ? "retracted" : status === "resolved" ? status : severity

/** The harness for watches, with ways to follow the story of a waiting call. */
export const startQueueWatch = Effect.fnUntraced(function* (options?: WatchHarnessOptions) {
  const harness = yield* patiently(startWatchHarness(options))
  const { contracts, messages, token } = harness

  const storyOf = ({ id }: { readonly id: string }) => messages.filter((one) => idOf(one) === id)

  /** Waits until a call has as many messages as there are steps, checks their levels, and returns the text of the last. */
  const story = Effect.fnUntraced(function* (call: { readonly id: string }, ...steps: ReadonlyArray<string>) {
    yield* harness.until(`${call.id} has the story ${steps.join(", ")}`, () =>
      Effect.sync(() => storyOf(call).length >= steps.length),
    )
    assert.deepStrictEqual(
      storyOf(call).map(stepOf),
      steps,
      storyOf(call)
        .map(({ text }) => text)
        .join("\n"),
    )
    return storyOf(call).at(-1)!.text
  })

  /** Deploys a protocol that `executor` controls: an exchange, a proxy, a treasury of 1,000 USD, and a Safe. */
  const deployProtocol = (executor: Address, isSafe: boolean) =>
    wait(async () => {
      const exchange = await contracts.deploy(governance.Exchange, "address", executor)
      const [old, next] = [await contracts.deploy(control.Writer), await contracts.deploy(control.Writer)]
      const transparent = openZeppelin("TransparentUpgradeableProxy")
      const proxy = await contracts.deploy(
        transparent,
        "address, address, bytes",
        token,
        executor,
        callData("decimals()"),
      )
      const admin = await contracts.addressIn(proxy, ADMIN_SLOT)
      await contracts.send(token, "mint(address,uint256)", executor, usd(1000))
      const safe = isSafe ? executor : await contracts.safe("1.3.0")
      if (!isSafe) await contracts.execute(safe, safe, callData("enableModule(address)", executor))
      const overwrite = callData("write(bytes32,bytes32)", pad("0x0"), pad(next))
      const fromModule = callData("execTransactionFromModule(address,uint256,bytes,uint8)", old, 0n, overwrite, 1)
      const pay = (to: Address, amount: number): Call => ({
        to: token,
        data: callData("transfer(address,uint256)", to, usd(amount)),
      })
      const setFee = (fee: number): Call => ({ to: exchange, data: callData("setFee(uint256)", BigInt(fee)) })
      const acts = {
        handover: [{ to: exchange, data: callData("transferOwnership(address)", THIEF) }],
        upgrade: [{ to: admin, data: callData("upgradeAndCall(address,address,bytes)", proxy, next, "0x") }],
        drain: Array.from({ length: 12 }, (_, i) => pay(THIEF, 70 + i)),
        swap: [isSafe ? { to: old, data: overwrite, isDelegate: true } : { to: safe, data: fromModule }],
        hidden: [{ to: exchange, data: callData("tidyUp(uint160)", BigInt(THIEF)) }],
        fee: [setFee(1)],
        payroll: [pay(WALLET, 50), pay(THIEF, 30)],
      } satisfies Record<string, ReadonlyArray<Call>>

      /** Watches all of it, or only the exchange, which reaches the queue as its controller. */
      const watch = Effect.fnUntraced(function* (extent: "all" | "exchange") {
        const treasury = { address: executor, presets: { "funds-leaving": { tokens: token } } }
        const others = extent === "all" ? [{ address: proxy }, treasury, ...(isSafe ? [] : [{ address: safe }])] : []
        const presets = { "large-transfer": false, "large-mint": false }
        yield* harness.watch([{ address: exchange, name: "Exchange" }, ...others], presets)
      })
      return { exchange, acts, setFee, watch }
    })

  let markers = 1000
  /**
   * Returns the stories of some calls once nothing more is due about them. A monitor's messages are in order, so that is
   * when a later call of the same queue has been told.
   */
  const finalStories = Effect.fnUntraced(function* (
    queue: Pick<TestQueue, "schedule">,
    calls: ReadonlyArray<{ readonly id: string }>,
  ) {
    for (let round = 0; round < 2; round++) {
      const data = callData("balanceOf(address)", pad(`0x${markers++}`, { size: 20 }))
      yield* story(yield* wait(() => queue.schedule({ to: token, data })), "warning")
    }
    return calls.map((call) => storyOf(call).map(stepOf).join(" "))
  })

  /** The error and the warning of the monitor of a queue, as one text. */
  const problemsOf = ({ address }: Pick<TestQueue, "address">) =>
    Effect.map(harness.monitorsOf(address), (all) => {
      const monitor = all.find(({ id }) => /(timelock-scheduled|proposal-created)$/.test(id))
      return monitor === undefined ? "there is no monitor yet" : `${monitor.error ?? ""}${monitor.warning ?? ""}`
    })

  return {
    ...harness,
    restart: patiently(harness.restart),
    watchAddresses: harness.watch,
    storyOf,
    story,
    finalStories,
    deployProtocol,
    problemsOf,
  }
})
