import { tmpdir } from "node:os"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import { periodMs } from "../../core/model/duration.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { readAddress } from "../../server/cli/client/address.ts"
import { blockOf } from "../../server/cli/flags/block-flag.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { acceptingPlugin } from "../support/routing.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { run } from "../support/setup.ts"
import { waitFor } from "../support/wait.ts"

const [BUSY, RARE, QUIET, BURIED, HOLDER, OTHER] = [1, 2, 3, 4, 5, 6]

const monitor = (id: string, address: unknown, more: object = {}) => ({
  id,
  network: "main",
  sinks: ["chat"],
  selector: { kind: "event", event: TRANSFER, address },
  ...more,
})

const start = Effect.gen(function* () {
  const chain = new SimulatedChain()
    .mine(1, [transfer(BURIED, 8, 9, 1)])
    .mine(1, [transfer(RARE, 8, 9, 1)])
    .mine(
      1,
      Array.from({ length: 110 }, (_, i) => transfer(BUSY, 8, 9, i)),
    )
  const node = yield* simulatedNode(chain)
  const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, abi_services: false }
  const balance = {
    address: addressOf(OTHER),
    function: "function balanceOf(address) view returns (uint256)",
    args: [addressOf(HOLDER)],
    trusted: [addressOf(7)],
  }
  const runtime = yield* startRuntime({
    plugins: [evmRpc, acceptingPlugin("chat", true)],
    resources: {
      networks: [{ id: "main", module: "evm-rpc", config, names: { [addressOf(RARE)]: "Vault" } }],
      sinks: [{ id: "chat", module: "chat", config: {} }],
      lists: [{ id: "customers", values: [addressOf(OTHER)] }],
      monitors: [
        monitor("pair", [RARE, QUIET].map(addressOf), {
          predicate: "args.value > 0",
          gate: { type: "edge", by: "address" },
        }),
        monitor("noisy", [BUSY, BURIED].map(addressOf), { sinks: [] }),
        monitor("listed", { list: "customers" }),
        monitor("funds", null, {
          enabled: false,
          selector: { kind: "state", every: "1m", window: "1h", reads: { balance } },
        }),
      ],
    },
  })
  yield* waitForCheckpoint(runtime, "main", 3)
  const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(layer, Layer.succeedContext(runtime))), GraphqlServer)
  return { url, origin: new URL(url).origin, resources: resourcesOf(runtime), chain }
})

const CONTRACTS = `query ($search: String, $after: String, $network: ID) {
  contracts(search: $search, after: $after, network: $network, first: 3) {
    totalCount pageInfo { hasNextPage endCursor }
    edges { node { address name monitors { id } lastMatch { cursor { primary } } isLastMatchCertain } }
  }
}`

describe("contracts", () => {
  it.live("lists what selectors name, each with its own last match", () =>
    Effect.gen(function* () {
      const { url, resources } = yield* start
      const read = (variables = {}) =>
        Effect.promise(async () => (await graphqlData(url, CONTRACTS, variables)).contracts)
      const first = yield* read()
      const second = yield* read({ after: first.pageInfo.endCursor })
      assert.deepEqual([first.totalCount, first.pageInfo.hasNextPage, second.pageInfo.hasNextPage], [5, true, false])
      assert.deepEqual(
        [...first.edges, ...second.edges].map(({ node }) => [
          node.name ?? node.address.toLowerCase(),
          node.monitors[0].id,
          node.lastMatch?.cursor.primary,
          node.isLastMatchCertain,
        ]),
        [
          ["Vault", "pair", "2", true],
          [addressOf(BUSY), "noisy", "3", true],
          [addressOf(QUIET), "pair", undefined, true],
          [addressOf(BURIED), "noisy", undefined, false],
          [addressOf(HOLDER), "funds", undefined, true],
        ],
      )
      for (const search of [" vAULT ", `https://explorer.example/address/${addressOf(RARE)}#code`])
        assert.strictEqual((yield* read({ search })).totalCount, 1)
      for (const wrong of [{ after: "x" }, { network: "typo" }])
        assert.lengthOf((yield* Effect.promise(() => graphql(url, CONTRACTS, wrong))).errors, 1)
      yield* resources.deleteMonitor("noisy")
      assert.strictEqual((yield* read()).totalCount, 3)
    }),
  )
})

