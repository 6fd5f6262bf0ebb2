import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { getAddress } from "viem"
import { makeHarness } from "../../core/runtime/cluster/harness.ts"
import { A, B, C, makePlugins, NETWORK } from "../../core/alarms/stored.ts"
import { usd } from "../../support/constants.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"
import { type Api, apiOf, NOWHERE, PAUSED, RESOURCES, startApi, VAULT } from "./api.ts"

const postgres = postgresServer()

const CHANGE = `mutation ($id: ID = "x", $add: [WatchedAddressInput!], $remove: [WatchedAddressInput!]) {
  changeWatch(id: $id, add: $add, remove: $remove) { input revision }
}`

const change = Effect.fnUntraced(function* (api: Api, edit: object) {
  const { data, errors } = yield* api.send(CHANGE, edit)
  assert.deepStrictEqual(errors, [])
  return data.changeWatch
})

const at = (address: string, network = "x") => ({ network, address })
const numbered = (i: number) => `0x${`${i + 1}`.padStart(40, "0")}`
const [STORED] = RESOURCES.watches[0].addresses

describe("changeWatch", () => {
  it.live("changes only what it names, is safe to repeat, and is audited", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const edit = { add: [at(A), at(VAULT), at(A)], remove: [at(B), at(VAULT, "other")] }
      const added = yield* change(api, edit)
      assert.deepStrictEqual(added.input.addresses, [STORED, at(A)])
      const { nodes } = yield* api.query("auditLog(last: 1) { nodes { operation resource before after } }")
      assert.include(nodes[0], { operation: "changeWatch", resource: "x" })
      assert.include(JSON.stringify(nodes[0].after), A)
      assert.deepStrictEqual(yield* change(api, edit), added)

      yield* api.resources.changeWatch("x", { add: [{ ...at(VAULT), name: undefined }], remove: undefined })
      assert.deepStrictEqual(yield* api.read("watch"), added)
      const { input } = yield* change(api, { add: [{ ...at(VAULT), name: "Old", abi: null }], remove: [at(A)] })
      assert.deepStrictEqual(input.addresses, [{ ...at(VAULT), name: "Old" }])
    }),
  )

  it.live("compares addresses as their chains do", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      yield* api.put("network", { id: "btc", module: "bitcoin-rpc", config: { chain: "bitcoin", url: NOWHERE } })
      yield* api.put("network", { id: "sol", module: "solana-rpc", config: { chain: "mainnet", url: NOWHERE } })
      const bech32 = "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"
      const [lower, upper] = ["a", "A"].map((last) => at(`So${"1".repeat(40)}${last}`, "sol"))
      const added = yield* change(api, { add: [at(A), at(bech32, "btc"), lower, upper] })
      const respelled = [at(`https://etherscan.io/address/${getAddress(A)}`), at(bech32.toUpperCase(), "btc"), lower]
      assert.deepStrictEqual(yield* change(api, { add: respelled }), added)
      assert.deepStrictEqual((yield* change(api, { remove: respelled })).input.addresses, [STORED, upper])
    }),
  )

  it.live("refuses a mistake at its place, and changes nothing", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      yield* api.put("watch", { id: "second", addresses: [at(C)] })
      const before = yield* api.read("watch")
      for (const [edit, message] of [
        [{ id: "typo", add: [at(A)] }, /"typo" does not exist/],
        [{ add: [at(A), at("0x12")] }, /add\.1\.address: '0x12'/],
        [{ add: [at(A)], remove: [at("0x12")] }, /remove\.0\.address: '0x12'/],
        [{ remove: [at(VAULT, "typo")] }, /remove\.0\.network: network "typo" does not exist/],
        [{ remove: [at(`base:${VAULT}`)] }, /remove\.0\.address/],
        [{ add: [at(A)], remove: [at(getAddress(A))] }, /remove\.0\.address: .*both added and removed/],
        [{ add: [at(C)] }, /add\.0\.address: .*already in the watch "second"/],
        [{ add: [at(A), { ...at(VAULT), presets: { typo: true } }] }, /add\.1\.presets\.typo/],
      ] as const)
        assert.match((yield* api.send(CHANGE, edit)).errors[0]?.message ?? "accepted", message)
      for (const edit of [null, { add: [A] }, { added: [] }])
        assert.propertyVal(yield* Effect.flip(api.resources.changeWatch("x", edit as never)), "_tag", "Refused")
      assert.deepStrictEqual(yield* api.read("watch"), before)
    }),
  )

  it.live("costs as much as the watch that it returns", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      yield* change(api, { add: [{ ...at(A), abi: { abi: [PAUSED], bytecode: "0".repeat(950_000) } }] })
      const aliases = Array.from({ length: 29 }, (_, i) => `a${i}: input`).join(" ")
      const { errors } = yield* api.send(CHANGE.replace("input revision", aliases), { add: [at(B)] })
      assert.strictEqual(errors[0]?.extensions?.code, "TOO_COMPLEX")
      assert.lengthOf((yield* api.read("watch")).input.addresses, 2)
    }),
  )

  it.live("leaves the alert of a theft at another address open", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness()
      const api = yield* apiOf(harness.runtime())
      const { address: safe } = yield* harness.deploy.safe()
      yield* harness.mint(safe, 1_000_000)
      yield* harness.watch([{ address: safe, presets: { "funds-leaving": { tokens: harness.token } } }])
      yield* wait(() => harness.contracts.send(harness.token, "burn(address,uint256)", safe, usd(1_000_000)))
      yield* harness.told(/is leaving/)
      const alerts = api.query("alerts { edges { node { id } } }")
      const open = yield* alerts
      assert.isNotEmpty(open.edges)

      yield* change(api, { id: "w", add: [at(A, "n"), at(getAddress(safe), "n")] })
      yield* harness.until("it has monitors", () => Effect.map(harness.monitorsOf(A), (all) => all.length > 0))
      yield* change(api, { id: "w", remove: [at(A, "n")] })
      yield* harness.sampled
      assert.isEmpty(yield* harness.monitorsOf(A))
      assert.deepStrictEqual(yield* alerts, open)
    }),
  )

  it.live(
    "keeps all the addresses that two servers add at once",
    () =>
      Effect.gen(function* () {
        const { start } = yield* makeHarness(postgres.server, 1)
        const serveOne = Effect.flatMap(start({ plugins: makePlugins().plugins }), ({ runtime }) => apiOf(runtime))
        const servers = [yield* serveOne, yield* serveOne] as const
        yield* servers[0].put("network", NETWORK)
        yield* servers[0].put("watch", { addresses: [at(A, NETWORK.id)] })
        const entries = Array.from({ length: 16 }, (_, i) => at(numbered(i), NETWORK.id))
        yield* Effect.forEach(entries, (entry, i) => change(servers[i % 2]!, { add: [entry] }), {
          concurrency: "unbounded",
        })
        yield* change(servers[1], { remove: [at(A, NETWORK.id)] })
        for (const server of servers) assert.sameDeepMembers((yield* server.read("watch")).input.addresses, entries)
      }),
    { tags: ["PostgreSQL"] },
  )
})
