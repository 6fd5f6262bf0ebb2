/* A page that has become untrue says so. */
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { encodeFunctionData, type Hex } from "viem"
import { assert, expect, it } from "vitest"
import { paths } from "../../server/console/app/shell/paths.ts"
import { deployReserve, RESERVE_ABI, RESERVE_ADDRESS } from "../../server/devnet/reserve.ts"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { THIEF } from "../../server/devnet/theft.ts"
import { deployToken, TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { makeWallet } from "../../server/devnet/wallet.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { usd } from "../support/constants.ts"
import { callData } from "../support/standard-contracts.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { fill, openCard, press, useConsole } from "./support.ts"

const PATIENT = { timeout: 60_000, interval: 200 }

let chain: Effect.Success<ReturnType<typeof anvil>>

const app = useConsole(
  Effect.gen(function* () {
    chain = yield* anvil()
    yield* deployToken(makeWallet(chain.url), ACCOUNT, [ACCOUNT])
    yield* deployReserve(makeWallet(chain.url), ACCOUNT)
    const config = { url: chain.url, chain_id: 31_337, confirmations: 0, poll_interval_ms: 200, abi_services: false }
    const selector = { kind: "event", address: TOKEN_ADDRESS, event: TRANSFER }
    return {
      resources: {
        networks: [{ id: "devnet", module: "evm-rpc", names: { [TOKEN_ADDRESS]: "Devnet Dollar" }, config }],
        monitors: [{ id: "transfers", network: "devnet", selector, sinks: [] }],
        watches: [{ id: "protocol", addresses: [{ network: "devnet", address: RESERVE_ADDRESS, name: "Reserve" }] }],
      },
    }
  }),
)

const sees = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor({ timeout: 45_000 })

/** Mines enough for a sample, and waits until it is read. */
const sample = async (blocks = 2) => {
  await chain.client.mine({ blocks, interval: 31 })
  await app.run(waitForCheckpoint(app.runtime, "devnet", Number(await chain.client.getBlockNumber({ cacheTime: 0 }))))
}

/** The same transaction each time that the chain is in the same state. */
const steal = (): Promise<Hex> =>
  chain.client.sendTransaction({
    account: THIEF,
    to: RESERVE_ADDRESS,
    data: encodeFunctionData({ abi: RESERVE_ABI, functionName: "withdraw", args: [93] }),
    gas: 500_000n,
    gasPrice: 10n ** 10n,
  })

/** The ids of the theft's transfer and of its alarm, once both stand. */
const theftMatches = async () => {
  const read = async () => {
    const { nodes } = (await app.api("{ matches { nodes { id monitor } } }")).matches
    return ["transfers", "funds-leaving"].map((name) => nodes.findLast((one: any) => one.monitor.includes(name))?.id)
  }
  await expect.poll(read, PATIENT).toEqual([expect.any(String), expect.any(String)])
  return read()
}

const theft = { hash: "0x" as Hex, before: "0x" as Hex, matches: [] as Array<string> }

it("says on a transaction's page that a reorg has undone it", async () => {
  const monitors = async () => JSON.stringify(await app.api("{ monitors { id } }"))
  await expect.poll(monitors, PATIENT).toContain("funds-leaving")
  await sample()
  await sample()
  theft.before = await chain.client.snapshot()
  theft.hash = await steal()
  await sample()
  theft.matches = await theftMatches()

  const page = await app.open(paths.transaction("devnet", theft.hash))
  await sees(page, "Who lost and gained")
  await chain.client.revert({ id: theft.before })
  await sample(5)
  await sees(page, "A reorg has undone it")
  assert.strictEqual(await page.getByText(/Succeeded|Who lost and gained/).count(), 0)

  await page.reload()
  await sees(page, "A reorg has undone it")
})

it("links a retracted transfer and a retracted alarm to the matches that have replaced them", async () => {
  const pages = await Promise.all(theft.matches.map((id) => app.open(paths.match(id))))
  for (const page of pages) await sees(page, "It no longer holds")
  const transaction = await app.open(paths.transaction("devnet", theft.hash))
  await sees(transaction, "A reorg has undone it")
  assert.strictEqual(await steal(), theft.hash)
  await sample()
  const current = await theftMatches()
  for (const [i, page] of pages.entries()) {
    const link = page.getByRole("link", { name: "See the current match" })
    assert.strictEqual(await link.getAttribute("href"), `#${paths.match(current[i])}`)
    assert.strictEqual(await page.getByText("It no longer holds").count(), 0)
  }
  await transaction.bringToFront()
  await sees(transaction, "Who lost and gained")
})

it("loads a transaction that was opened while the server was down, once it is back", async () => {
  const page = await app.open("/")
  let isDown = true
  await page.route("**/graphql", (route) => (isDown ? route.abort() : route.continue()))
  await page.goto(`${app.consoleUrl}#${paths.transaction("devnet", theft.hash)}`)
  await sees(page, "This could not be read")
  isDown = false
  // The server reports a change to each new connection, as it does for this edit.
  await app.api(`mutation { putList(input: { id: "any", values: [] }) { id } }`)
  await sees(page, "Who lost and gained")
})

it("shows the amount in a token's call with its unit", async () => {
  const data = callData("transfer(address,uint256)", THIEF, usd(3_239))
  const hash = await chain.client.sendTransaction({ account: ACCOUNT, to: TOKEN_ADDRESS, data })
  await sample()
  const page = await app.open(paths.transaction("devnet", hash))
  await page
    .getByRole("definition")
    .filter({ hasText: /^3,239 .*DEVD$/ })
    .waitFor()
})

it("offers presets and the event Transfer for a token that is already watched", async () => {
  const add = `[{ network: "devnet", address: "${TOKEN_ADDRESS}" }]`
  await app.api(`mutation { putWatch(input: { id: "token", addresses: ${add} }) { id } }`)
  const page = await app.open(paths.newMonitor({ network: "devnet", address: TOKEN_ADDRESS }))
  await sees(page, "It is already in the watch token")
  await page.getByRole("checkbox", { name: /Large transfer/ }).waitFor()
  await page.getByText("Write your own").first().click()
  await page.getByRole("checkbox", { name: /^Transfer ?\(/ }).waitFor()
  await app.api(`mutation { deleteWatch(id: "token") }`)
})

/** Opens the reserve's limits, and returns the page and the function that saves a percentage. */
const tuning = async () => {
  const page = await app.open("/contracts")
  await openCard(page, "Reserve")
  await press(page, "button", "Tune Reserve")
  const funds = page.getByRole("dialog").getByRole("group", { name: "Funds leaving" })
  const save = async (percent: string) => {
    await fill(funds, "Percent", percent)
    await page.keyboard.press("Enter")
  }
  return { page, funds, save }
}

it("refuses a limit with a decimal comma at its field", async () => {
  const { funds, save } = await tuning()
  await save("2,5")
  await funds.getByText("'2,5' is ambiguous").waitFor()
})

it("says when a limit applies that an open alert holds back", async () => {
  const { page, save } = await tuning()
  await save("35")
  await sees(page, /^Saved\. .* keeps its former limits .* at the latest/)
})

it("calls the deletions of a watch's monitors deletions in the audit log", async () => {
  await app.api(
    `mutation { changeWatch(id: "protocol", remove: [{ network: "devnet", address: "${RESERVE_ADDRESS}" }]) { id } }`,
  )
  const page = await app.open("/audit-log")
  await sees(page, /^Delete monitor \S*funds-leaving/)
  await sees(page, /^Remove from watch protocol/)
})
