import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, concat, pad, toEventSelector, toFunctionSelector, toHex, zeroHash } from "viem"
import { ADMIN_SLOTS, SLOTS } from "../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { THIEF } from "../../support/constants.ts"
import compiled from "../../support/contracts/Permissions.json" with { type: "json" }
import { prunedBefore } from "../../support/pruning.ts"
import type { RpcCall } from "../../support/rpc-proxy.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

const callsIn = (requests: ReadonlyArray<string>, method: string): ReadonlyArray<RpcCall> =>
  requests.flatMap((request): RpcCall => JSON.parse(request)).filter((call) => call.method === method)

const WALLETS = [1, 2, 3, 4].map((i): Address => `0x${`a${i}`.repeat(20)}`)

/** The searches for incoming transfers that reach the first block, each as the number of its addresses. */
const searchesIn = (requests: ReadonlyArray<string>): ReadonlyArray<number> =>
  callsIn(requests, "eth_getLogs").flatMap(({ params: [{ fromBlock, topics }] }) =>
    fromBlock === "0x0" && topics?.[0][0] === TRANSFER_TOPIC && topics[2] ? topics[2].length : [],
  )

const startCohort = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  for (const wallet of WALLETS) yield* harness.mint(wallet, 1000)
  const holdingsOf = (address: Address) =>
    Effect.map(harness.resources().inspectAddress("n", address, { vouched: [], cohort: WALLETS }), ({ holdings }) =>
      holdings!.join(),
    )
  return { ...harness, holdingsOf }
})

it.live("an inspection asks alone only for functions that the code may have", () =>
  Effect.gen(function* () {
    const { node, deploy, resources } = yield* startWatchHarness()
    const safe = yield* deploy.safe()
    assert.include((yield* resources().inspectAddress("n", safe.address)).kinds, "safe")
    const calls = callsIn(node.asked, "eth_call")
    assert.notInclude(
      calls.map(({ params }) => params[0].data),
      toFunctionSelector("totalSupply()"),
    )
    assert.isBelow(calls.length, 15)
    assert.isBelow(callsIn(node.asked, "eth_getStorageAt").length, 3)
  }),
)

it.live("a proxy of an unknown kind is read rightly, although it refuses shared calls", () =>
  Effect.gen(function* () {
    const { chain, token, resources } = yield* startWatchHarness()
    const address = WALLETS[0]!
    const bytecode = concat([
      // A dispatcher with one function, and a revert if address 0 has code, as it does in a shared call.
      "0x5f3560e01c63deadbeef14602a575f3b602a57",
      // Everything else is delegated to the address in slot 0x77.
      "0x365f5f375f5f365f6077545af43d5f5f3e602e575f5ffd5b5f5ffd5b3d5ff3",
    ])
    yield* wait(() => chain.client.setCode({ address, bytecode }))
    yield* wait(() => chain.client.setStorageAt({ address, index: 0x77, value: pad(token) }))
    yield* wait(() => chain.mine(1))
    assert.include((yield* resources().inspectAddress("n", address)).kinds, "erc20")
  }),
)

it.live("one search of logs serves the addresses of several watches", () =>
  Effect.gen(function* () {
    const { node, resources, token, until, monitorsOf } = yield* startCohort
    node.fateOf = (request) => (request.includes("eth_getCode") ? "fail" : "answer")
    for (const [i, address] of WALLETS.entries())
      yield* resources().putWatch({ id: `w${i}`, addresses: [{ network: "n", address }] })
    yield* until("an inspection has failed", () =>
      Effect.map(resources().watches, (all) => all.some(({ addresses }) => addresses[0]!.problems.length > 0)),
    )
    node.fateOf = () => "answer"
    yield* until("each has its token", () => Effect.map(monitorsOf(token), ({ length }) => length >= WALLETS.length))
    assert.deepStrictEqual(searchesIn(node.asked), [WALLETS.length])
  }),
)

it.live("a later inspection sees the blocks that came after the shared search, also on another fork", () =>
  Effect.gen(function* () {
    const { chain, contracts, mint, holdingsOf } = yield* startCohort
    const later = yield* wait(() => contracts.token("LATER"))
    const id = yield* wait(() => chain.client.snapshot())
    yield* wait(() => chain.mine(3))
    yield* holdingsOf(WALLETS[0]!)
    yield* mint(WALLETS[1]!, 1000, later)
    assert.match(yield* holdingsOf(WALLETS[1]!), /(?=.*USD).*LATER/)
    yield* wait(() => chain.client.revert({ id }))
    yield* mint(WALLETS[2]!, 1000, later)
    yield* wait(() => chain.mine(9))
    assert.match(yield* holdingsOf(WALLETS[2]!), /(?=.*USD).*LATER/)
  }),
)

