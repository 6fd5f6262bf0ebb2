import { assert, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { type Address, getAddress, keccak256, toHex, zeroHash } from "viem"
import { type Json, type JsonObject, type Party, Secrets } from "../../../../../core/plugin/index.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { DAY, THIEF, WALLET } from "../../../../support/constants.ts"
import own from "../../../../support/contracts/Controllers.json" with { type: "json" }
import type { Intercept } from "../../../../support/rpc-proxy.ts"
import { callData, openZeppelin } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { networkOf, startWatchHarness } from "../../../../support/watch-harness.ts"
import { makeSource, outside, secretsFrom } from "../driver.ts"

const PROPOSER = keccak256(toHex("PROPOSER_ROLE"))
const MINTER = keccak256(toHex("MINTER_ROLE"))

const keyOf = (number: number) => getAddress(keccak256(toHex(number)).slice(0, 42))

/** Makes a node leave the logs up to a block out of a search of the whole past, without saying so. */
const prunedTo =
  (block: number): Intercept =>
  async ({ method, params }, forward) => {
    const answer = await forward()
    if (method !== "eth_getLogs" || params[0].fromBlock !== "0x0") return answer
    return { result: answer.result.filter((log: { blockNumber: string }) => Number(log.blockNumber) > block) }
  }

const rolesOf = (holder: string, [party]: ReadonlyArray<Party> = []) =>
  party!.powers.flatMap((power) => (power.holder === getAddress(holder) ? power.role : []))

const setUp = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const { contracts, chain, node, deploy } = harness
  const timelock = yield* wait(() => contracts.timelock())
  return {
    ...harness,
    timelock,
    safe: yield* deploy.safe(),
    change: (verb: "grant" | "revoke", holder: Address) =>
      wait(() => contracts.send(timelock, `${verb}Role(bytes32,address)`, PROPOSER, holder)),
    prune: wait(async () => void (node.intercept = prunedTo(Number(await chain.client.getBlockNumber())))),
    inspect: (address: Address, memory?: Json) =>
      Effect.flatMap(makeSource(networkOf(node.url).config), ({ inspect }) =>
        inspect!(address.toLowerCase(), { brief: false, refresh: memory ? { memory, clues: [] } : undefined }),
      ).pipe(Effect.provide(outside), Effect.provideService(Secrets, secretsFrom({}))),
  }
})

it.live("a proposer stays watched after the node has pruned its grant, until it loses its role", () =>
  Effect.gen(function* () {
    const { timelock, safe, change, prune, watch, refreshAfter, expectPage, monitorsOf } = yield* setUp
    yield* change("grant", safe.address)
    yield* watch([timelock])
    yield* prune
    yield* change("grant", WALLET)
    for (const days of [1, 8]) yield* refreshAfter(days * DAY)
    assert.isNotEmpty(yield* monitorsOf(safe.address))
    yield* safe.addOwner(THIEF)
    yield* expectPage(/is now an owner/)
    yield* change("revoke", safe.address)
    yield* prune
    for (const days of [1, 8]) yield* refreshAfter(days * DAY)
    assert.isEmpty(yield* monitorsOf(safe.address))
  }),
)

it.live("a proposer that only a monitor saw is followed, also among many grants and after a restart", () =>
  Effect.gen(function* () {
    const { timelock, safe, change, node, contracts, watch, ...harness } = yield* setUp
    yield* watch([timelock])
    yield* harness.stop
    node.intercept = prunedTo(Infinity)
    for (let i = 0; i < 70; i++) {
      yield* wait(() => contracts.send(timelock, "grantRole(bytes32,address)", MINTER, keyOf(i)))
      if (i === 55) yield* change("grant", safe.address)
    }
    yield* harness.restart
    yield* harness.sampled
    yield* harness.refreshAfter(DAY)
    assert.isNotEmpty(yield* harness.monitorsOf(safe.address))
  }),
)

