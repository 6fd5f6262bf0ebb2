/* The README's path on a real Hardhat node: `init`, `watch` and `serve`, with mocks of Slack and PagerDuty. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import { startChat } from "../../support/destinations/chat.ts"
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import { slackWebhook } from "../../support/destinations/slack.ts"
import { startHardhat } from "../../support/hardhat.ts"
import { temporaryFolder } from "../../support/process.ts"
import { waitFor } from "../../support/wait.ts"
import { CHAINS, command, serve, SYSTEM_ADDRESS } from "./installation.ts"

/** Hardhat's second account, which starts with 10,000 ETH. */
const WALLET = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const THIEF = "0x1111111111111111111111111111111111111111"

const destination = (name: string, config: Readonly<Record<string, unknown>>) => [
  "--destination",
  name,
  ...Object.entries(config).flatMap(([key, value]) => ["--set", `${key}=${value}`]),
]

it.live.each(CHAINS)(
  "a watch raises an alarm, retracts it after a fork, and pages once for each theft of ETH, with EIP-7708 $when",
  ({ firstRules }) =>
    Effect.gen(function* () {
      const chain = yield* startHardhat(firstRules)
      const [cwd, slack, pager] = yield* Effect.all([temporaryFolder, startChat(slackWebhook), startPagerDuty()])
      const { contracts } = chain
      const pay = (to: Address, ether: string) =>
        Effect.promise(() => contracts.transact({ to, value: parseEther(ether) }))
      const token = yield* Effect.promise(() => contracts.token())
      const safe = yield* Effect.promise(() => contracts.safe("1.4.1"))
      yield* Effect.all([pay(safe, "99"), pay(WALLET, "1")])
      // `init` must find the traces also if the newest block has no transaction to try them on.
      if (firstRules === "amsterdam") yield* Effect.promise(() => chain.client.mine({ blocks: 1 }))

      const chat = destination("slack", slack.config)
      assert.notInclude(yield* command(cwd, "init", "--rpc-url", chain.url, "--for", "alerts", ...chat), "no traces")
      yield* command(cwd, "init", ...destination("pagerduty", pager.config))
      const printed = yield* command(cwd, "watch", token, safe, WALLET, "--yes")
      assert.notInclude(printed.toLowerCase(), SYSTEM_ADDRESS)
      const { ask, caughtUp, faults } = yield* serve(cwd, chain)
      yield* waitFor("each address has monitors", ask("{ watches { addresses { monitors { id } } } }"), ({ watches }) =>
        watches[0].addresses.every(({ monitors }: any) => monitors.length > 0),
      )
      /** Balances are read in the first block of every 30 seconds, and Hardhat mines no block by itself. */
      const nextReading = Effect.promise(async () => {
        await chain.client.increaseTime({ seconds: 30 })
        await chain.client.mine({ blocks: 1 })
      }).pipe(Effect.andThen(caughtUp))
      yield* pay(safe, "1")
      yield* nextReading

      const slackShows = (what: RegExp) =>
        waitFor(
          `Slack shows ${what}`,
          Effect.sync(() => slack.messages.map(({ text }) => text)),
          (texts) => texts.some((text) => what.test(text)),
        )
      const pause = Effect.promise(() => contracts.send(token, "pause()"))
      yield* chain.orphan(Effect.andThen(pause, slackShows(/paused/i)))
      yield* slackShows(/removed by a reorg/i)

      /** What has paged, apart from the pause and its retraction. */
      const pages = Effect.sync(() =>
        pager.events.flatMap((event) =>
          "payload" in event && !/paused/i.test(event.payload.summary) ? [event.payload.summary] : [],
        ),
      )
      if (firstRules === "osaka") yield* chain.upgrade
      const { logs } = yield* pay(WALLET, "5")
      assert.deepStrictEqual(
        logs.map(({ address }) => address),
        [SYSTEM_ADDRESS],
      )
      yield* pay(safe, "5")
      yield* nextReading
      assert.deepStrictEqual(yield* pages, [])

      yield* Effect.promise(async () => {
        await contracts.execute(safe, THIEF, "0x", parseEther("100"))
        await contracts.transact({ account: WALLET, to: THIEF, value: parseEther("9000") })
      })
      yield* nextReading
      yield* waitFor("both thefts page", pages, ({ length }) => length >= 2)
      yield* nextReading
      const summaries = yield* pages
      assert.lengthOf(summaries, 2, summaries.join("\n"))
      for (const loss of [/\b100 ETH/, /\b9,000(\.\d+)? ETH/]) assert.match(summaries.join("\n"), loss)
      assert.notMatch(slack.messages.map(({ text }) => text).join("\n"), /0xffff|base units/i)
      assert.deepStrictEqual([yield* faults, slack.violations, pager.violations], [[], [], []])
    }),
  600_000,
)
