import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  type Address,
  concat,
  encodeAbiParameters,
  encodeErrorResult,
  encodeFunctionData,
  getAddress,
  type Hex,
  pad,
  parseAbi,
  parseAbiParameters,
  toEventSelector,
  toHex,
} from "viem"
import type { TransactionReport } from "../../../../core/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, anvil } from "../../../support/anvil.ts"
import { ETHER } from "../../../support/constants.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { rpcProxy, withoutMethods } from "../../../support/rpc-proxy.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { startPuppets } from "../../../support/puppets.ts"

const BOB = getAddress(`0x${"b0".repeat(20)}`)
const VERIFIED = parseAbi(["function sweep(address loot, string why)", "error TooLate(uint256 blocks)"])

const lines = ({ changes }: TransactionReport) => changes.map(({ account, amount }) => `${account.name} ${amount.text}`)
const word = (value: bigint) => toHex(value, { size: 32 })
const topics = (event: string, ...indexed: ReadonlyArray<Hex>) => [
  toEventSelector(event),
  ...indexed.map((one) => pad(one)),
]

it.live(
  "reports what transactions did",
  () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const { client } = node
      const { deploy, send, act, transfer } = startPuppets(node)
      const [real, fake, weth, items] = [
        yield* deploy("USDC", 6),
        yield* deploy('USDC"\u202e evil.com', 6),
        yield* deploy("WETH", 18),
        yield* deploy("ITEM", 18),
      ]
      const sourcify = yield* startReceiver()
      sourcify.always(respond(200, { body: JSON.stringify({ abi: VERIFIED }) }))
      const limited = yield* rpcProxy(node.url)
      const names = { [ACCOUNT]: "Ann", [BOB]: "Bob", [real]: "USDC", [weth]: "WETH" }
      const network = (id: string, url: string) => ({
        id,
        module: "evm-rpc",
        names,
        config: {
          url,
          chain_id: 31337,
          poll_interval_ms: 50,
          confirmations: 0,
          start: 1,
          abi_services: { sourcify_url: sourcify.origin },
        },
      })
      const transfers = {
        network: "net",
        selector: { kind: "event", address: real, event: TRANSFER },
        sinks: ["ledger"],
      }
      const runtime = yield* startRuntime({
        plugins: [evmRpc],
        resources: {
          networks: [network("net", node.url), network("limited", limited.url)],
          sinks: [{ id: "ledger", deliver: () => Effect.void }],
          monitors: [
            { ...transfers, id: "all" },
            { ...transfers, id: "large", predicate: "args.value < 0" },
            {
              ...transfers,
              id: "pay",
              selector: { kind: "call", address: weth, function: "function pay(address who, uint256 wei_)" },
            },
          ],
        } as any,
      })
      const resources = resourcesOf(runtime)
      const report = (sending: Effect.Effect<Hex>, on = "net") =>
        Effect.flatMap(sending, (hash) => resources.transaction(on, hash))

      // Net, exact, and with the fee apart.
      const moves = [
        transfer(ACCOUNT, items, 10n ** 24n + 3n),
        transfer(items, BOB, 10n ** 24n + 3n),
        transfer(BOB, ACCOUNT, 2n),
      ]
      const paid = yield* report(act(real, "write", [moves]))
      assert.deepEqual(lines(paid), [
        "Ann -1,000,000,000,000,000,000.000001 USDC",
        "Bob 1,000,000,000,000,000,000.000001 USDC",
      ])
      const balance = (block: number) =>
        Effect.promise(() => client.getBalance({ address: ACCOUNT, blockNumber: BigInt(block) }))
      assert.strictEqual(paid.fee!.value, (yield* balance(paid.block! - 1)) - (yield* balance(paid.block!)))
      assert.deepEqual([paid.status, paid.from!.address, paid.to!.name, paid.gaps], ["SUCCEEDED", ACCOUNT, "USDC", []])
      assert.include(paid.notes[0], `fits the function ${paid.calls[0]!.signature}`)
      yield* waitForCheckpoint(runtime, "net", paid.block!)
      const { monitors } = yield* resources.explainTransaction("net", `https://explorer.example/tx/${paid.hash}#logs`)
      assert.deepEqual(
        monitors.map(
          ({ monitor, explanations: [first] }) =>
            `${monitor} ${first!.verdict} ${first!.deliveries.map(({ state }) => state)}`,
        ),
        ["all MATCHED DELIVERED", "large PREDICATE_FALSE ", "pay NOT_SELECTED "],
      )
      const before = Array.from({ length: 20 }, (_, i) => `a-${i + 10}`)
      for (const id of before)
        yield* resources.putMonitor({ id, network: "net", selector: { kind: "block" }, sinks: [], enabled: false })
      const first = yield* resources.explainTransaction("net", paid.hash)
      const second = yield* resources.explainTransaction("net", paid.hash, first.next!)
      assert.deepEqual(
        [...first.monitors, ...second.monitors].map(({ monitor }) => monitor),
        ["all", ...before, "large", "pay"],
      )

      // A fake token.
      const faked = yield* report(act(fake, "write", [[transfer(ACCOUNT, BOB, 10n ** 6n)]]))
      assert.include(faked.changes[1]!.amount, { text: `1 "USDC'\ufffd evil[.]com"`, verified: false })

      // Collections, and logs that only look like transfers.
      const batch = encodeAbiParameters(parseAbiParameters("uint256[], uint256[]"), [
        [1n, 2n],
        [5n, 6n],
      ])
      const logs = [
        [topics(TRANSFER, "0x", BOB, word(0n)), "0x"],
        [
          topics("TransferSingle(address,address,address,uint256,uint256)", real, BOB, ACCOUNT),
          concat([word(1n), word(5n)]),
        ],
        [topics("TransferBatch(address,address,address,uint256[],uint256[])", real, ACCOUNT, BOB), batch],
        [topics(TRANSFER, BOB), "0x"],
      ]
      const collected = yield* report(act(items, "write", [logs]))
      assert.deepEqual(lines(collected), ['Ann -6 "ITEM" #2', 'Bob 6 "ITEM" #2', 'Bob 1 "ITEM" #0'])
      assert.match(collected.gaps.join(), /no standard.*1 log/)

      // Wrapping, and coins that contracts send.
      const deposit = [[[topics("Deposit(address,uint256)", ACCOUNT), word(3n * ETHER)]]]
      assert.sameMembers(lines(yield* report(act(weth, "write", deposit, 3n * ETHER))), [
        "Ann -3 ETH",
        "WETH 3 ETH",
        "Ann 3 WETH",
      ])
      assert.isEmpty(lines(yield* report(act(items, "write", deposit))))
      const unwrapped = yield* report(act(weth, "pay", [BOB, ETHER]))
      assert.sameMembers(lines(unwrapped), ["WETH -1 ETH", "Bob 1 ETH", "Bob -1 WETH"])
      assert.deepEqual(unwrapped.calls[0]!.arguments[0], { name: "who", value: `Bob (${BOB})` })
      limited.intercept = withoutMethods(/^debug_/)
      assert.deepEqual((yield* resources.transaction("limited", unwrapped.hash)).changes, unwrapped.changes)
      limited.intercept = withoutMethods(/^(debug|trace)_/)
      const untraced = yield* resources.transaction("limited", unwrapped.hash)
      assert.deepEqual(lines(untraced), ["Bob -1 WETH"])
      assert.include(untraced.gaps[0], "Coins that contracts sent are not shown")

      // Reverts, from a trace and without one.
      const abi = [
        ...VERIFIED,
        ...parseAbi(["error Error(string)", "error Panic(uint256)", "function transfer(address, uint256)"]),
      ]
      const error = (errorName: string, value: unknown) => encodeErrorResult({ abi, errorName, args: [value] } as any)
      for (const [data, reason] of [
        [error("Error", "ask @everyone"), '"ask [@]everyone"'],
        [error("Panic", 0x12n), "Panic 0x12: a number was divided by zero"],
        [error("TooLate", 1234n), "TooLate(blocks: 1,234)"],
        ["0x08c379a0ff", "Unknown error 0x08c379a0ff"],
        ["0x", "The contract gave no reason."],
      ] as const) {
        const hash = yield* act(real, "fail", [data], ETHER)
        for (const on of ["net", "limited"])
          assert.deepInclude(
            yield* resources.transaction(on, hash),
            { status: "REVERTED", revertReason: reason, changes: [] },
            on,
          )
      }

      // Calls that a service or a standard decodes.
      const callOf = (to: Address, functionName: string, value: unknown) =>
        Effect.map(
          report(send(to, encodeFunctionData({ abi, functionName, args: [BOB, value] } as any))),
          ({ calls }) => calls[0]!,
        )
      assert.deepEqual((yield* callOf(real, "sweep", "Bob")).arguments[1], { name: "why", value: '"Bob"' })
      assert.strictEqual((yield* callOf(real, "transfer", 1_500_000n)).summary, "transfers 1.5 USDC to Bob")
      assert.include((yield* callOf(items, "transfer", ETHER)).summary, 'transfers 1 "unverified ITEM" to Bob')

      // Padding hides no named address.
      const padding = Array.from({ length: 600 }, (_, i) => transfer(ACCOUNT, toHex(i + 1, { size: 20 }), 5n))
      const huge = yield* report(act(real, "write", [[...padding, transfer(ACCOUNT, BOB, 1n)]]))
      assert.deepEqual(
        [...lines(huge).slice(0, 2), ...huge.gaps],
        ["Ann -0.003001 USDC", "Bob 0.000001 USDC", "Only 500 of 602 changes are shown."],
      )

      // In no block.
      limited.intercept = async (_, forward) =>
        JSON.parse(JSON.stringify(await forward()).replaceAll(/"blockHash":"\w+"/g, `"blockHash":"${word(1n)}"`))
      assert.deepInclude(yield* resources.transaction("limited", paid.hash), {
        status: "ORPHANED",
        changes: [],
        from: paid.from,
      })
      yield* Effect.promise(() => client.setAutomine(false))
      const pending = yield* report(
        Effect.promise(() => client.sendTransaction({ account: ACCOUNT, to: BOB, value: ETHER })),
      )
      assert.deepEqual([pending.status, pending.sent!.text, pending.changes], ["PENDING", "1 ETH", []])
      assert.strictEqual((yield* resources.transaction("net", word(7n))).status, "UNKNOWN")
      assert.include((yield* Effect.flip(resources.transaction("net", "0x12"))).message, "64 hex digits")
      assert.strictEqual((yield* Effect.flip(resources.transaction("nett", paid.hash)))._tag, "NotFound")
      limited.intercept = withoutMethods(/getTransaction/)
      assert.strictEqual((yield* Effect.flip(resources.transaction("limited", paid.hash)))._tag, "SourceUnavailable")
    }),
  120_000,
)
