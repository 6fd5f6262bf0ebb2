import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { emitterCall, EMITTER_BYTECODE } from "../support/emitter.ts"
import { launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { examplePath } from "../support/user-files.ts"

const EXAMPLE = examplePath("deposit-service.ts")

/** Adds a customer once the network has processed the block `ADD_AT`, if that is set. It keeps printing the table. */
const DRIVER = `import { setTimeout } from "node:timers/promises"
import { addCustomer, Deposit, service } from "${EXAMPLE}"
for (let isAdded = false; ; await setTimeout(100)) {
  const [{ checkpoint }] = await service.resources.networks()
  if (!checkpoint) continue
  if (!isAdded && checkpoint.cursor.primary >= Number(process.env.ADD_AT)) {
    await addCustomer("${ACCOUNT}")
    isAdded = true
    console.log("added")
  }
  const rows = await service.orm.em.fork().findAll(Deposit, { orderBy: { amount: "asc" } })
  console.log("rows: " + rows.map((row) => [row.customer, row.amount]))
}`

it("examples/deposit-service.ts has at most 35 lines and no cast", () => {
  const source = readFileSync(EXAMPLE, "utf8")
  assert.isAtMost(source.trimEnd().split("\n").length, 35)
  assert.notMatch(source, /\b(as|any)\b|\w!/)
})

it.live("the deposit service credits a new customer, also after a restart, and reverts after a fork", () =>
  Effect.gen(function* () {
    const node = yield* anvil(["--chain-id", "1"])
    const sender = { account: ACCOUNT, chain: null } as const
    const token = yield* Effect.promise(async () => {
      const hash = await node.client.sendTransaction({ ...sender, data: EMITTER_BYTECODE })
      const { contractAddress } = await node.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
      await node.mine(20)
      return contractAddress!
    })
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { "driver.mjs": DRIVER })
    const launch = Effect.fnUntraced(function* (more: Record<string, string> = {}) {
      const env = { RPC_URL: node.url, TOKEN: token, ...more }
      const { output, waitUntil } = yield* launchNode(["--conditions=blockwatcher-source", "driver.mjs"], { cwd, env })
      const holds = (...amounts: Array<bigint>) => {
        const line = `rows: ${amounts.map((amount) => `${ACCOUNT},${amount}`).join()}\n`
        return waitUntil(line, () => output.stdout.endsWith(line))
      }
      return { holds, added: waitUntil("the customer is added", () => output.stdout.includes("added\n")) }
    })
    const pay = (amount: bigint, confirmations: number) =>
      Effect.promise(async () => {
        const topics = [toEventSelector("Transfer(address,address,uint256)"), pad(token), pad(ACCOUNT)]
        const data = emitterCall({ topics, data: toHex(amount, { size: 32 }) })
        const hash = await node.client.sendTransaction({ ...sender, to: token, data })
        await node.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
        await node.mine(confirmations)
      })
    const early = 10n ** 30n

    // The customer is added at the last moment: all blocks before the payment's are processed, and it lacks one confirmation.
    yield* Effect.scoped(
      Effect.gen(function* () {
        const head = yield* Effect.promise(() => node.client.getBlockNumber({ cacheTime: 0 }))
        const { holds, added } = yield* launch({ ADD_AT: `${head}` })
        yield* holds()
        yield* pay(early, 11)
        yield* added
        yield* holds()
        yield* Effect.promise(() => node.mine(1))
        yield* holds(early)
      }),
    )

    // This run adds nobody, and the program still says `values: []`.
    const { holds } = yield* launch()
    yield* holds(early)
    yield* pay(2n, 12)
    yield* holds(early, 2n)

    yield* Effect.promise(() => node.reorg(13).then(() => node.mine(1)))
    yield* holds(early)
  }),
)
