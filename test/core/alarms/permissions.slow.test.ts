import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, keccak256, parseAbi, toHex, zeroHash } from "viem"
import { stateOf } from "../../../core/alarms/watches/state.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { DAY, THIEF, WALLET } from "../../support/constants.ts"
import compiled from "../../support/contracts/Permissions.json" with { type: "json" }
import { type Intercept, UNKNOWN_METHOD, withoutMethods } from "../../support/rpc-proxy.ts"
import { openStorage } from "../../support/runtime.ts"
import { callData, openZeppelin } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

const MANAGER_ROLE = keccak256(toHex("MANAGER_ROLE"))
const GRANT = "grantRole(bytes32,address)"
const TRACING = /eth_createAccessList|debug_traceCall/

const ASKING = ["function setFee(uint256 fee)", "function setRoles(address to)", "function play()"]
const WITH_GETTER = [...ASKING, "function roles() view returns (address)", "event RolesChanged(address roles)"]

const start = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const { contracts, resources } = harness
  return {
    ...harness,
    create: (name: keyof typeof compiled, ...args: ReadonlyArray<Address>) =>
      wait(() => contracts.deploy(compiled[name], args.map(() => "address").join(), ...args)),
    sendAs: (account: Address, to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
      wait(() => contracts.transact({ account, to, data: callData(signature, ...args) })),
    watch: (address: Address, abi: ReadonlyArray<string>) =>
      Effect.andThen(
        resources().putWatch({ id: "w", addresses: [{ network: "n", address, name: "Ours", abi: parseAbi(abi) }] }),
        harness.sampled,
      ),
    inspect: (address: Address, abi: ReadonlyArray<string>) =>
      resources().inspectAddress("n", address, { abis: { [address.toLowerCase()]: parseAbi(abi) } }),
  }
})

/** One key is the manager, and also owns the oracle, the hook and the blocklist, which has `THIEF`. */
const startAsking = Effect.gen(function* () {
  const harness = yield* start
  const { create } = harness
  const roles = yield* create("Roles", ACCOUNT)
  const oracle = yield* create("Bystander")
  const hook = yield* create("Bystander")
  const blocklist = yield* create("Roles", THIEF)
  return { ...harness, roles, oracle, hook, blocklist, ours: yield* create("Asking", roles, oracle, hook, blocklist) }
})

/** geth without `debug`. It lists what a reverted call touches too, but only if the sender can pay for the gas. */
const likeGeth: Intercept = async (call, forward) => {
  if (call.method !== "eth_createAccessList") return call.method.startsWith("debug_") ? UNKNOWN_METHOD : forward()
  const [sent, block, overrides] = call.params
  if (overrides?.[sent.from]?.balance === undefined)
    return {
      error: { code: -32_000, message: "failed to apply transaction: insufficient funds for gas * price + value" },
    }
  const params = [sent, block, { tracer: "prestateTracer" }]
  const { result } = await forward({ ...call, method: "debug_traceCall", params })
  const accessList = Object.entries<{ storage?: object }>(result).flatMap(([address, { storage }]) =>
    storage ? [{ address, storageKeys: Object.keys(storage) }] : [],
  )
  return { result: { accessList } }
}

for (const [title, abi, intercept] of [
  ["with a getter, on a node with access lists", WITH_GETTER, likeGeth],
  ["in a private part of a slot, on a node with traces", ASKING, undefined],
] as const)
  it.live(`a controller ${title} pages, unlike an oracle, a blocklist or a hook`, () =>
    Effect.gen(function* () {
      const harness = yield* startAsking
      const { ours, roles, oracle, hook, blocklist, sendAs, expectPage, sampled, pages } = harness
      harness.node.intercept = intercept
      const { control, blindSpots } = yield* harness.inspect(ours, abi)
      assert.include(control!.join(), roles)
      for (const bystander of [oracle, hook, blocklist]) {
        assert.notInclude(control!.join(), bystander)
        assert.include(blindSpots!.join(), bystander)
      }

      yield* harness.watch(ours, abi)
      yield* sendAs(ACCOUNT, ours, "play()")
      for (const owned of [oracle, hook]) yield* sendAs(ACCOUNT, owned, "transferOwnership(address)", THIEF)
      yield* sendAs(ACCOUNT, blocklist, GRANT, MANAGER_ROLE, WALLET)
      yield* sampled
      yield* sendAs(ACCOUNT, roles, GRANT, MANAGER_ROLE, THIEF)
      yield* expectPage(/0x90F7…b906 got the role/)
      yield* sendAs(ACCOUNT, ours, "setRoles(address)", yield* harness.create("Roles", THIEF))
      yield* expectPage(/Access controller of Ours replaced/)
      yield* sampled
      assert.lengthOf(pages(), 2)
      assert.isEmpty(harness.messages.filter(({ severity }) => severity === "warning"))
    }),
  )