it.live("a busy address leaves the shared search, and only it is searched alone", () =>
  Effect.gen(function* () {
    const { chain, contracts, node, holdingsOf } = yield* startCohort
    const spammer = pad("0x5ba3", { size: 20 })
    // It logs 600 transfers to the second wallet.
    const log = concat(["0x73", WALLETS[1]!, "0x5f7f", TRANSFER_TOPIC, "0x60205fa3"])
    const bytecode = concat(["0x61", toHex(600, { size: 2 }), "0x5b", log, "0x600190038060035700"])
    yield* wait(() => chain.client.setCode({ address: spammer, bytecode }))
    yield* wait(() => chain.mine(120))
    yield* wait(() => contracts.transact({ to: spammer }))
    for (const wallet of WALLETS) assert.include(yield* holdingsOf(wallet), "1,000 USD")
    assert.deepStrictEqual(searchesIn(node.asked), [WALLETS.length - 1, 1])
  }),
)

it.live("an unfinished search for controllers is continued, becomes a fault, and then pages for what it missed", () =>
  Effect.gen(function* () {
    const { node, contracts, deploy, watch, pass, until, faults, expectPage, ...server } = yield* startWatchHarness()
    const safe = yield* deploy.safe()
    const ours = yield* wait(() => contracts.deploy(compiled.Roles, "address", ACCOUNT))
    yield* wait(() => contracts.send(ours, "grantRole(bytes32,address)", zeroHash, safe.address))
    const granted = toEventSelector("RoleGranted(bytes32,address,address)")
    node.fateOf = (request) => (request.includes(granted) && request.includes('"toBlock":"latest"') ? "fail" : "answer")
    yield* pass(600)
    yield* watch([ours])
    yield* safe.addOwner(THIEF)
    const fault = Effect.map(faults, (all) => all.find(({ kind }) => kind === "watch"))
    assert.include((yield* until("it is a fault", () => fault)).text, "search for its controllers does not finish")
    assert.deepStrictEqual(
      server.pages().map(({ text }) => text),
      [],
    )

    yield* server.stop
    node.fateOf = () => "answer"
    yield* pass(600)
    yield* server.restart
    yield* expectPage(/0x90F7…b906 is now an owner/)
    assert.isUndefined(yield* fault)
  }),
)

it.live("many admins leave a place for the Safe behind a ProxyAdmin", () =>
  Effect.gen(function* () {
    const { chain, contracts, deploy, resources } = yield* startWatchHarness()
    const safe = yield* deploy.safe()
    const ours = yield* wait(async () => {
      const address = await contracts.deploy(compiled.Roles, "address", ACCOUNT)
      for (let i = 1; i <= 16; i++)
        await contracts.send(address, "grantRole(bytes32,address)", zeroHash, toHex(0xad00 + i, { size: 20 }))
      const [code, admin] = [
        await contracts.deploy(compiled.Roles, "address", ACCOUNT),
        await contracts.deploy(compiled.Bystander),
      ]
      await chain.client.setStorageAt({ address, index: SLOTS["eip-1967"], value: pad(code) })
      await chain.client.setStorageAt({ address, index: ADMIN_SLOTS["eip-1967"], value: pad(admin) })
      await contracts.send(admin, "transferOwnership(address)", safe.address)
      return address
    })
    const { control, blindSpots } = yield* resources().inspectAddress("n", ours)
    assert.include(control!.join(), safe.address)
    assert.include(blindSpots!.join(), "Control was followed to only 16 addresses")
  }),
)

it.live("a recent admin is found on a node that refuses old logs, and the rest is named as unknown", () =>
  Effect.gen(function* () {
    const { chain, node, contracts, deploy, resources } = yield* startWatchHarness()
    const safe = yield* deploy.safe()
    const ours = yield* wait(() => contracts.deploy(compiled.Roles, "address", ACCOUNT))
    node.intercept = prunedBefore(Number(yield* wait(() => chain.client.getBlockNumber())) + 1, false)
    yield* wait(() => contracts.send(ours, "grantRole(bytes32,address)", zeroHash, safe.address))
    const { control, blindSpots } = yield* resources().inspectAddress("n", ours)
    assert.include(control!.join(), safe.address)
    assert.match(blindSpots!.join(), /could not all be listed.*logs/)
  }),
)