describe("commands", () => {
  it.live("list monitors, and set, list and end a silence", () =>
    Effect.gen(function* () {
      const { origin, resources } = yield* start
      const cli = (...args: ReadonlyArray<string>) => run(tmpdir(), ...args, "--url", origin)
      for (const [args, said] of [
        [["piar"], /nothing was silenced.*piar/],
        [["--for", "2h"], /--all/],
        [["pair", "--for", "2"], /a duration/],
      ] as const) {
        const { code, text } = yield* cli("silence", ...args)
        assert.match(text, said)
        assert.strictEqual(code, 1)
      }
      assert.isEmpty(yield* resources.silences)
      const link = `https://explorer.example/address/${addressOf(RARE)}`
      const { id, match, until } = JSON.parse(
        (yield* cli("silence", "pair", "--key", link, "--for", "1w", "--json")).text,
      )
      assert.deepEqual(match.keys, [addressOf(RARE)])
      assert.approximately(Date.parse(until), Date.now() + 7 * 86_400_000, 600_000)
      assert.match(
        (yield* cli("silence", "--network", "main", "--comment", "Upgrade")).text,
        /^Silenced all monitors on main until/,
      )
      assert.strictEqual((yield* cli("silence", "--end", id)).code, 0)
      assert.match((yield* cli("silence", "--list")).text, /^SILENCE.*\nmain-.*Upgrade\n$/)
      assert.match((yield* cli("monitors")).text, /^funds +main +disabled[^]*^pair +main +firing for .*silenced/m)
      assert.lengthOf(JSON.parse((yield* cli("monitors", link, "--json")).text), 1)
      assert.strictEqual((yield* cli("backtest", "pair", "--last", "1w")).code, 0)
      assert.strictEqual((yield* cli("explain", "pair", "--block", "https://explorer.example/block/2")).code, 0)
      yield* resources.putMonitor(monitor("late", addressOf(BUSY)))
      const explained = (yield* cli("explain", "late", "--block", "3")).text
      assert.match(explained, /^MATCHED .*\nMATCHED /)
      assert.lengthOf(explained.match(/It would match/g)!, 1)
    }),
  )

  it.live("list monitors that wait for their first sample as waiting, and say that once", () =>
    Effect.gen(function* () {
      const { origin, resources, chain } = yield* start
      const selector = { kind: "state", every: 1000, reads: { code: { code: addressOf(OTHER) } } }
      const gate = { type: "absence", window: "1h" }
      for (const id of ["new-a", "new-b"]) yield* resources.putMonitor(monitor(id, null, { selector, gate }))
      chain.mine(1)
      yield* waitFor("the waits", resources.monitorsById(["new-a", "new-b"]), (all) => all.every((one) => one?.error))
      const { text } = yield* run(tmpdir(), "monitors", "new", "--url", origin)
      assert.match(text, /^new-a +main +waiting /m)
      assert.match(text, /\n\nnew-a, new-b: waiting for the first sample\n$/)
    }),
  )

  it.live("silence an address for tomorrow, and no monitor that also serves another", () =>
    Effect.gen(function* () {
      const { origin, resources } = yield* start
      const [wallet, token] = [addressOf(0xabc), addressOf(OTHER)]
      const code = { kind: "state", each: [wallet, token].map((key) => ({ key })), reads: { code: { code: "$key" } } }
      const balance = { address: token, function: "function balanceOf(address) view returns (uint256)", args: ["$key"] }
      for (const [id, selector] of Object.entries({
        supply: { kind: "event", event: TRANSFER, address: token, args: { from: addressOf(0) } },
        paid: { kind: "event", event: TRANSFER, address: token, args: { to: wallet } },
        credited: { kind: "event", event: TRANSFER, address: token, args: { to: { list: "customers" } } },
        balances: { kind: "state", each: { list: "customers" }, reads: { balance } },
        "main-00000abc-code-changed": code,
      }))
        yield* resources.putMonitor(monitor(id, null, { selector, enabled: false }))
      const selected = (...addresses: ReadonlyArray<string>) =>
        Effect.map(resources.searchMonitors({ match: { addresses } }), ({ items }) => items.map(({ node }) => node.id))
      assert.deepEqual(yield* selected(token), ["supply"])
      assert.deepEqual(yield* selected(wallet), ["main-00000abc-code-changed", "paid"])
      assert.deepEqual(yield* selected(addressOf(HOLDER), addressOf(RARE)), ["funds"])
      assert.deepEqual(yield* selected(addressOf(QUIET), addressOf(RARE)), ["pair"])

      const cli = (...args: ReadonlyArray<string>) => run(tmpdir(), "silence", ...args, "--url", origin)
      for (const [args, said] of [
        [["--address", addressOf(99)], /nothing was silenced: it selects no monitor.*the holder's address/s],
        [["--address", wallet, "--address", addressOf(99)], /there is no monitor of "0x0+63"/],
        [["--watch", "protocl"], /there is no watch "protocl"/],
        [["paid", "--from", "soon"], /expected tomorrow, a delay/],
      ] as const)
        assert.match((yield* cli(...args)).text, said)
      assert.isEmpty(yield* resources.silences)
      const written = `eth:${wallet.replace("abc", "ABc")}`
      const { match, from, until } = JSON.parse((yield* cli("--address", written, "--from", "tomorrow", "--json")).text)
      assert.deepEqual(match.addresses, [written.slice(4)])
      assert.deepEqual(
        [from, until].map((time) => new Date(time).getHours()),
        [0, 0],
      )
      assert.isAbove(Date.parse(from), Date.now() - 600_000)
      assert.approximately(Date.parse(until) - Date.parse(from), 86_400_000, 3_600_000)
      assert.match((yield* cli("--list")).text, /all monitors of 0x\w+ from /)
    }),
  )

  it.live("find the API from any URL of its server, and keep a proxy's own path", () =>
    Effect.gen(function* () {
      const server = yield* startReceiver()
      const found = (path: string) =>
        Effect.map(readAddress(Option.some(server.origin + path)), ({ url }) => url.slice(server.origin.length))
      server.always(respond(200, { body: '{"data":{"__typename":"Query"}}' }))
      for (const prefix of ["", "/watch"])
        for (const path of ["", "/", "/graphql", "/graphql/", "/#/matches/1?search=a"])
          assert.strictEqual(yield* found(prefix + path), `${prefix}/graphql`)
      server.always(respond(404))
      assert.strictEqual(yield* found("/api"), "/api")
    }),
  )

  it("read periods and blocks as people write them", () => {
    assert.deepEqual(["1w", "1h30m", " 7 min"].map(periodMs), [604_800_000, 5_400_000, 420_000])
    for (const wrong of ["", "5", "1M", "1.5h", "-1h", "1h30"]) assert.isNaN(periodMs(wrong), wrong)
    for (const text of ["1234", "1,234", "https://explorer.example/block/1234#x"])
      assert.strictEqual(Option.getOrNull(blockOf(text)), 1234)
    for (const wrong of ["", "1,2", "1.5", `https://explorer.example/block/0x${"0".repeat(63)}1`])
      assert.isNull(Option.getOrNull(blockOf(wrong)))
  })
})
