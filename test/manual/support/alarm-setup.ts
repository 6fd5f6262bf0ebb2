/* What the tests of the three guides to alarms share: a chain, mocks of Slack and PagerDuty, and a project. */
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import { anvil } from "../../support/anvil.ts"
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import { graphqlData } from "../../support/graphql.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { makeProject } from "../guide.ts"
import { BOB } from "./addresses.ts"
import { pageBlocks } from "./page-blocks.ts"
import { startServer } from "./server.ts"

export const ALARMS = "docs/guides/alarms.md"

export const THIEF = BOB

export const startAlarms = Effect.fnUntraced(function* (page: string) {
  const node = yield* anvil()
  const contracts = new StandardContracts(node)
  const slack = yield* startReceiver()
  slack.always(({ body }) =>
    JSON.parse(body.toString()).text === "" ? respond(400, { body: "no_text" }) : respond(200, { body: "ok" }),
  )
  const pager = yield* startPagerDuty()
  const project = yield* makeProject([ALARMS, page], {
    env: {
      RPC_URL: node.url,
      SLACK_WEBHOOK: `${slack.origin}/hook`,
      PAGERDUTY_KEY: pager.config.routing_key,
    },
    adapt: [["--destination pagerduty", `--destination pagerduty --set api_url=${pager.config.api_url}`]],
  })

  const ask = <Data>(query: string) => wait(() => graphqlData<Data>(`${project.origin}/graphql`, query))

  /** Mines a block that is late enough for the monitors to read their values again. */
  const nextReading = wait(async () => {
    await node.client.increaseTime({ seconds: 31 })
    await node.mine(1)
  })

  const serve = startServer(project, `exec ${pageBlocks(ALARMS).command("blockwatcher serve")}`)

  /** Waits until the monitors with these ids exist, and every monitor has its first reading. */
  const monitoring = (...ids: ReadonlyArray<string>) =>
    waitFor(
      "the monitors run",
      Effect.andThen(nextReading, project.run("npx blockwatcher monitors")),
      (list) => ids.every((id) => list.includes(id)) && !list.includes("waiting"),
    )

  /** Slack shows a time without the backticks that keep it from being read as an emoji. */
  const messages = (): ReadonlyArray<string> =>
    slack.requests.map(({ body }) => JSON.parse(body.toString()).text.replaceAll("`", ""))

  const pages = (): ReadonlyArray<string> =>
    pager.events.flatMap((event) => (event.event_action === "trigger" ? [event.payload.summary] : []))

  const firstWith = (texts: () => ReadonlyArray<string>) => (part: string) =>
    waitFor(`a message has "${part}"`, Effect.sync(texts), (all) => all.some((text) => text.includes(part))).pipe(
      Effect.map((all) => all.find((text) => text.includes(part))!),
    )

  const setBalance = (address: Address, ether: string) =>
    wait(() => node.client.setBalance({ address, value: parseEther(ether) }))

  const deployVault = Effect.tap(
    wait(() => contracts.deploy("EchoingOwnable")),
    (vault) => setBalance(vault, "500"),
  )

  /** Sends ETH in the name of any address, even a contract's. */
  const pay = (from: Address, to: Address, ether: string) =>
    wait(async () => {
      await node.client.impersonateAccount({ address: from })
      await contracts.transact({ account: from, to, value: parseEther(ether) })
    })

  return {
    ...project,
    contracts,
    pager,
    ask,
    acknowledge: (monitor: string) => ask(`mutation { acknowledge(monitor: "${monitor}") }`),
    serve,
    monitoring,
    nextReading,
    messages,
    pages,
    messageWith: firstWith(messages),
    pageWith: firstWith(pages),
    setBalance,
    deployVault,
    pay,
    /** Runs the page's only shell block that contains a text. */
    follow: (text: string, from = page) => project.run(pageBlocks(from).command(text)),
    shown: pageBlocks(page).shown,
  }
})
