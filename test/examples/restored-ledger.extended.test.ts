import { execFileSync } from "node:child_process"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, numberToHex, pad, parseAbiItem, toEventSelector } from "viem"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { codeBlocks } from "../support/code-blocks.ts"
import { HOUR } from "../support/constants.ts"
import { graphqlData } from "../support/graphql.ts"
import { LEDGER_SECRET, startGuideReceiver } from "../support/guide-receiver.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { BIN, launchNode, startServe, temporaryFolder } from "../support/process.ts"
import { waitFor } from "../support/wait.ts"

const inPage = (page: string, text: string) =>
  codeBlocks("sh").find(({ place, code }) => place.startsWith(page) && code.includes(text))!.code

const CUSTOMER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

const TRANSFER = parseAbiItem("event Transfer(address indexed from, address indexed to, uint256 value)")

it.live(
  "the example ledger is set back by a day with a fork in it, and equals the chain after the documented steps",
  () =>
    Effect.gen(function* () {
      const [evm, ledger, cwd] = yield* Effect.all([anvil(), startGuideReceiver, temporaryFolder])
      // The first contract of the first account has the address of the example's token.
      const token: Address = yield* Effect.promise(() => evm.deployEmitter())
      const seeds = inPage("examples/webhook-ledger/README.md", "mkdir -p deposit-seeds")
        .replace("http://127.0.0.1:9000", ledger.url)
        .replace('"confirmations"', '"poll_interval_ms": 100, $&')
        .replace(/whsec_\$\(.*\)/, `${LEDGER_SECRET}\nBLOCKWATCHER_DEVNET_URL=${evm.url}`)
      execFileSync("sh", ["-e"], { cwd, input: seeds })
      const { url } = yield* startServe({ SEEDS_DIR: "deposit-seeds" }, { cwd })
      const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
      const settled = Effect.gen(function* () {
        yield* waitForCheckpoint(url, "devnet", Number(yield* Effect.promise(() => evm.client.getBlockNumber())))
        yield* waitFor(
          "the sink has no backlog",
          ask(`{ sink(id: "ledger") { backlog } }`),
          ({ sink }) => sink.backlog === 0,
        )
      })
      const held = Effect.map(ledger.deposits, (rows) =>
        rows.map(({ amount }) => Number(amount)).toSorted((a, b) => a - b),
      )

      /** Hours later, pays an amount in the token, and one more in the coin. */
      const pay = Effect.fnUntraced(function* (hours: number, amount: number) {
        const topics = [toEventSelector(TRANSFER), pad(ACCOUNT), pad(CUSTOMER)]
        yield* Effect.promise(async () => {
          await evm.client.increaseTime({ seconds: hours * HOUR })
          await evm.emit(token, [{ topics, data: numberToHex(amount, { size: 32 }) }])
          await evm.send([{ to: CUSTOMER, value: BigInt(amount + 1) }])
        })
        yield* settled
      })

      const onChain = Effect.promise(async () => {
        const logs = await evm.client.getLogs({ address: token, event: TRANSFER, fromBlock: 0n })
        const amounts = logs.map(({ args }) => Number(args.value))
        for (let blockNumber = await evm.client.getBlockNumber(); blockNumber > 0n; blockNumber--) {
          const { transactions } = await evm.client.getBlock({ blockNumber, includeTransactions: true })
          for (const { to, value } of transactions) if (to === CUSTOMER.toLowerCase()) amounts.push(Number(value))
        }
        return amounts.toSorted((a, b) => a - b)
      })

      yield* settled
      yield* pay(1, 10)
      yield* pay(72, 20)
      yield* pay(1, 30)
      yield* ledger.backUp
      yield* Effect.promise(() => evm.reorg(2).then(() => evm.mine(1)))
      yield* settled
      yield* pay(12, 40)
      yield* pay(12, 50)
      assert.deepStrictEqual(yield* onChain, [10, 11, 20, 21, 40, 41, 50, 51])
      assert.deepStrictEqual(yield* held, yield* onChain)

      yield* ledger.restore
      assert.deepStrictEqual(yield* held, [10, 11, 20, 21, 30, 31])
      yield* pay(0, 60)

      const steps = inPage("docs/reference/repairs.md", "--again").trim().split("\n")
      assert.lengthOf(steps, 2)
      for (const step of steps) {
        const args = step.replace("npx blockwatcher ", "").split(" ")
        const { ended, output } = yield* launchNode([BIN, ...args, "--url", url], { cwd, env: {} })
        assert.strictEqual(yield* ended, 0, output.stdout + output.stderr)
        assert.match(output.stdout, /^blocks 4 to 14: 4 matches and 1 retraction for ledger\n$/)
      }
      yield* settled
      assert.deepStrictEqual(yield* held, yield* onChain)
    }),
  240_000,
)
