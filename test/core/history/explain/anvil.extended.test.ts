import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { type Address, encodeFunctionData, getAddress, type Hex, parseAbi, toHex } from "viem"
import { type ExplainRequest, Permanent, type Verdict } from "../../../../core/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import tokenArtifact from "../../../../server/devnet/contract/Token.json" with { type: "json" }
import { TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { TOKEN_ABI } from "../../../../server/devnet/token.ts"
import { GraphqlServer } from "../../../../server/http.ts"
import { ACCOUNT, anvil } from "../../../support/anvil.ts"
import payments from "../../../support/contracts/Payments.json" with { type: "json" }
import { waitForCheckpoint } from "../../../support/network.ts"
import { BIN, launchNode } from "../../../support/process.ts"
import { acceptingPlugin, FAR_FUTURE } from "../../../support/routing.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

const BOB = getAddress(`0x${"b0".repeat(20)}`)
const EVE = getAddress(`0x${"e5".repeat(20)}`)
const TRANSFER_CALL = "function transfer(address to, uint256 value)"
const PAYER = parseAbi([
  "constructor((uint8,address,uint256,bytes)[] steps)",
  "function run((uint8,address,uint256,bytes)[] steps) payable",
])

const calling = (functionName: string, ...args: ReadonlyArray<unknown>) =>
  encodeFunctionData({ abi: TOKEN_ABI, functionName, args })

/** A chain with a token, a proxy of it, and a contract that holds tokens and makes calls. */
const start = Effect.fnUntraced(function* (monitorsOf: (token: Address) => Record<string, object>, config = {}) {
  const node = yield* anvil()
  const { client } = node
  const mined = (sending: () => Promise<Hex>) =>
    Effect.promise(async () => {
      const receipt = await client.waitForTransactionReceipt({ hash: await sending(), pollingInterval: 10 })
      return { transaction: receipt.transactionHash, block: Number(receipt.blockNumber), receipt }
    })
  const deploy = (abi: any, { bytecode }: { bytecode: string }, ...args: ReadonlyArray<unknown>) =>
    Effect.map(
      mined(() => client.deployContract({ account: ACCOUNT, abi, bytecode: bytecode as Hex, args })),
      ({ receipt }) => getAddress(receipt.contractAddress!),
    )
  const payer = yield* deploy(PAYER, payments.Payer, [])
  const token = yield* deploy(TOKEN_ABI, tokenArtifact, [ACCOUNT, payer], 10n ** 30n)
  const proxy = yield* deploy(parseAbi(["constructor(address code)"]), payments.WalletProxy, token)
  const transfers = { network: "net", selector: { kind: "event", address: token, event: TRANSFER }, sinks: ["ok"] }
  const runtime = yield* startRuntime({
    plugins: [evmRpc, acceptingPlugin("chat", true)],
    resources: {
      networks: [
        {
          id: "net",
          module: "evm-rpc",
          config: { url: node.url, chain_id: 31337, poll_interval_ms: 20, confirmations: 0, start: 4, ...config },
        },
      ],
      lists: [{ id: "customers", values: [EVE] }],
      sinks: [
        { id: "ok", deliver: () => Effect.void },
        { id: "broken", deliver: () => Effect.fail(new Permanent({ reason: "HTTP 404: no such hook" })) },
        { id: "slow", buffer: "DURABLE", deliver: () => Effect.void },
        { id: "chat", module: "chat", config: {} },
      ],
      monitors: Object.entries(monitorsOf(token)).map(([id, parts]) => Object.assign({ id }, transfers, parts)),
    } as any,
  })
  const resources = resourcesOf(runtime)
  const send = (to: Address, data: Hex, value = 0n) =>
    mined(() => client.sendTransaction({ account: ACCOUNT, to, data, value, gas: 500_000n }))
  const sendAndRead = (...input: Parameters<typeof send>) =>
    Effect.tap(send(...input), ({ block }) => waitForCheckpoint(runtime, "net", block))
  const pay = (value: bigint) => sendAndRead(token, calling("transfer", BOB, value))

  /** Expects one explanation, whose text has the parts in their order. */
  const says = Effect.fnUntraced(function* (
    monitor: string,
    { transaction, block }: ExplainRequest,
    verdict: Verdict,
    ...parts: ReadonlyArray<string | RegExp>
  ) {
    const all = yield* resources.explain(monitor, transaction === undefined ? { block: block! } : { transaction })
    assert.deepStrictEqual(
      all.map((one) => one.verdict),
      [verdict],
      JSON.stringify(all),
    )
    let rest = all[0]!.text
    for (const part of parts) {
      const at = typeof part === "string" ? rest.indexOf(part) : rest.search(part)
      assert.isAtLeast(at, 0, `${monitor}: "${part}" is not in its place in: ${all[0]!.text}`)
      rest = rest.slice(at)
    }
    return all[0]!
  })
  return { node, runtime, resources, token, proxy, payer, transfers, send, sendAndRead, pay, says }
})

describe("explain, on anvil", () => {
  it.live("says what a transaction holds instead, the nearest miss first", () =>
    Effect.gen(function* () {
      const { token, proxy, payer, sendAndRead, pay, says } = yield* start((address) => ({
        transfers: {},
        indexed: {
          selector: { kind: "event", address, event: "event Transfer(address indexed a, address b, uint256 c)" },
        },
        listed: { selector: { kind: "event", address, event: TRANSFER, args: { to: { list: "customers" } } } },
        filtered: { selector: { kind: "event", address, event: TRANSFER, args: { to: EVE } } },
        calls: { selector: { kind: "call", address, function: TRANSFER_CALL } },
        deposits: { selector: { kind: "native_transfer", to: BOB, min_value: 100, depth: "transaction" } },
        supply: { selector: { kind: "state", every: 50, reads: { wei: { balance: BOB } } } },
      }))
      const NO = "NOT_SELECTED"
      const paid = yield* pay(5n)
      yield* says("indexed", paid, NO, "it has 2 indexed arguments, and the selector's signature has 1")
      yield* says("listed", paid, NO, `its \`to\` is ${BOB}, which is not in list "customers"`)
      yield* says("filtered", { block: paid.block }, NO, `\`args\` wants ${EVE}`, "1 transaction and 1 log")
      yield* says("supply", paid, NO, "between two samples", "at 0 and 50")

      const proxied = yield* sendAndRead(proxy, calling("transfer", BOB, 0n))
      yield* says("transfers", proxied, NO, `emitted by ${proxy}, but the selector's \`address\` is ${token}`, "proxy")
      yield* says("calls", proxied, NO, "delegate call", `\`transfer\` was called on ${proxy}`)
      const approved = yield* sendAndRead(token, calling("approve", BOB, 1n))
      yield* says("transfers", approved, NO, `${token} emitted \`Approval(address,address,uint256)\``)
      yield* says("calls", approved, NO, "got a call of `approve(address,uint256)`")
      yield* says("transfers", yield* pay(10n ** 40n), NO, "reverted", "calls `transfer(address,uint256)`")

      const steps = [[0, token, 0n, calling("transfer", BOB, 7n)] as const, [0, BOB, 200n, "0x"] as const]
      const inner = yield* sendAndRead(
        payer,
        encodeFunctionData({ abi: PAYER, functionName: "run", args: [steps] }),
        200n,
      )
      yield* says("calls", inner, NO, "makes this call inside the transaction", '"depth": "any"')
      yield* says("deposits", inner, NO, "makes this transfer inside the transaction", `goes to ${payer}`)
      yield* says("deposits", yield* sendAndRead(BOB, "0x", 99n), NO, "99 wei, below the selector's `min_value` of 100")
    }),
  )

  it.live("shows the comparisons of a predicate, and why a gate holds a hit", () =>
    Effect.gen(function* () {
      const { pay, says, resources, token } = yield* start(() => ({
        whales: { predicate: `(args.value + 1) * 2 > 2000000000000000000000003 && !(args.to in list("customers"))` },
        ratio: { predicate: "100 / (args.value - 40) > 1" },
        near: { predicate: "abs(args.value - 45) > max(block.number, 1) * 100" },
        contract: {
          selector: { kind: "transaction", reads: { size: { code: "$from" } } },
          predicate: "reads.size > 0",
        },
        burst: { gate: { type: "threshold", count: 3, windowMs: 3_600_000, by: "args.from" } },
        once: { gate: { type: "max_once", windowMs: 3_600_000 } },
        total: { gate: { type: "sum", of: "args.value", above: "100", window: "1h" } },
        edge: { predicate: "args.value < 100", gate: { type: "edge" } },
        quiet: { gate: { type: "absence", window: "25h" } },
      }))
      const [first, second] = [yield* pay(40n), yield* pay(50n)]
      yield* says("ratio", first, "PREDICATE_FAILED", "by zero", "(args.value is 40)", "dead letter")
      yield* says("near", first, "PREDICATE_FALSE", "(abs(args.value - 45) is 5, args.value is 40,", "block.number is")
      yield* says("contract", first, "PREDICATE_FALSE", "(reads.size is 0)")
      const HELD = "HELD_BY_GATE"
      yield* says("burst", second, HELD, `2 of 3 hits for the key ${ACCOUNT} within 1 h`)
      yield* says("once", second, HELD, `a hit in block ${first.block} matched`, "dropped for 1 h")
      yield* says("total", second, HELD, "the total is 90 in 2 hits within 1 h, and must be above 100")
      yield* says("edge", first, "MATCHED", "fired the alert")
      yield* says("edge", second, HELD, `already firing, since block ${first.block}`)
      yield* says("quiet", second, HELD, "restarts the clock", "25 h")

      const third = yield* pay(10n ** 24n)
      const { event } = yield* says(
        "whales",
        third,
        "PREDICATE_FALSE",
        "`(args.value + 1) * 2 > 2000000000000000000000003` is false ((args.value + 1) * 2 is 2000000000000000000000002,",
        `\`args.to in list("customers")\` is false (args.to is ${BOB})`,
      )
      assert.strictEqual(event!["address"], token)
      yield* says("burst", first, "MATCHED", '"ok"')
      yield* says("total", first, HELD, `in block ${third.block}, is the match`)
      yield* says("total", third, "MATCHED", "a total of 1000000000000000000000090 in 3 hits")
      yield* says("edge", third, "MATCHED", "resolved the alert")
      // The answer is that of the time, not of the alert's present state.
      yield* says("edge", second, HELD, "already firing")
      // The token's creation has a transfer to each holder.
      assert.deepStrictEqual(
        (yield* resources.explain("whales", { block: 2 })).map(({ verdict }) => verdict),
        ["MATCHED", "MATCHED"],
      )
    }),
  )

  it.live("tells the state of each delivery, and why an event that would match was not delivered", () =>
    Effect.gen(function* () {
      const { node, runtime, resources, transfers, token, pay, send, says } = yield* start(() => ({
        all: { sinks: ["ok", "broken", "slow", "chat"] },
        off: { enabled: false },
        nowhere: { sinks: [] },
        edited: { predicate: "args.value > 1000" },
      }))
      yield* resources.pauseSink("slow")
      yield* resources.putSilence({ id: "night", match: {}, until: FAR_FUTURE })
      const paid = yield* pay(5n)
      const { deliveries } = yield* says("all", paid, "MATCHED", 'Failed for "broken"', "no such hook")
      assert.deepStrictEqual(Object.fromEntries(deliveries.map(({ sink, state }) => [sink, state])), {
        ok: "DELIVERED",
        broken: "DEAD",
        slow: "WAITING",
        chat: "SILENCED",
      })
      yield* says("off", paid, "MATCHED", "would match, but the monitor is disabled")
      yield* says("nowhere", paid, "MATCHED", "reaches no sink")
      yield* resources.putMonitor({ ...transfers, id: "edited" })
      const later = yield* pay(6n)
      yield* says("edited", paid, "MATCHED", "took effect only at block 5", `backfill edited --from ${paid.block}`)

      yield* Effect.promise(() => node.reorg(1))
      const orphaned = yield* waitFor(
        "the retraction is delivered",
        resources.explain("edited", { transaction: later.transaction }),
        (all) => all[1]?.deliveries[0]?.reason === "the retraction is delivered",
      )
      assert.include(orphaned[0]!.text, "The network did see it, in a block that was taken back")
      assert.include(orphaned[1]!.text, "Then it was retracted")

      yield* resources.pauseNetwork("net")
      yield* waitFor("it is paused", resources.networks, ([network]) => network!.state === "PAUSED")
      yield* says("all", yield* send(token, calling("transfer", BOB, 1n)), "MATCHED", 'network "net" is paused')

      const options = { host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 1_000 }
      const built = yield* Layer.build(Layer.provide(GraphqlServer.layer(options), Layer.succeedContext(runtime)))
      const run = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
        const program = yield* launchNode([BIN, "explain", ...args, "--url", Context.get(built, GraphqlServer).url], {
          cwd: import.meta.dirname,
          env: {},
        })
        return { code: yield* program.ended, ...program.output }
      })
      const [shown, json] = yield* Effect.all(
        [run("all", "--tx", paid.transaction), run("all", "--block", `${paid.block}`, "--json")],
        { concurrency: 2 },
      )
      assert.deepInclude(shown, { code: 0, stderr: "" })
      assert.match(shown.stdout, /^MATCHED {2}\S.*\n {2}It matched\.\n/)
      assert.include(shown.stdout, '\n  Waiting for "slow", which is PAUSED.\n')
      const printed = deliveries.map(({ sink, state, attempts, reason, deadLetter }) => ({
        sink,
        state,
        attempts,
        reason,
        deadLetter,
      }))
      assert.deepStrictEqual(JSON.parse(json.stdout)[0].deliveries, printed)
    }),
  )

  it.live("answers for what is unconfirmed, pending, unknown or malformed", () =>
    Effect.gen(function* () {
      const { node, runtime, resources, token, send, says } = yield* start(() => ({ m: {} }), {
        confirmations: 2,
        start: 1,
      })
      yield* waitForCheckpoint(runtime, "net", 1)
      const sent = yield* send(token, calling("transfer", BOB, 1n))
      const shouted = { transaction: ` ${sent.transaction.toUpperCase()}\n` }
      yield* says("m", shouted, "MATCHED", "block 4 is not confirmed yet", "newest confirmed block is 2")
      yield* Effect.promise(() => node.client.setAutomine(false))
      const transaction = yield* Effect.promise(() => node.client.sendTransaction({ account: ACCOUNT, to: BOB }))
      yield* says("m", { transaction }, "NOT_SELECTED", "pending")
      yield* says("m", { transaction: toHex(1, { size: 32 }) }, "NOT_SELECTED", "No node of the network knows")
      for (const [monitor, request, expected] of [
        ["m", { transaction: "0x12" }, 'transaction: is "0x12"; expected a hash: 0x and 64 hex digits'],
        ["m", { block: 99 }, "block 99 is not on the chain yet; the newest is 4"],
        ["m", { block: -1 }, "block: is -1"],
        ["m", { block: 1, transaction }, "give either"],
        ["m", {}, "give either"],
        ["typo", { block: 1 }, 'monitor "typo" does not exist; there are "m"'],
      ] as const)
        assert.include((yield* Effect.flip(resources.explain(monitor, request))).message, expected)
    }),
  )
})