it.live("a stored watch gains its controller without a page, and follows it when the node no longer tells", () =>
  Effect.gen(function* () {
    const harness = yield* startAsking
    const { ours, roles, node, sendAs, refreshAfter, expectPage, told, sampled } = harness
    node.intercept = withoutMethods(TRACING)
    const { blindSpots } = yield* harness.inspect(ours, WITH_GETTER)
    assert.include(blindSpots!.join(), "No controller was found")
    assert.include(blindSpots!.join(), "eth_createAccessList")
    yield* harness.watch(ours, WITH_GETTER)

    node.intercept = undefined
    yield* refreshAfter(DAY)
    yield* told(new RegExp(`Now watched: .*the controller ${roles}`))
    node.intercept = withoutMethods(TRACING)
    for (const days of [1, 8]) yield* refreshAfter(days * DAY)
    yield* sampled
    assert.isEmpty(harness.pages())
    const { derivations } = yield* (yield* openStorage(harness.path)).resources
    assert.include(stateOf(derivations[0]).profile!.blindSpots.join(), harness.oracle)
    yield* sendAs(ACCOUNT, roles, GRANT, MANAGER_ROLE, THIEF)
    yield* expectPage(/0x90F7…b906 got the role/)

    const next = yield* harness.create("Roles", THIEF)
    yield* sendAs(ACCOUNT, ours, "setRoles(address)", next)
    yield* told(new RegExp(`Now watched: .*the controller ${next}`))
    yield* refreshAfter(8 * DAY)
    yield* told(new RegExp(`No longer watched: .*the controller ${roles}`))
  }),
)

it.live("a controller is found through a function that refuses zeros", () =>
  Effect.gen(function* () {
    const { ours, roles, blocklist, sendAs, inspect } = yield* startAsking
    // The blocklist now also has one of its own admins.
    yield* sendAs(ACCOUNT, blocklist, GRANT, zeroHash, THIEF)
    const { control } = yield* inspect(ours, ["function setRoles(address to)"])
    assert.deepStrictEqual(
      control!.filter((step) => step.startsWith("Its")),
      [`Its access controller is the contract ${roles}`],
    )
  }),
)

it.live("a hook that refuses a user's own setting is no controller", () =>
  Effect.gen(function* () {
    const { ours, hook, inspect } = yield* startAsking
    const { control, blindSpots } = yield* inspect(ours, [
      "function setApprovalForAll(address operator, bool approved)",
    ])
    assert.isEmpty(control)
    assert.include(blindSpots!.join(), hook)
  }),
)

it.live("a contract of no known standard that refuses a stranger is named as unwatched", () =>
  Effect.gen(function* () {
    const { chain, ours, roles, inspect } = yield* startAsking
    // Like Aragon's DAO, this code names no owner and no roles. It reads a slot, and reverts.
    yield* wait(() => chain.client.setCode({ address: roles, bytecode: "0x6000545060006000fd" }))
    yield* wait(() => chain.mine(1))
    const { control, blindSpots } = yield* inspect(ours, ASKING)
    assert.isEmpty(control)
    assert.include(blindSpots!.join(), roles)
  }),
)

it.live.each(["admin", "beacon"])("the %s of a proxy does not hide whom its code asks for permission", (kind) =>
  Effect.gen(function* () {
    const harness = yield* startAsking
    const { chain, contracts, ours, roles, oracle, sendAs, watch, expectPage, sampled, pages } = harness
    const proxy = yield* wait(async () => {
      const setUp = callData("roles()")
      const beacon = await contracts.deploy(openZeppelin("UpgradeableBeacon"), "address, address", ours, WALLET)
      const address = await (kind === "beacon"
        ? contracts.deploy(openZeppelin("BeaconProxy"), "address, bytes", beacon, setUp)
        : contracts.deploy(openZeppelin("TransparentUpgradeableProxy"), "address, address, bytes", ours, WALLET, setUp))
      for (const index of [0, 1, 2, 3]) {
        const value = await chain.client.getStorageAt({ address: ours, slot: toHex(index) })
        await chain.client.setStorageAt({ address, index, value: value! })
      }
      await chain.mine(1)
      return address
    })
    assert.include((yield* harness.inspect(proxy, WITH_GETTER)).control!.join(), roles)
    yield* watch(proxy, WITH_GETTER)
    yield* sendAs(ACCOUNT, oracle, "transferOwnership(address)", THIEF)
    yield* sendAs(ACCOUNT, roles, GRANT, MANAGER_ROLE, THIEF)
    yield* sampled
    yield* expectPage(/0x90F7…b906 got the role/)
    assert.lengthOf(pages(), 1)
  }),
)

