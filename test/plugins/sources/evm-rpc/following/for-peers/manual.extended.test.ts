import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { encodeFunctionData, type Hex, parseAbi } from "viem"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../../../../../support/anvil.ts"
import { documentedResource } from "../../../../../support/code-blocks.ts"
import standard from "../../../../../support/contracts/Standard.json" with { type: "json" }
import { networkNow, resourcesOf, startRuntime } from "../../../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { quick } from "../../driver.ts"

/** The start of a minute. */
const BEGIN = 1_700_000_040

const abi = parseAbi(["function mint(address to, uint256 value)"])

const chainWithToken = Effect.fnUntraced(function* (id: string) {
  const { client, url } = yield* anvil(["--timestamp", `${BEGIN - 60}`])
  const sendAt = (second: number, transaction: { readonly to?: Hex; readonly data: Hex }) =>
    Effect.promise(async () => {
      await client.setNextBlockTimestamp({ timestamp: BigInt(BEGIN + second) })
      const hash = await client.sendTransaction({ account: ACCOUNT, ...transaction })
      return await client.waitForTransactionReceipt({ hash, pollingInterval: 10 })
    })
  const token = (yield* sendAt(0, { data: standard.Token.bytecode as Hex })).contractAddress!
  return {
    token,
    network: { id, module: "evm-rpc", config: { ...quick, url, chain_id: 31337, start: 1 } },
    mintAt: (second: number, to: Hex, value: bigint) =>
      sendAt(second, { to: token, data: encodeFunctionData({ abi, args: [to, value] }) }),
  }
})

it.live("the manual's bridge monitor fires on unbacked tokens, and not on a mint just after the sample", () =>
  Effect.gen(function* () {
    const [l1, l2] = [yield* chainWithToken("mainnet"), yield* chainWithToken("base")]
    const monitor = documentedResource("unbacked-tokens")
    const { locked, minted } = monitor["selector"].reads
    ;[locked.address, minted.address] = [l1.token, l2.token]
    const matches: Array<any> = []
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [l1.network, l2.network],
        sinks: [{ id: "alerts", deliver: (match) => Effect.sync(() => void matches.push(match)) }],
        monitors: [monitor],
      },
    })
    const resources = resourcesOf(runtime)

    // Compared with the head of L2, the sample at 60 s would look unbacked.
    yield* l2.mintAt(60, ACCOUNT, 100n)
    yield* l2.mintAt(61, ACCOUNT, 50n)
    yield* l1.mintAt(60, locked.args[0], 100n)
    yield* l1.mintAt(120, locked.args[0], 50n)
    yield* l2.mintAt(180, ACCOUNT, 1n)
    yield* l1.mintAt(180, ACCOUNT, 1n)
    yield* waitFor(
      "only the sample of block 4 waits",
      networkNow(runtime, "mainnet"),
      ({ checkpoint, inFlightEvents }) => checkpoint?.cursor.primary === 3 && inFlightEvents === 1,
    )
    assert.isEmpty(matches)
    const early = yield* Effect.flip(resources.explain(monitor["id"], { block: 4 }))
    assert.include(early.message, 'network "base" has no block after 2023-11-14 22:17:00 UTC yet')

    yield* l2.mintAt(181, ACCOUNT, 1000n)
    yield* waitUntil("it fires", () => matches.length > 0)
    assert.deepStrictEqual(
      matches.map(({ event, alert }) => [event.block.number, event.reads, alert.status]),
      [[4, { locked: "150", minted: "151" }, "firing"]],
    )
    const [tested] = yield* resources.testMonitor(monitor, 4)
    assert.deepStrictEqual(tested!.event, matches[0].event)
    const [nearMiss] = yield* resources.explain(monitor["id"], { block: 2 })
    assert.strictEqual(nearMiss!.verdict, "PREDICATE_FALSE")
    const message = yield* resources.message(matches[0])
    assert.match(message.text, /minted .*151.* on 0x\S+ \(base\)/)
  }),
)
