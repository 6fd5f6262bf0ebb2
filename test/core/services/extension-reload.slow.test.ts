import { rmSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { serve } from "../../server/access/support.ts"
import { CREATED, created, FACTORY } from "../../support/factory.ts"
import { graphqlData } from "../../support/graphql.ts"
import { waitForCheckpoint, waitForInFlight, waitForState } from "../../support/network.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { databaseFile, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

const worth = (result: string, returns = "uint256") => `import { evmFunction } from "blockwatcher/plugins/evm-rpc"
export default evmFunction({ signature: "function worth(uint256 n) returns (${returns})", run: async ([n]) => ${result} })`

const setUp = Effect.fnUntraced(function* (code: string, address: unknown = addressOf(1), gate?: { type: "edge" }) {
  const chain = new SimulatedChain().mine(1, [created(1)])
  const node = yield* simulatedNode(chain)
  const [folder, path] = [yield* temporaryFolder, yield* databaseFile]
  const write = (text: string) => writeFiles(folder, { "worth.ts": text })
  yield* write(code)
  const values: Array<number> = []
  const sinks = [{ id: "s", deliver: ({ event }: any) => Effect.sync(() => void values.push(Number(event.reads.usd))) }]
  const config = { chain_id: 1, url: node.url, confirmations: 0, poll_interval_ms: 50, start: 1 }
  const network = { id: "test", module: "evm-rpc", config }
  const selector = { kind: "event", event: TRANSFER }
  const reads = { usd: { plugin: "worth", args: ["$args.value"] } }
  const monitors = [
    { id: "plain", network: "test", selector, sinks: [] },
    {
      id: "usd",
      network: "test",
      selector: { ...selector, address, reads },
      predicate: "reads.usd > 0",
      ...(gate && { gate }),
      sinks: ["s"],
    },
  ]
  const options = { path, plugins: [evmRpc], pluginDirectories: [folder], reloadPlugins: true }
  const pay = (value: number) => chain.mine(1, [transfer(1, 2, 3, value)]).head.number
  return {
    network,
    monitor: monitors[1]!,
    write,
    pay,
    remove: () => rmSync(join(folder, "worth.ts")),
    start: Effect.tap(startRuntime({ ...options, resources: { networks: [network], monitors, sinks } }), (runtime) =>
      waitForCheckpoint(runtime, "test", 1),
    ),
    restart: startRuntime({ ...options, resources: { sinks } }),
    passes: (runtime: Runtime, value: number) => waitForCheckpoint(runtime, "test", pay(value)),
    receives: (...expected: ReadonlyArray<number>) =>
      waitFor("the matches arrive", Effect.succeed(values), ({ length }) => length >= expected.length).pipe(
        Effect.map(() => assert.sameMembers(values, [...expected])),
      ),
  }
})

const shows = (runtime: Runtime, error: RegExp) =>
  waitFor(
    `the error is ${error}`,
    Effect.map(resourcesOf(runtime).monitors, (all) => all.find(({ id }) => id === "usd")!.error),
    (text) => error.test(text ?? ""),
  )

const afterReload = Effect.fnUntraced(function* <E>(runtime: Runtime, change: Effect.Effect<unknown, E>) {
  const { plugins } = resourcesOf(runtime)
  const before = yield* plugins
  yield* change
  yield* waitFor("the change is noticed", plugins, (reports) => reports !== before)
})

describe.concurrent("a monitor whose function", () => {
  it.live("changes uses the new code, and keeps it while the file is broken or removed", () =>
    Effect.gen(function* () {
      const { start, write, remove, passes, receives } = yield* setUp(worth("n"))
      const runtime = yield* start
      yield* passes(runtime, 1)
      yield* receives(1)
      for (const [i, change] of [write(worth("n * 10n")), write("export {"), Effect.sync(remove)].entries()) {
        yield* afterReload(runtime, change)
        yield* passes(runtime, i + 2)
      }
      yield* receives(1, 20, 30, 40)
    }),
  )

  it.live.each([
    { of: "a contract", address: addressOf(1) },
    { of: "a factory", address: { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } } },
  ])("no longer fits stops alone, is a fault, and catches up with the events of $of", ({ address }) =>
    Effect.gen(function* () {
      const { start, write, passes, receives, network } = yield* setUp(worth("n"), address)
      const runtime = yield* start
      yield* passes(runtime, 1)
      yield* receives(1)
      yield* write(worth("true", "bool"))
      yield* shows(runtime, /^predicate/)
      yield* passes(runtime, 2)
      yield* resourcesOf(runtime).putNetwork({ ...network, names: { [addressOf(1)]: "Token" } })
      yield* passes(runtime, 3)
      yield* shows(runtime, /blocks from \d to 4 were skipped/)
      const url = yield* Effect.provide(serve({}), runtime)
      const faults = Effect.promise(() => graphqlData(url, "{ faults { text } }"))
      yield* waitFor("it is a fault", faults, (all) => JSON.stringify(all).includes("predicate"))
      yield* afterReload(runtime, write(worth("n")))
      yield* Effect.forkScoped(
        Effect.forever(
          Effect.delay(
            Effect.suspend(() => passes(runtime, 0)),
            200,
          ),
        ),
      )
      yield* receives(1, 2, 3)
      yield* shows(runtime, /^$/)
    }),
  )

  it.live("was missing still reports a breach that began and ended meanwhile", () =>
    Effect.gen(function* () {
      const { start, restart, write, remove, pay, passes, receives } = yield* setUp(worth("n"), addressOf(1), {
        type: "edge",
      })
      yield* Effect.scoped(Effect.flatMap(start, (runtime) => passes(runtime, 0)))
      remove()
      pay(5)
      yield* Effect.scoped(Effect.flatMap(restart, (runtime) => passes(runtime, 0)))
      yield* write(worth("n"))
      pay(0)
      const runtime = yield* restart
      // On a slow machine, the recheck can come before the newest block.
      yield* Effect.race(shows(runtime, /^block 3 was skipped: the predicate held[^;]*$/), receives(5, 0))
    }),
  )

  it.live("is missing at the start loses nothing over restarts, not even what was deferred", () =>
    Effect.gen(function* () {
      const { start, restart, write, remove, pay, passes, receives } = yield* setUp(worth("new Promise(() => {})"))
      // The checkpoint stays before an event that waits for its read.
      yield* Effect.scoped(Effect.flatMap(start, (runtime) => (pay(1), waitForInFlight(runtime))))
      remove()
      yield* Effect.scoped(Effect.flatMap(restart, (runtime) => passes(runtime, 2)))
      const runtime = yield* restart
      yield* shows(runtime, /no plugin is named "worth".*2 blocks from 2 to 3/)
      yield* write(worth("n"))
      yield* receives(1, 2)
      yield* shows(runtime, /^$/)
    }),
  )

  it.live("is missing does not keep its unchanged definition from being put again, or disabled", () =>
    Effect.gen(function* () {
      const { start, write, remove, passes, receives, monitor } = yield* setUp(worth("n"))
      yield* Effect.scoped(start)
      remove()
      const runtime = yield* start
      const { putMonitor } = resourcesOf(runtime)
      yield* passes(runtime, 1)
      yield* putMonitor({ ...monitor, severity: "critical" })
      yield* Effect.flip(putMonitor({ ...monitor, predicate: "reads.usd > 1" }))
      yield* write(worth("n"))
      yield* receives(1)
      yield* write(worth("true", "bool"))
      yield* shows(runtime, /^predicate/)
      assert.isFalse((yield* putMonitor({ ...monitor, enabled: false })).enabled)
      yield* Effect.flip(putMonitor(monitor))
    }),
  )

  it.live("is missing makes a network wait that has no other monitor", () =>
    Effect.gen(function* () {
      const { start, restart, write, remove, pay, receives } = yield* setUp(worth("n"))
      yield* Effect.scoped(Effect.flatMap(start, (runtime) => resourcesOf(runtime).deleteMonitor("plain")))
      remove()
      pay(1)
      yield* waitForState(yield* restart, "FAILED")
      yield* write(worth("n"))
      yield* receives(1)
    }),
  )
})
