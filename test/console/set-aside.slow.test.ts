import { Effect } from "effect"
import { assert, describe, it } from "vitest"
import { Action } from "../../core/index.ts"
import { evmDeposits } from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { releaseNewDatabase } from "../support/hold.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { waitFor } from "../support/wait.ts"
import { assertAccessible, assertFitsPhone, useConsole } from "./support.ts"

const [TOKEN, PAYER, ALICE, BOB] = [0x1001, 0x1002, 0x1003, 0x1004]

describe("the console's view of payments that are set aside", () => {
  const chain = new SimulatedChain()
  const credited: Array<bigint> = []
  const app = useConsole(
    Effect.gen(function* () {
      const node = yield* simulatedNode(chain)
      chain.mine(1)
      const config = {
        chain_id: chain.chainId,
        urls: [node.url],
        start: 1,
        poll_interval_ms: 20,
        confirmations: 0,
        abi_services: false,
      }
      const credit = Action.make({
        name: "credit",
        on: evmDeposits({ network: "net", list: "customers", tokens: [addressOf(TOKEN)], coin: false }),
        confirmations: 0,
        run: ({ event }) => Effect.sync(() => void credited.push(event.payload.payment.amount)),
      })
      return {
        tokens: true,
        actions: [credit],
        resources: {
          networks: [{ id: "net", module: "evm-rpc", config }],
          lists: [{ id: "customers", values: [ALICE, BOB].map(addressOf) }],
        },
      }
    }),
  )
  const caughtUp = () => app.run(waitForCheckpoint(app.runtime, "net", chain.head.number))
  const pay = (to: number, amount: number) => chain.mine(1, [transfer(TOKEN, PAYER, to, amount)])
  /** Pays Alice, and waits for her credit, which follows whatever was sent before. */
  const creditsAfter = async (amount: number) => {
    pay(ALICE, amount)
    await app.run(waitFor("Alice is credited", Effect.succeed(credited), (all) => all.includes(BigInt(amount))))
    return credited.map(Number)
  }

  it("leads to a late payment, says why it waits, and sends it only by its own button", async () => {
    await app.run(releaseNewDatabase(app.runtime))
    await caughtUp()
    const list = await app.open(`/lists/customers`)
    await list.getByRole("button", { name: new RegExp(`^Remove.*${addressOf(BOB)}`) }).click()
    await list.getByRole("alertdialog").getByRole("button", { name: "Remove" }).click()
    await list.getByText("now has 1").waitFor()
    chain.mine(2)
    await caughtUp()
    pay(BOB, 5_000)
    pay(BOB, 66)
    await caughtUp()

    const page = await app.open("/")
    await page.getByRole("link", { name: /^Open its dead letters/ }).click()
    await page.getByRole("button", { name: "Replay all" }).click()
    await page.getByText("Replay has finished: 0 delivered, 0 failed, 2 skipped").waitFor()
    await page.getByText("No payment that is set aside was sent.").waitFor()
    assert.deepEqual(await creditsAfter(1), [1])

    await page.getByRole("link", { name: /^Review/ }).click()
    await page.getByText("Payment set aside: its recipient had been removed from the monitor's list").waitFor()
    const facts = `5,000 base units of ${addressOf(TOKEN)}.*Sender ${addressOf(PAYER)}.*Recipient ${addressOf(BOB)}`
    await page.getByRole("row", { name: new RegExp(facts) }).waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)

    await page.getByRole("button", { name: /^Send 5,000/ }).click()
    await page.getByRole("alertdialog").getByRole("button", { name: "Send" }).click()
    await page.getByText("Sending has finished: 1 sent").waitFor()
    await page.getByRole("button", { name: /^Discard 66/ }).click()
    await page.getByRole("alertdialog").getByText("never credited").waitFor()
    await page.getByRole("alertdialog").getByRole("button", { name: "Discard" }).click()
    await page.getByText("No dead letters pass this filter").waitFor()
    assert.deepEqual(await creditsAfter(2), [1, 5_000, 2])
  })
})
