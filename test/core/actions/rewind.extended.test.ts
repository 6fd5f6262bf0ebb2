import { Effect } from "effect"
import { expect, it } from "vitest"
import { Action, Blockwatcher, layerSqlite, Match, Provider, Schema } from "blockwatcher"
import { endOf } from "blockwatcher/plugin"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitUntil } from "../../support/wait.ts"
import { databaseFiles } from "../storage/sqlite/files.ts"
import { ALICE, BOB, programWith, TRANSFERS } from "../testing/support.ts"
import { Noted } from "./contract/fixtures.ts"

const file = databaseFiles()

const until = (what: string, holds: () => Promise<boolean>) => Effect.runPromise(waitUntil(what, Effect.promise(holds)))

const deposits = evmEvent({ ...TRANSFERS, id: "deposits", include: ["payment"] })

const refund = Action.whileStanding({
  on: deposits,
  confirmations: 0,
  apply: async ({ emit, event }) => {
    await emit(Noted, { text: "keyed" }, { key: event.payload.payment!.id })
    await emit(Noted, { text: "plain" })
  },
  revert: () => {},
})

const paying = (repeat: "keyed" | "never" | "safe") =>
  Action.make({
    name: "pay",
    on: Noted,
    calls: { payOut: Provider.post({ name: "bank.payout", url: "http://127.0.0.1:1", repeat }) },
    run: ({ calls, event }) => calls.payOut(event.payload.text),
  })

it.each(["keyed", "never", "safe"] as const)(
  "a rewind parks only the payout without a key, and its preview says so, unless the call is safe (%s)",
  async (repeat) => {
    const paid: Array<string> = []
    await using app = await startTest(
      { ...programWith(), actions: [refund, paying(repeat)] },
      { crash: ["before-commit"], providers: { "bank.payout": (text: string) => paid.push(text) } },
    )
    await app.chain.mine(2)
    await app.chain.emit(deposits, { args: { from: BOB, to: ALICE, value: 5n } })
    const { warnings } = await app.resources.previewRewind("eth", endOf(1))
    const text = expect.stringMatching(/sink actions again.*without a key.*parked/)
    expect(warnings).toMatchObject(repeat === "safe" ? [] : [{ cause: "CALLS_REPEATED", matches: 1, text }])

    // Without the pause, the match could return before it is reverted.
    await app.resources.pauseNetwork("eth")
    await app.resources.rewindNetwork("eth", endOf(1))
    await until(
      "it is reverted",
      async () => (await app.actions.count({ action: "deposits", state: "succeeded" })) === 2,
    )
    await app.resources.resumeNetwork("eth")
    await until("it is applied again", async () => (await app.actions.count({ action: "pay" })) === 3)
    const state = repeat === "safe" ? "succeeded" : "parked"
    await until("it has ended", async () => (await app.actions.list({ action: "pay" })).deliveries[2]!.state === state)
    expect(paid.toSorted()).toEqual(repeat === "safe" ? ["keyed", "plain", "plain"] : ["keyed", "plain"])
  },
)

it.each([
  { confirmations: 0, parked: 1 },
  { confirmations: 3, parked: 0 },
])(
  "a reorg parks the payout of a moved transfer without a payment only if it was applied (%o)",
  async ({ confirmations, parked }) => {
    const transfers = evmEvent({ ...TRANSFERS, id: "transfers" })
    const reward = Action.whileStanding({
      on: transfers,
      confirmations,
      apply: async ({ emit }) => void (await emit(Noted, { text: "reward" })),
      revert: () => {},
    })
    const paid: Array<string> = []
    await using app = await startTest(
      { ...programWith(), actions: [reward, paying("keyed")] },
      { providers: { "bank.payout": (text: string) => paid.push(text) } },
    )
    await app.chain.emit(transfers, { args: { from: BOB, to: ALICE, value: 5n } })
    const orphaned = await app.chain.reorganise(1)
    // A step of the test kit fails if it leaves a delivery parked.
    await Promise.allSettled([app.chain.include(orphaned)])
    if (confirmations > 0) await app.chain.mine(confirmations)
    expect([paid, await app.actions.count({ state: "parked" })]).toEqual([["reward"], parked])
  },
)

it("a preview warns of the calls of an action that only a restarting worker has", async () => {
  const [path, feed] = [file("split"), new ScriptedFeed()]
  const worker = await Blockwatcher.start({ storage: layerSqlite({ path }), actions: [paying("keyed")] })
  const announced = () =>
    worker.orm.em.getConnection().execute("select 1 from blockwatcher_known_actions where action = 'pay'")
  await until("the worker is known", async () => (await announced()).length > 0).finally(worker.stop)
  await using web = await Blockwatcher.start({
    storage: layerSqlite({ path }),
    plugins: [scriptedSource(feed)],
    actions: [Action.async({ name: "credit", on: Match.of("all", Schema.Unknown), run: async () => {} })],
    resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers(["actions"])] },
  })
  feed.append([], [transfer(1)])
  await until("it is credited", async () => (await web.actions.count({ state: "succeeded" })) === 1)
  expect((await web.resources.previewRewind("test", endOf(1))).warnings).toMatchObject([{ cause: "CALLS_REPEATED" }])
})