it.live("a proposer survives the memory of 0.7.0, a failed check, and a revocation that a fork undoes", () =>
  Effect.gen(function* () {
    const { timelock, safe, change, prune, inspect, chain, node } = yield* setUp
    let { memory } = yield* inspect(timelock)
    const refresh = Effect.map(
      Effect.suspend(() => inspect(timelock, memory)),
      (found) => {
        memory = found.memory
        return rolesOf(safe.address, found.parties)
      },
    )
    yield* change("grant", safe.address)
    yield* refresh
    yield* prune
    memory = Struct.omit(memory as JsonObject, ["grants"])
    assert.deepStrictEqual(yield* refresh, ["proposer"])

    const check = callData("hasRole(bytes32,address)", PROPOSER, safe.address).slice(2, 10)
    node.rewrite = (request) => request.replaceAll(check, "ffffffff")
    assert.deepStrictEqual(yield* refresh, ["proposer"])
    delete node.rewrite

    const id = yield* wait(() => chain.client.snapshot())
    yield* change("revoke", safe.address)
    assert.deepStrictEqual(yield* refresh, [])
    yield* wait(() => chain.client.revert({ id }))
    assert.deepStrictEqual(yield* refresh, ["proposer"])
  }),
)

it.live("former proposers take no room, and the rest of a pruned past is not taken for all grants", () =>
  Effect.gen(function* () {
    const { timelock, change, prune, inspect } = yield* setUp
    for (let i = 0; i < 55; i++) yield* Effect.andThen(change("grant", keyOf(i)), change("revoke", keyOf(i)))
    const { parties } = yield* inspect(timelock)
    assert.sameMembers(rolesOf(ACCOUNT, parties), ["role admin", "proposer"])
    assert.isFalse(parties![0]!.mayObeyOthers)
    yield* prune
    yield* change("grant", WALLET)
    assert.isTrue((yield* inspect(timelock)).parties![0]!.mayObeyOthers)
  }),
)

it.live("the holders of other roles are on the map with their roles' names, and get no monitors", () =>
  Effect.gen(function* () {
    const { contracts, timelock, safe, inspect, watch, monitorsOf } = yield* setUp
    const token = yield* wait(() => contracts.deploy(own.Hierarchy))
    const manager = yield* wait(() => contracts.deploy(openZeppelin("AccessManager"), "address", ACCOUNT))
    yield* wait(async () => {
      await contracts.send(token, "grantRole(bytes32,address)", zeroHash, timelock)
      for (const holder of [THIEF, safe.address])
        await contracts.send(token, "grantRole(bytes32,address)", MINTER, holder)
      for (const role of [7, 8]) await contracts.send(manager, "grantRole(uint64,address,uint32)", role, THIEF, 0)
      await contracts.send(manager, "labelRole(uint64,string)", 7, "MINTER")
    })
    const { parties = [] } = yield* inspect(token)
    assert.deepInclude(parties[0]!.powers, { holder: THIEF, role: "MINTER_ROLE", delay: 0 })
    const partyAt = (holder: Address) => parties.find(({ address }) => address === holder)
    assert.include(partyAt(THIEF), { obeys: "key" })
    assert.include(partyAt(safe.address), { obeys: null, mayObeyOthers: true })
    assert.sameMembers(rolesOf(THIEF, (yield* inspect(manager)).parties), ["MINTER (role 7)", "role 8"])
    yield* watch([token, manager])
    for (const holder of [THIEF, safe.address] as const) assert.isEmpty(yield* monitorsOf(holder))
  }),
)

it.live("a thousand holders of one role hide no other role, and cost few calls", () =>
  Effect.gen(function* () {
    const { contracts, inspect, node } = yield* setUp
    const manager = yield* wait(() => contracts.deploy(openZeppelin("AccessManager"), "address", ACCOUNT))
    const grant = (role: number, holders: ReadonlyArray<Address>) => {
      const calls = holders.map((holder) => callData("grantRole(uint64,address,uint32)", role, holder, 0))
      return wait(() => contracts.send(manager, "multicall(bytes[])", calls))
    }
    yield* grant(7, [THIEF])
    for (let first = 0; first < 1000; first += 200)
      yield* grant(
        8,
        Array.from({ length: 200 }, (_, i) => keyOf(first + i)),
      )
    node.asked.length = 0
    const { parties = [], memory, blindSpots } = yield* inspect(manager)
    assert.include(blindSpots!.join(), "The map shows only 50 holders")
    assert.deepStrictEqual(
      [ACCOUNT, THIEF].flatMap((holder) => rolesOf(holder, parties)),
      ["role admin", "role 7"],
    )
    assert.isTrue(parties[0]!.mayObeyOthers)
    assert.isBelow(parties.length, 60)
    assert.isBelow(JSON.stringify(memory).length, 40_000)
    assert.isBelow(node.asked.join().match(/"eth_(?:call|getCode|getLogs)"/g)!.length, 160)
  }),
)
