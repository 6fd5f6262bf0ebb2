import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseUnits } from "viem"
import { anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { servePage } from "./serve-page.ts"

const PAGE = "docs/guides/monitors.md"
const MONITOR = "seeds/monitors/large-usdc.yaml"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const BOB = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
const CAROL = "0x90F79bf6EB2c4f870365E785982E1f101E93b906"

const command = (text: string) => printed(PAGE, "sh", text)
const shown = (text: string) => printed(PAGE, "text", text)

/** Starts a chain with 12-second blocks, over an hour of history, and a token at USDC's address. */
const startChain = Effect.gen(function* () {
  const node = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(node)
  yield* wait(async () => {
    await node.client.setBlockTimestampInterval({ interval: 12 })
    const bytecode = await node.client.getCode({ address: await contracts.token() })
    await node.client.setCode({ address: USDC, bytecode: bytecode! })
    await contracts.send(USDC, "mint(address,uint256)", ALICE, parseUnits("10000000", 6))
    await node.client.mine({ blocks: 400, interval: 12 })
  })

  /** Sends USDC, lets two minutes pass, and returns the transaction's hash. */
  const transfer = (account: Address, to: Address, amount: string) =>
    wait(async () => {
      const data = callData("transfer(address,uint256)", to, parseUnits(amount, 6))
      const { transactionHash } = await contracts.transact({ account, to: USDC, data })
      await node.client.mine({ blocks: 9, interval: 12 })
      return transactionHash
    })

  return { url: node.url, transfer }
})

it.live("the guide to monitors works as printed", () =>
  Effect.gen(function* () {
    const { url, transfer } = yield* startChain
    const project = yield* makeProject([PAGE], {
      adapt: (code) =>
        code.replace("https://your-endpoint.example", url).replace("chain_id: 1,", "chain_id: 1, abi_services: false,"),
    })
    const { cwd, run } = project
    const monitor = readFileSync(join(cwd, MONITOR), "utf8")

    const failWithEdit = (script: string, from: string, to: string) =>
      writeFiles(cwd, { [MONITOR]: monitor.replace(from, to) }).pipe(
        Effect.andThen(run(script, { exitCode: 1 })),
        Effect.ensuring(writeFiles(cwd, { [MONITOR]: monitor })),
      )

    assertShows(yield* run(command("check\n")), shown("is fine"))
    assertShows(yield* failWithEdit(command("check\n"), "args.value >=", "args.amount >="), shown("no field amount"))

    yield* transfer(ALICE, BOB, "2500000")
    yield* transfer(ALICE, BOB, "1200000")
    const tooSmall = yield* transfer(BOB, CAROL, "900000")
    yield* transfer(BOB, CAROL, "2000000")
    const backtest = `${command("backtest").trim()} --save-test saved.yaml`
    assertShows(yield* run(backtest), shown("3 hits"))

    const server = yield* servePage(PAGE, project)
    yield* server.waitForOutput("npx blockwatcher status", "eth running 442")
    yield* transfer(ALICE, BOB, "2500000")
    const dropped = yield* transfer(ALICE, BOB, "1200000")
    yield* server.waitForLog("[warning]")
    yield* server.waitForOutput("npx blockwatcher status", "eth running 461")
    const explain = (TX: string) => run(command("explain"), { env: { ...server.env, TX } })
    assertShows(yield* explain(dropped), shown("HELD_BY_GATE"))
    assertShows(yield* explain(tooSmall), shown("PREDICATE_FALSE"))
    assert.notInclude(server.output.stdout, "level=WARN")

    assertShows(yield* run(command("test\n")), shown("test passed"))
    assertShows(yield* failWithEdit(command("test\n"), ">=", ">"), shown("FAIL"))

    yield* run(`${command("schema")}test -f seeds/.schemas/monitor.schema.json`)
    assertShows(yield* run(`rm .env\nmv saved.yaml seeds/tests/\n${command("--strict")}`), "2 tests passed")
  }),
)
