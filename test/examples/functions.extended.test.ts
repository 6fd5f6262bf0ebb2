import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect } from "effect"
import { type Address, concat, encodePacked, type Hex, pad, size, zeroAddress } from "viem"
import { parse } from "yaml"
import { Feed } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import lending from "../support/contracts/Lending.json" with { type: "json" }
import { listen } from "../support/listen.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { examplePath } from "../support/user-files.ts"
import { waitFor } from "../support/wait.ts"

const FOLDER = examplePath("functions")
const source = (file: string) => readFileSync(examplePath(`functions/${file}`), "utf8")
const filesOf = (name: string) => [`${name}.ts`, `${name}.yaml`]

it("each example has at most 40 lines with its monitor", () => {
  for (const files of [...["worth", "total-debt", "runs-foreign-code"].map(filesOf), ["../pause.ts"]])
    assert.isAtMost(files.map(source).join("").trimEnd().split("\n").length, 40, files[0])
})

const startChain = Effect.map(anvil(), (node) => ({ node, chain: new StandardContracts(node) }))

/** Loads the examples as a user's folder, and runs the monitor of one for the contract at `address`. */
const watch = Effect.fnUntraced(function* (name: string, url: string, address: Address) {
  const config = { chain_id: 31337, urls: [url], start: 1, confirmations: 0, poll_interval_ms: 20 }
  const runtime = yield* startRuntime({
    plugins: [evmRpc],
    pluginDirectories: [FOLDER],
    resources: {
      networks: [{ id: "mainnet", module: "evm-rpc", config }],
      monitors: [{ ...parse(source(`${name}.yaml`).replaceAll(/0x\d{40}/g, address)), sinks: [] }],
    },
  })
  const matches = Effect.map(Context.get(runtime, Feed).matches({ first: 100 }), ({ items }) =>
    items.map(({ match }: any) => match),
  )
  return {
    error: Effect.map(resourcesOf(runtime).monitors, ([monitor]) => monitor!.error),
    /** A monitor's matches keep their order, so none of an earlier block can follow. */
    matchesUpTo: ({ blockNumber }: { readonly blockNumber: bigint }) =>
      waitFor("the last match", matches, (all) => all.at(-1)?.cursor.primary === Number(blockNumber)),
  }
})

it.live("worth fires above a million dollars, and says when it has no price", () =>
  Effect.gen(function* () {
    const { node, chain } = yield* startChain
    const token = yield* Effect.promise(() => chain.token())
    const prices = new Map([[`ethereum:${token.toLowerCase()}`, 2.5]])
    const times: Array<number> = []
    // DefiLlama answers under the name that it was asked for, and leaves out a coin that it has no price for.
    const PRICES_URL = yield* listen((request, response) => {
      const [, time, coin] = /^\/prices\/historical\/(\d+)\/([\w:]+)$/.exec(request.url!) ?? []
      if (coin === undefined) return response.writeHead(404).end()
      const [price, timestamp] = [prices.get(coin.toLowerCase()), Number(time)]
      times.push(timestamp)
      const coins = { [coin]: price && { decimals: 6, symbol: "USD", price, timestamp, confidence: 0.99 } }
      return response.end(JSON.stringify({ coins }))
    })
    const { matchesUpTo, error } = yield* watch("worth", node.url, token).pipe(
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env: { PRICES_URL } })),
    )
    const mint = (tokens: bigint) =>
      Effect.promise(() => chain.send(token, "mint(address,uint256)", ACCOUNT, tokens * 10n ** 6n))

    yield* mint(400_000n)
    const matches = yield* matchesUpTo(yield* mint(400_001n))
    assert.deepStrictEqual(
      matches.map(({ event }) => event.reads),
      [{ usd: "1000002" }],
    )
    assert.include(times, matches[0].event.block.timestamp)

    prices.clear()
    yield* mint(500_000n)
    yield* waitFor("the monitor's error", error, (text) => text?.includes("has no price") === true)
  }),
)

it.live("totalDebt fires when the loans exceed the ceiling, and resolves when they equal it", () =>
  Effect.gen(function* () {
    const { node, chain } = yield* startChain
    const registry = yield* Effect.promise(() => chain.deploy(lending.Registry))
    const repaid = yield* Effect.promise(async () => {
      await chain.send(registry, "lend(uint256,uint256)", 20n, 50n)
      await chain.send(registry, "lend(uint256,uint256)", 1n, 1n)
      return chain.send(registry, "repayLast()")
    })
    const { matchesUpTo } = yield* watch("total-debt", node.url, registry)
    assert.deepStrictEqual(
      (yield* matchesUpTo(repaid)).map(({ event, alert }) => `${alert.status} at ${event.reads.debt}`),
      ["firing at 1001", "resolved at 1000"],
    )
  }),
)

const MULTI_SEND = "0x38869bf66a61cf6bdb996a6ae40d5853fd43b526"
const MULTI_SEND_ARTIFACT = "safe-1.4.1/build/artifacts/contracts/libraries/MultiSend.sol/MultiSend.json"
const EXECUTE = "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)"

/** No refund, and the signature of an owner who sends the transaction. */
const BY_OWNER = [0n, 0n, 0n, zeroAddress, zeroAddress, `${pad(ACCOUNT)}${"00".repeat(32)}01`]

type Call = readonly [operation: 0 | 1, to: Address, data: Hex]

const entry = ([operation, to, data]: Call) =>
  encodePacked(["uint8", "address", "uint256", "uint256", "bytes"], [operation, to, 0n, BigInt(size(data)), data])
const packed = (entries: Hex): Call => [1, MULTI_SEND, callData("multiSend(bytes)", entries)]
const batch = (...calls: ReadonlyArray<Call>) => packed(concat(calls.map(entry)))

it.live("runsForeignCode finds a delegate call at any depth of a Safe's batch", () =>
  Effect.gen(function* () {
    const { node, chain } = yield* startChain
    const { safe, incidents } = yield* Effect.promise(async () => {
      const [safe, token] = [await chain.safe("1.4.1"), await chain.token()]
      const copy = await chain.deploy(createRequire(import.meta.url)(MULTI_SEND_ARTIFACT))
      await node.client.setCode({ address: MULTI_SEND, bytecode: (await node.client.getCode({ address: copy }))! })
      const execute = ([operation, to, data]: Call) => chain.send(safe, EXECUTE, to, 0n, data, operation, ...BY_OWNER)
      const plain: Call = [0, token, callData("approve(address,uint256)", ACCOUNT, 1n)]
      const foreign: Call = [1, token, plain[2]]
      const quoting: Call = [0, ACCOUNT, entry(foreign)]
      for (const call of [plain, batch(plain, plain), batch(plain, batch(plain)), batch(quoting)]) await execute(call)
      return {
        safe,
        incidents: [
          await execute(foreign),
          await execute(batch(plain, foreign)),
          await execute(batch(batch(plain), batch(plain, batch(foreign)), plain)),
          await execute(batch([0, ACCOUNT, `0x${"00".repeat(40_000)}`], foreign)),
          await execute([1, copy, batch(plain)[2]]),
          // MultiSend reads the rest of this entry from empty memory.
          await execute(packed(concat(["0x01", ACCOUNT, pad("0x")]))),
        ],
      }
    })
    const { matchesUpTo } = yield* watch("runs-foreign-code", node.url, safe)
    assert.deepStrictEqual(
      (yield* matchesUpTo(incidents.at(-1)!)).map(({ event }) => event.transaction.hash),
      incidents.map(({ transactionHash }) => transactionHash),
    )
  }),
)
