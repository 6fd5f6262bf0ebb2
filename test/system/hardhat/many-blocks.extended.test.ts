/* When `hardhat_mine` adds more than a few blocks at once, most of them have zeros for a parent hash. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { zeroHash } from "viem"
import type { HostSink } from "../../../core/definitions/sinks/host-sink.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { startHardhat } from "../../support/hardhat.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { networkNow, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

const CUSTOMER = "0x1111111111111111111111111111111111111111"

it.live("deposits are confirmed by blocks that Hardhat mines at once, near the head and far behind it", () =>
  Effect.gen(function* () {
    const { url, client, contracts, head } = yield* startHardhat("osaka")
    const token = yield* Effect.promise(() => contracts.token())
    const values: Array<number> = []
    const deliver: HostSink["deliver"] = ({ event }: any) =>
      Effect.sync(() => void values.push(Number(event.value ?? event.args.value)))
    const config = { chain_id: 31_337, url, start: 1, confirmations: 12, poll_interval_ms: 100 }
    const selectors = {
      coin: { kind: "native_transfer", depth: "transaction", to: CUSTOMER },
      token: { kind: "event", address: token, event: TRANSFER },
    }
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "local", module: "evm-rpc", config }],
        sinks: [{ id: "ledger", deliver }],
        monitors: Object.entries(selectors).map(([id, selector]) => ({
          id,
          network: "local",
          selector,
          sinks: ["ledger"],
        })),
      },
    })

    const paid: Array<number> = []
    for (const blocks of [12, 300, 20]) {
      yield* Effect.promise(async () => {
        await contracts.transact({ to: CUSTOMER, value: BigInt(blocks) })
        await contracts.send(token, "mint(address,uint256)", CUSTOMER, BigInt(blocks + 1))
        await client.mine({ blocks })
        const { parentHash } = await client.getBlock({ blockNumber: (await client.getBlockNumber()) - 5n })
        assert.strictEqual(parentHash, zeroHash)
      })
      paid.push(blocks, blocks + 1)
      const state = Effect.map(networkNow(runtime, "local"), ({ error }) => ({ error, values }))
      yield* waitFor("both deposits arrive", state, () => values.length >= paid.length)
      yield* waitForCheckpoint(runtime, "local", (yield* head) - 12)
    }
    assert.deepStrictEqual(values, paid)
  }),
)