it.live("beside an owner, a contract that a getter empowers is watched, or named as unwatched", () =>
  Effect.gen(function* () {
    const { create, inspect, watch, sendAs, expectPage, sampled, messages } = yield* start
    const manager = yield* create("Roles", ACCOUNT)
    const council = yield* create("Roles", ACCOUNT)
    const ours = yield* create("Shared", manager, council)
    const abi = [
      ...["accessControlManager", "RISK_COUNCIL", "keeper"].map((name) => `function ${name}() view returns (address)`),
      "event NewAccessControlManager(address oldAccessControlManager, address newAccessControlManager)",
    ]
    const { blindSpots } = yield* inspect(ours, abi)
    assert.deepStrictEqual(blindSpots!.join().match(/0x\w{40}/g), [council])

    yield* watch(ours, abi)
    yield* sendAs(ACCOUNT, manager, GRANT, MANAGER_ROLE, THIEF)
    yield* expectPage(/0x90F7…b906 got the role/)
    yield* sendAs(ACCOUNT, ours, "setAccessControlManager(address)", council)
    yield* expectPage(/NewAccessControlManager on Ours/)
    yield* sampled
    assert.lengthOf(
      messages.filter(({ severity }) => severity !== "info"),
      2,
    )
  }),
)

it.live("the search is bounded, and is left out where a getter names a controller", () =>
  Effect.gen(function* () {
    const { ours, oracle, node, inspect } = yield* startAsking
    const abi = Array.from({ length: 300 }, (_, i) => `function setFee${i}(uint256[${i ** 4 + 1}] fees)`)
    const traces = () => node.asked.filter((request) => TRACING.test(request)).length
    node.intercept = likeGeth
    yield* inspect(oracle, abi)
    assert.strictEqual(traces(), 0)
    yield* inspect(ours, [...abi, ...abi.map((form) => form.replace(/\[\d+\]/, ""))])
    assert.strictEqual(traces(), 16)
  }),
)

const MANAGED = ["RewardRateUpdated", "MintPriceChanged", "WithdrawalCredentialsSet", "SetFeeData", "Tuned"]
const FARM = [
  ...[...MANAGED, "RampA", "Poke"].map((name) => `event ${name}(uint256 value)`),
  "event Joined(address who, uint256 value)",
  "function MANAGER_ROLE() view returns (bytes32)",
  "function ramp_A(uint256 value)",
  "function poke(uint256 value)",
]
const VOTE = "executeVote(address,bytes)"

const startFarm = Effect.gen(function* () {
  const harness = yield* start
  const voting = yield* harness.create("Voting")
  const farm = yield* harness.create("Farm", voting)
  yield* harness.sendAs(ACCOUNT, farm, GRANT, MANAGER_ROLE, WALLET)
  /** The names of the events that were reported before a last change by the admin. */
  const reported = Effect.gen(function* () {
    yield* harness.sendAs(ACCOUNT, farm, "poke(uint256)", 99n)
    yield* harness.told(/Poke on Ours: value 99/)
    const settings = harness.messages.filter(({ title }) => title === "Setting of Ours changed")
    return settings.map(({ text }) => text.split(" ")[0]).slice(0, -1)
  })
  return { ...harness, voting, farm, reported }
})

const withoutOldLogs: Intercept = (call, forward) =>
  call.params?.[0]?.toBlock === "latest" ? { error: { code: -32_602, message: "block range too large" } } : forward()

for (const intercept of [undefined, withoutOldLogs])
  it.live(`the settings that a role's holder changes are reported, ${intercept ? "without" : "with"} old logs`, () =>
    Effect.gen(function* () {
      const { farm, node, watch, sendAs, reported } = yield* startFarm
      node.intercept = intercept
      yield* watch(farm, FARM)
      yield* sendAs(THIEF, farm, "poke(uint256)", 1n)
      for (const which of MANAGED.keys()) yield* sendAs(WALLET, farm, "manage(uint256)", which)
      assert.deepStrictEqual(yield* reported, MANAGED)
    }),
  )

it.live("the settings that a vote changes are reported whoever executes it, also after a failed inspection", () =>
  Effect.gen(function* () {
    const { farm, voting, node, create, watch, refreshAfter, sampled, sendAs, reported } = yield* startFarm
    const relay = yield* create("Voting")
    const ramp = callData("ramp_A(uint256)", 0n)
    yield* watch(farm, FARM)
    node.intercept = (call, forward) => (call.params?.[0]?.data === ramp ? UNKNOWN_METHOD : forward())
    yield* refreshAfter(DAY)
    yield* sampled
    yield* sendAs(THIEF, voting, VOTE, farm, callData("join()"))
    yield* sendAs(THIEF, voting, VOTE, farm, callData("manage(uint256)", 3n))
    yield* sendAs(THIEF, relay, VOTE, voting, callData(VOTE, farm, ramp))
    yield* sendAs(THIEF, voting, VOTE, farm, ramp)
    assert.deepStrictEqual(yield* reported, ["SetFeeData", "RampA", "RampA"])
  }),
)
