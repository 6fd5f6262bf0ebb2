/* A monitor that is saved in another spelling keeps what its gate holds. */
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { getAddress } from "viem"
import type { HostSink } from "../../../../core/definitions/sinks/host-sink.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { openStorage, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitUntil } from "../../../support/wait.ts"

const [TOKEN, ALICE, BOB] = [0xabcdef, 0xfacade, 0xdecade]
const EVENT = "event Transfer(address indexed from, address indexed to, uint256 value)"
const lower = (number: number) => addressOf(number).toLowerCase()
const checksummed = (number: number) => getAddress(addressOf(number))

const plain = {
  id: "m",
  network: "net",
  sinks: ["mine"],
  selector: { kind: "event", address: lower(TOKEN), event: EVENT, args: { to: [lower(ALICE), lower(BOB)] } },
  predicate: `args.value > 0 && args.from == '${lower(ALICE)}'`,
  gate: { type: "sum", of: "args.value + 0", above: "6", window: "1d" },
} as const

const respelled = {
  ...plain,
  selector: {
    kind: "event",
    address: [checksummed(TOKEN)],
    event: [EVENT],
    args: { to: [checksummed(BOB), lower(ALICE)] },
  },
  predicate: `(args.value>0) // no dust\n  && args.from == "${checksummed(ALICE)}"`,
  gate: { ...plain.gate, of: "args.value+0" },
} as const

const setUp = Effect.gen(function* () {
  const path = join(yield* temporaryFolder, "rows.db")
  const chain = new SimulatedChain()
  const { url } = yield* simulatedNode(chain)
  const config = { chain_id: chain.chainId, url, confirmations: 0, start: 1, poll_interval_ms: 20 }
  const sums: Array<unknown> = []
  const deliver: HostSink["deliver"] = (event) => Effect.sync(() => event.type === "match" && sums.push(event.sum))
  /** Starts a program that declares the monitor, pays each value in a block, and stops it. */
  const deploy = (monitor: object, values: ReadonlyArray<number>, isDone = () => true) =>
    Effect.gen(function* () {
      const networks = [{ id: "net", module: "evm-rpc", config }]
      const resources = { networks, sinks: [{ id: "mine", deliver }], monitors: [monitor as typeof plain] }
      const runtime = yield* startRuntime({ path, plugins: [evmRpc], resources })
      for (const value of values) chain.mine(1, [transfer(TOKEN, ALICE, BOB, value)])
      yield* waitForCheckpoint(runtime, "net", chain.head.number)
      yield* waitUntil("the total is sent", isDone)
      return runtime
    })
  return { path, sums, deploy }
})

it.live("a gate keeps its hits when its monitor is respelled, also after the next restart", () =>
  Effect.gen(function* () {
    const { sums, deploy } = yield* setUp
    yield* Effect.scoped(Effect.tap(deploy(plain, [1]), (runtime) => resourcesOf(runtime).putMonitor(respelled)))
    yield* Effect.scoped(deploy(respelled, [2]))
    yield* deploy(respelled, [4, 100], () => sums.length > 0)
    assert.strictEqual(sums[0], "7")
  }),
)

it.live("a copy of a respelled monitor gets its revision, by which a rename is recognised", () =>
  Effect.gen(function* () {
    const { deploy, path } = yield* setUp
    for (const monitor of [plain, respelled, { ...respelled, id: "copy" }]) yield* Effect.scoped(deploy(monitor, []))
    const [one, other] = yield* (yield* openStorage(path)).monitorProgress(["net"])
    assert.strictEqual(one!.matchRevision, other!.matchRevision)
  }),
)

it.live.each([
  { predicate: `args.value > 0 && args.from != '${lower(BOB)}'` },
  { selector: { ...plain.selector, args: { to: lower(BOB) } } },
  { gate: { ...plain.gate, of: "args.value * 1" } },
])("a gate starts again after a real edit: %j", (edit) =>
  Effect.gen(function* () {
    const { sums, deploy } = yield* setUp
    yield* Effect.scoped(deploy(plain, [1]))
    yield* deploy({ ...plain, ...edit }, [100], () => sums.length > 0)
    assert.strictEqual(sums[0], "100")
  }),
)
