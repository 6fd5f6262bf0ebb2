/* Addresses go to a public ABI service only if their network says so. No test here can reach such a service. */
import { appendFileSync, globSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Struct } from "effect"
import { Egress, Secrets } from "../../../core/plugin/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { makeLookUp } from "../../../plugins/sources/evm-rpc/inspection/services.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { temporaryFolder } from "../../support/process.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { run } from "../../support/setup.ts"

const [WALLET, CONTRACT] = [addressOf(1), addressOf(2)]

/** A node with Ethereum's chain id, on which only `CONTRACT` has code. */
const publicNode = Effect.gen(function* () {
  const node = yield* simulatedNode(new SimulatedChain({ state: ({ kind }) => (kind === "call" ? null : 0n) }).mine(20))
  node.fault = (method, [address]) =>
    method === "eth_getCode" ? { result: address === CONTRACT ? "0x00" : "0x" } : undefined
  return node
})

const networkAt = (url: string, keys = {}) => ({
  id: "eth",
  module: "evm-rpc",
  config: { chain_id: 1, url, confirmations: 0, ...keys },
})

const watchOf = (id: string, address: string) => ({ id, addresses: [{ network: "eth", address }] })

it.live.each([
  [{}, []],
  [{ abi_services: {} }, ["sourcify.dev"]],
] as const)("a public chain with %j asks %j for ABIs", ([keys, expected]) => {
  const hosts: Array<string> = []
  const offline = Layer.mock(Egress, {
    request: ({ url }) =>
      Effect.andThen(
        Effect.sync(() => hosts.push(new URL(url).host)),
        Effect.interrupt,
      ),
  })
  return Effect.gen(function* () {
    const lookUp = yield* makeLookUp({ chain_id: 1, ...keys } as Parameters<typeof makeLookUp>[0])
    yield* Effect.exit(lookUp.abiOf([CONTRACT]))
    assert.deepStrictEqual(hosts, [...expected])
  }).pipe(Effect.provide([offline, Layer.mock(Secrets, {})]))
})

it.live("a watch is refused until its network decides, and the decision cannot be removed under it", () =>
  Effect.gen(function* () {
    const { url } = yield* publicNode
    const resources = resourcesOf(yield* startRuntime({ plugins: [evmRpc] }))
    yield* resources.putNetwork(networkAt(url))
    const refusal = yield* Effect.flip(resources.putWatch(watchOf("ours", WALLET)))
    assert.match(refusal.message, /Sourcify.*abi_services/)

    yield* resources.putNetwork(networkAt(url, { abi_services: false }))
    yield* resources.putWatch(watchOf("ours", WALLET))
    assert.match((yield* Effect.flip(resources.putNetwork(networkAt(url)))).message, /Sourcify.*abi_services/)
  }),
)

it.live("a network that was stored with a watch and without the key keeps its lookups", () =>
  Effect.gen(function* () {
    const [{ url }, sourcify, path] = [yield* publicNode, yield* startReceiver(), yield* databaseFile]
    sourcify.always(respond(404))
    const withMock: typeof evmRpc = {
      ...evmRpc,
      make: (config) =>
        evmRpc.make({ ...config, abi_services: config.abi_services ? { sourcify_url: sourcify.origin } : false }),
    }
    const networks = [networkAt(url), { ...networkAt(url), id: "unwatched" }]
    yield* Effect.gen(function* () {
      // In 0.12.0, the plugin asked for no consent.
      const plugins = [Struct.omit(withMock, ["missingConsent"])]
      const before = resourcesOf(yield* startRuntime({ path, plugins, resources: { networks } }))
      yield* before.putWatch(watchOf("ours", WALLET))
    }).pipe(Effect.scoped)

    const resources = resourcesOf(yield* startRuntime({ path, plugins: [withMock], resources: { networks } }))
    yield* resources.putNetwork(networkAt(url, { poll_interval_ms: 500 }))
    yield* resources.inspectAddress("unwatched", CONTRACT)
    assert.isEmpty(sourcify.requests)
    yield* resources.inspectAddress("eth", CONTRACT)
    assert.isNotEmpty(sourcify.requests)
    yield* resources.putWatch(watchOf("more", addressOf(3)))
  }),
)

it.live("`watch` and `add` are refused on a network for which `init` could not ask", () =>
  Effect.gen(function* () {
    const [{ url }, cwd] = [yield* publicNode, yield* temporaryFolder]
    const init = yield* run(cwd, "init", "--rpc-url", url, "--network", "eth", "--yes")
    for (const command of ["watch", "add"]) {
      const { code, text } = yield* run(cwd, command, WALLET, "--yes")
      assert.strictEqual(code, 1, text)
      assert.match(text, /eth\.yaml[^]*abi_services/)
    }
    assert.isEmpty(globSync("my-seeds/{watches,monitors}/*", { cwd }))
    assert.include(init.text, "abi_services")

    appendFileSync(`${cwd}/my-seeds/networks/eth.yaml`, "  abi_services: false\n")
    const { code, text } = yield* run(cwd, "watch", WALLET, "--yes")
    assert.strictEqual(code, 0, text)
  }),
)
