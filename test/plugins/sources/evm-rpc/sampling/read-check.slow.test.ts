import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, getAddress, type Hex } from "viem"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { lacksMethod } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import type { StateOf } from "../../../../../server/devnet/simulated/view.ts"
import { anvil } from "../../../../support/anvil.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { waitUntil } from "../../../../support/wait.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { countStateRequests, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

type Watched = Effect.Success<ReturnType<typeof watch>>

/** Waits until a monitor's `error` or `warning` matches. Null stands for none about its reads. */
const shows = ({ monitor }: Watched, id: string, field: "error" | "warning", expected: RegExp | null) =>
  waitUntil(
    `the ${field} of ${id} is ${expected}`,
    Effect.map(Effect.orDie(monitor(id)), (view) => {
      const text = view[field] ?? ""
      return expected === null ? !text.includes("reads") : expected.test(text)
    }),
  )

const setUp = Effect.fnUntraced(function* (state: StateOf, monitors: ReadonlyArray<ReturnType<typeof monitorOf>>) {
  const chain = new SimulatedChain({ state }).mine(1)
  const node = yield* simulatedNode(chain)
  const watched = yield* watch(new Receiver(), { url: node.url, start: 1 }, monitors)
  /** Mines a block with a transfer of each token, and returns what the monitor `m` says then. */
  const mine = (...tokens: ReadonlyArray<number>) =>
    Effect.andThen(
      watched.reached(chain.mine(1, () => tokens.map((token) => transfer(token, 2, 3, 4))).head.number),
      watched.monitor("m"),
    )
  return { watched, mine, node }
})

const transfers = { kind: "event", event: TRANSFER }
const ofSender = (address: string) => ({
  address,
  function: "function balanceOf(address) view returns (uint256)",
  args: ["$args.from"],
})

describe("a monitor names its reads that have no value", () => {
  it.live("at once, without a block, a sample or an event, and until the contract is deployed", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const [VAULT, LATER] = [..."12"].map((digit) => `0x${digit.repeat(40)}`) as [Address, Address]
      const install = (address: Address) =>
        Effect.promise(async () => {
          const { data } = await node.client.call({ data: contracts.Vault.bytecode as Hex })
          await node.client.setCode({ address, bytecode: data! })
          await node.client.setStorageAt({ address, index: 0, value: `0x${"3e8".padStart(64, "0")}` })
        })
      yield* install(VAULT)
      yield* Effect.promise(() => node.mine(1))
      const price = (signature: string, returns = "uint256", address: string = VAULT) => ({
        address,
        function: `function ${signature} view returns (${returns})`,
        args: [1000] as Array<unknown>,
      })
      const cases = {
        right: [price("convertToAssets(uint256)"), null],
        name: [price("convertToAsset(uint256)"), /reads\.x has no value: it reverted at 0x1{40}; check/],
        argument: [price("convertToAssets(uint128)"), /reads\.x has no value: it reverted/],
        returns: [price("convertToAssets(uint256)", "uint256, bool"), /reads\.x has no value: the answer does not fit/],
        address: [price("convertToAssets(uint256)", "uint256", LATER), /reads\.x has no value: it found no code/],
      } as const
      const withdrawals = { kind: "event", event: "event Withdrawn(address indexed owner, uint256 assets)" }
      const selectorsOf = (x: ReturnType<typeof price>) => ({
        state: stateOf({ every: "1d", reads: { x } }),
        fixed: { ...withdrawals, reads: { x } },
        bound: {
          ...withdrawals,
          address: x.address,
          reads: { x: { ...x, address: "$address", args: ["$args.assets"] } },
        },
      })
      const monitors = Object.entries(cases).flatMap(([name, [x, expected]]) =>
        Object.entries(selectorsOf(x)).map(([kind, selector]) => ({ id: `${name}-${kind}`, selector, expected })),
      )
      const receiver = new Receiver()
      const watched = yield* watch(receiver, { chain_id: 31_337, url: node.url, start: 1 }, [
        monitorOf("plain", transfers),
      ])
      yield* watched.reached(1)
      for (const { id, selector } of monitors) yield* watched.resources.putMonitor(monitorOf(id, selector))
      const narrow = { x: price("convertToAssets(uint256)", "uint8"), y: { ...price("name()"), args: [] } }
      yield* watched.resources.putMonitor(monitorOf("narrow", stateOf({ every: 1000, reads: narrow })))
      for (const { id, expected } of monitors.toReversed()) yield* shows(watched, id, "error", expected)
      yield* shows(watched, "narrow", "warning", /reads\.x may have a wrong value.*reads\.y may have a wrong value/s)

      yield* install(LATER)
      for (const kind of ["state", "fixed", "bound"]) yield* shows(watched, `address-${kind}`, "error", null)
      assert.isEmpty(receiver.held)
    }),
  )

  it.live("when a sample loses it, with a count of members, until it is back", () =>
    Effect.gen(function* () {
      const each = Array.from({ length: 50 }, (_, i) => ({ key: addressOf(0xa0 + i) }))
      const state: StateOf = ({ address }, { number }) =>
        number !== 2 || Number(address) > 0xaa ? 1n : Number(address) === 0xaa ? "0x" : null
      const { mine } = yield* setUp(state, [monitorOf("m", stateOf({ each }))])
      const [a, b, c, empty] = [0xa0, 0xa1, 0xa2, 0xaa].map((n) => getAddress(addressOf(n)))
      assert.match(
        (yield* mine()).error!,
        new RegExp(
          `^reads.x .* 11 of 50 members: it reverted for ${a}, ${b}, ${c} and 7 more; .*no code.* for ${empty};`,
        ),
      )
      assert.isNull((yield* mine()).error)
    }),
  )

  it.live("after a restart, from the stored answers", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: () => null }).mine(3, () => [transfer(1, 2, 3, 4)])
      chain.finalized = 0
      const node = yield* simulatedNode(chain)
      const monitors = [
        monitorOf("state", stateOf()),
        monitorOf("event", { ...transfers, reads: { x: ofSender("$address") } }),
      ]
      const config = { url: node.url, confirmations: "finalized" }
      const start = watch(new Receiver(), config, monitors, `${yield* temporaryFolder}/rows.db`)
      const showsBoth = (watched: Watched) =>
        Effect.forEach(["state", "event"], (id) => shows(watched, id, "error", /reads\.x has no value: it reverted/))
      yield* Effect.scoped(Effect.flatMap(start, (watched) => Effect.andThen(showsBoth(watched), watched.reached(0))))
      node.misbehave(lacksMethod("eth_call"))
      chain.finalized = 3
      yield* showsBoth(yield* start)
    }),
  )

  it.live("but not for an odd contract among any that emit the event", () =>
    Effect.gen(function* () {
      let isBroken = false
      const state: StateOf = ({ address }) => (Number(address) === 1 && !isBroken ? 1n : null)
      const { mine } = yield* setUp(state, [monitorOf("m", { ...transfers, reads: { x: ofSender("$address") } })])
      const first = yield* mine(9)
      assert.deepStrictEqual([first.error, first.warning?.includes("reads.x")], [null, true])
      assert.deepInclude(yield* mine(1, 9, 9, 9, 9, 8), { error: null, warning: null })
      isBroken = true
      assert.match((yield* mine(1)).error!, /^reads\.x has no value: it reverted/)
      isBroken = false
      assert.isNull((yield* mine(1)).error)
    }),
  )

  it.live("but not for a few reverts that an event's arguments may cause, or for one of its named contracts", () =>
    Effect.gen(function* () {
      const state: StateOf = ({ address }, { number }) => (Number(address) === 1 && number < 3 ? 1n : null)
      const selector = { ...transfers, address: [addressOf(1), addressOf(9)], reads: { x: ofSender("$address") } }
      const { mine } = yield* setUp(state, [monitorOf("m", selector)])
      const first = yield* mine(1, 9)
      assert.deepStrictEqual([first.error, first.warning?.includes(`reverted at ${addressOf(9)}`)], [null, true])
      assert.isNull((yield* mine(1, 1)).error)
      assert.match((yield* mine(1)).error!, /^reads\.x has no value: it reverted/)
    }),
  )

  it.live("and tries them together again after a trial that failed", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain({ state: () => 1n }).mine(1))
      node.misbehave(lacksMethod("eth_call"))
      const monitors = Array.from({ length: 40 }, (_, i) =>
        monitorOf(`m${i}`, { ...transfers, address: addressOf(i + 1), reads: { x: ofSender("$address") } }),
      )
      const watched = yield* watch(new Receiver(), { url: node.url, start: 1 }, monitors)
      for (const { id } of monitors) yield* shows(watched, id, "error", /the reads cannot be tried/)
      assert.isBelow(node.count("eth_call"), 20)
    }),
  )

  it.live("or says that no node answers them, and tries healthy ones only once", () =>
    Effect.gen(function* () {
      const daily = (id: string) => monitorOf(id, stateOf({ every: 1000 }))
      const { watched, mine, node } = yield* setUp(() => 1n, [])
      const counter = countStateRequests(node)
      yield* watched.resources.putMonitor(daily("m"))
      yield* waitUntil("it is tried", () => counter.requests > 0)
      for (let i = 0; i < 3; i++) yield* mine()
      assert.strictEqual(counter.requests, 1)
      node.misbehave(lacksMethod("eth_call"))
      yield* watched.resources.putMonitor(daily("refused"))
      yield* shows(watched, "refused", "error", /the reads cannot be tried: .*eth_call/)
    }),
  )
})
