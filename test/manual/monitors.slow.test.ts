import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseUnits } from "viem"
import { anvil } from "../support/anvil.ts"
import { writeFiles } from "../support/process.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject, NO_SOURCIFY } from "./guide.ts"
import { ALICE, BOB, CAROL, USDC } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilShown } from "./support/program-output.ts"
import { startServer, untilStatusShows } from "./support/server.ts"
import { placeToken } from "./support/token.ts"

const PAGE = "docs/guides/monitors.md"
const { command, shown } = pageBlocks(PAGE)
const MONITOR = "seeds/monitors/large-usdc.yaml"

/** Starts a chain with 12-second blocks, over an hour of history, and a token at USDC's address. */
const startChain = Effect.gen(function* () {
  const node = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(node)
  yield* wait(() => node.client.setBlockTimestampInterval({ interval: 12 }))
  yield* placeToken(node, USDC)
  yield* wait(async () => {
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
      adapt: [["https://your-endpoint.example", url], NO_SOURCIFY],
    })
    const { cwd, run, edit } = project
    const monitor = readFileSync(join(cwd, MONITOR), "utf8")

    const failWithEdit = (script: string, from: string, to: string) =>
      Effect.sync(() => edit(MONITOR, from, to)).pipe(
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

    const server = yield* startServer(project, `exec 2>&1\n${command("serve")}`)
    yield* untilStatusShows(project, "eth running 442")
    yield* transfer(ALICE, BOB, "2500000")
    const dropped = yield* transfer(ALICE, BOB, "1200000")
    yield* untilShown(server, shown("[warning]"))
    yield* untilStatusShows(project, "eth running 461")
    const explain = (TX: string) => run(command("explain"), { env: { TX } })
    assertShows(yield* explain(dropped), shown("HELD_BY_GATE"))
    assertShows(yield* explain(tooSmall), shown("PREDICATE_FALSE"))
    assert.notInclude(server.output.stdout, "level=WARN")

    assertShows(yield* run(command("test\n")), shown("test passed"))
    assertShows(yield* failWithEdit(command("test\n"), ">=", ">"), shown("FAIL"))

    yield* run(`${command("schema")}test -f seeds/.schemas/monitor.schema.json`)
    assertShows(yield* run(`rm .env\nmv saved.yaml seeds/tests/\n${command("--strict")}`), "2 tests passed")
  }),
)
