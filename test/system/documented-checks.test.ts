import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { encodeFunctionData, type Hex, keccak256, parseAbi, toHex } from "viem"
import { Feed } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { documentedResource } from "../support/code-blocks.ts"
import standard from "../support/contracts/Standard.json" with { type: "json" }
import { waitForCheckpoint } from "../support/network.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"

const abi = parseAbi([
  "function initialize(string symbol)",
  "function mint(address to, uint256 value)",
  "function grantRole(bytes32 role, address account)",
] as Array<string>)

it.live("the manual's monitors fire on their incidents, and not on near misses", () =>
  Effect.gen(function* () {
    const { client, url } = yield* anvil()
    const mined = (sending: () => Promise<Hex>) =>
      Effect.promise(async () => client.waitForTransactionReceipt({ hash: await sending(), pollingInterval: 10 }))
    const token = yield* mined(() => client.sendTransaction({ account: ACCOUNT, data: standard.Token.bytecode as Hex }))
    const call = Effect.fnUntraced(function* (functionName: string, ...args: ReadonlyArray<unknown>) {
      const data = encodeFunctionData({ abi, functionName, args })
      const receipt = yield* mined(() => client.sendTransaction({ account: ACCOUNT, to: token.contractAddress!, data }))
      return Number(receipt.blockNumber)
    })
    const config = { url, chain_id: 31337, poll_interval_ms: 20, confirmations: 0, start: 1 }
    const sender = documentedResource("heavy-sender")
    sender["selector"].address = token.contractAddress
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "mainnet", module: "evm-rpc", config }],
        sinks: [{ id: "alerts", deliver: () => Effect.void }],
        monitors: [documentedResource("new-minter"), documentedResource("bursts"), sender],
      },
    })

    yield* call("initialize", "USDC")
    yield* call("grantRole", keccak256(toHex("PAUSER_ROLE")), ACCOUNT)
    const granted = yield* call("grantRole", keccak256(toHex("MINTER_ROLE")), ACCOUNT)
    const atLimit = yield* call("mint", ACCOUNT, 500_000_000_000n)
    yield* waitForCheckpoint(runtime, "mainnet", atLimit)
    const [held] = yield* resourcesOf(runtime).explain("heavy-sender", { block: atLimit })
    assert.include(held!.text, "within 1 h, and must be above 500000000000")
    const over = yield* call("mint", ACCOUNT, 1n)
    const large = yield* Effect.replicateEffect(call("mint", ACCOUNT, 10n ** 12n), 3)

    yield* waitForCheckpoint(runtime, "mainnet", large.at(-1)!)
    const { items } = yield* Context.get(runtime, Feed).matches({ first: 100, after: "0" })
    const found = items.map(({ match }: any) => [match.monitor, match.event.block.number])
    assert.sameDeepMembers(found, [
      ["new-minter", granted],
      ...[over, ...large].map((block) => ["heavy-sender", block]),
      ...large.map((block) => ["bursts", block]),
    ])
  }),
)
