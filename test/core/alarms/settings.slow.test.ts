import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseAbi, toEventSelector, toFunctionSelector, toHex } from "viem"
import { ACCOUNT } from "../../support/anvil.ts"
import { DAY, THIEF, WALLET } from "../../support/constants.ts"
import compiled from "../../support/contracts/Settings.json" with { type: "json" }
import { prunedBefore } from "../../support/pruning.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

const ABI = parseAbi([
  "event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)",
  "event FeeSet(uint256 fee)",
  "event CapChanged(address indexed asset, uint256 cap)",
  "event OracleUpdated(address oracle)",
  "event Tuned(uint256 level)",
  "event MoodUpdated(uint256 mood)",
  "event RecipientSet(uint256 id)",
  "event Deposit(address indexed user, uint256 amount)",
  "function owner() view returns (address)",
  "function oracle() view returns (address)",
  "function treasury() view returns (address)",
  "function leader() view returns (address)",
  "function slack() view returns (uint256)",
])

const STRANGERS = [
  WALLET,
  THIEF,
  "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC",
  "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65",
] as const

const startSettingsWatch = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const address = yield* wait(() => harness.contracts.deploy(compiled.Settings))
  const resources = harness.resources()
  const sendAs = (account: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
    wait(() => harness.contracts.transact({ account, to: address, data: callData(signature, ...args) }))
  const watch = Effect.fnUntraced(function* (values?: object) {
    const presets = { "funds-leaving": false, ...(values && { "setting-changed": values }) }
    yield* resources.putWatch({ id: "w", addresses: [{ network: "n", address, name: "Ours", abi: ABI, presets }] })
  })
  const texts = () =>
    harness.messages.filter(({ title }) => title === "Setting of Ours changed").map(({ text }) => text)
  let fee = 1_000
  /** Returns the messages about settings since the last call, once a last change of the fee has been told. */
  const drain = Effect.gen(function* () {
    yield* harness.sampled
    yield* sendAs(ACCOUNT, "setFee(uint256)", BigInt(++fee))
    const last = yield* harness.told(new RegExp(`FeeSet on Ours: fee ${fee.toLocaleString("en")},`))
    const all = texts().filter((text) => text !== last.text)
    harness.messages.length = 0
    return all
  })
  const send = (signature: string, ...args: ReadonlyArray<unknown>) => sendAs(ACCOUNT, signature, ...args)
  return { ...harness, address, resources, send, sendAs, watch, drain }
})

it.live("each transaction that changes settings warns once, with all changes and its sender", () =>
  Effect.gen(function* () {
    const { watch, sampled, send, sendAs, told, drain, faults } = yield* startSettingsWatch
    yield* watch()
    yield* sampled

    yield* send("setAll(address,uint256)", WALLET, 2n)
    assert.deepStrictEqual(yield* drain, [
      "OracleUpdated on Ours: oracle 0x7099…79C8; CapChanged: asset 0x0000…00C1, cap 1; FeeSet: fee 7; CapChanged: asset 0x0000…00c2, cap 2, in a transaction by 0xf39F…2266. Repeats within a day may be muted.",
    ])

    yield* send("setAll(address,uint256)", THIEF, 200n)
    const [many, ...more] = yield* drain
    assert.match(many!, /FeeSet: fee 7; .*also CapChanged 19\d times, in a transaction by 0xf39F…2266/)
    assert.isEmpty(more)

    for (const fee of [1n, 2n, 3n, 4n, 5n, 6n]) yield* send("setFee(uint256)", fee)
    assert.lengthOf(yield* drain, 6)

    yield* send("setTreasury(address)", THIEF)
    yield* told(
      /^warning: Setting of Ours changed. treasury is 0x90F7…b906, was 0x0000…00A2 on Ours, .*by 0xf39F…2266/i,
    )
    assert.lengthOf(yield* drain, 1)

    // An event that is not named like a setting counts only for a controller, and traffic does not even then.
    yield* sendAs(WALLET, "tune(uint256)", 1n)
    yield* send("tune(uint256)", 2n)
    yield* send("deposit(uint256)", 3n)
    assert.match((yield* drain).join("\n"), /^Tuned on Ours: level 2,.*$/)

    yield* send("transferOwnership(address)", ACCOUNT)
    yield* told(/^critical: Owner of Ours changed/)
    assert.isEmpty(yield* drain)
    assert.notInclude(JSON.stringify(yield* faults), "setting-changed")
  }),
)

it.live("traffic that begins after the inspection is muted, hides no change, and is then left out with a notice", () =>
  Effect.gen(function* () {
    const { chain, node, watch, sampled, send, sendAs, pass, told, drain, refreshAfter, notices } =
      yield* startSettingsWatch
    yield* watch()
    yield* sampled
    for (let i = 0; i < 40; i++) {
      yield* sendAs(STRANGERS[i % 4]!, "setMood(uint256)", BigInt(i))
      yield* sendAs(STRANGERS[i % 4]!, "setRecipient(uint256)", BigInt(i))
      if (i % 3 === 0) yield* pass(30)
    }
    yield* told(/leader is/)
    const flood = yield* drain
    const count = (start: string) => flood.filter((text) => text.startsWith(start)).length
    assert.deepStrictEqual([count("MoodUpdated"), count("leader is")], [1, 1])
    assert.isAtMost(count("RecipientSet"), 5)

    yield* sendAs(THIEF, "setMoodAndFee(uint256,uint256)", 1n, 99n)
    yield* told(/MoodUpdated on Ours: mood 1; FeeSet: fee 99, in a transaction by 0x90F7…b906/)
    yield* sendAs(WALLET, "setMood(uint256)", 1n)
    yield* send("setTreasury(address)", THIEF)
    yield* told(/treasury is 0x90F7…b906/)

    yield* refreshAfter(DAY + 7_200)
    yield* told(/No longer watched: the setting RecipientSet, the setting MoodUpdated\./)
    assert.lengthOf(notices(), 1)
    yield* drain
    yield* sendAs(WALLET, "setRecipient(uint256)", 1n)
    assert.isEmpty(yield* drain)

    // A week after the traffic was last seen, its events are settings again.
    node.intercept = prunedBefore(Number(yield* wait(() => chain.client.getBlockNumber())), true)
    for (const days of [1, 8]) yield* refreshAfter(days * DAY)
    yield* told(/Now watched: .*the setting RecipientSet/)
  }),
)

it.live("a user adds settings, leaves them out, and makes them page", () =>
  Effect.gen(function* () {
    const harness = yield* startSettingsWatch
    const { watch, sampled, send, sendAs, told, drain, pages } = harness
    yield* watch({ also: ["Deposit", "slack()"], ignore: "CapChanged, leader", page: ["oracle", "Tuned"] })
    yield* sampled

    yield* sendAs(WALLET, "deposit(uint256)", 3n)
    yield* told(/^warning: .*Deposit on Ours/)
    yield* send("setSlack(uint256)", 4n)
    yield* told(/^warning: .*slack is 4, was 0/)
    yield* send("setAll(address,uint256)", THIEF, 1n)
    yield* told(/^critical: .*oracle is 0x90F7…b906/)
    yield* sendAs(WALLET, "tune(uint256)", 1n)
    yield* told(/^critical: .*Tuned on Ours: level 1, in a transaction by 0x7099…79C8$/)
    assert.lengthOf(pages(), 2)
    assert.notMatch((yield* drain).join(), /CapChanged/)

    // An event that is left out also excuses the change of its getter.
    yield* watch({ ignore: "OracleUpdated" })
    yield* harness.until("nothing pages any more", () =>
      Effect.map(harness.monitors, (all) => !all.some(({ id }) => id.includes("setting-changed-critical"))),
    )
    yield* sampled
    yield* send("setOracle(address)", WALLET)
    assert.isEmpty(yield* drain)

    yield* watch({ page: "FeeSat" })
    const refusal = yield* harness.until("the name is refused", () =>
      Effect.map(harness.faults, (all) => all.map(({ text }) => text).find((text) => text.includes("FeeSat"))),
    )
    assert.match(refusal, /no event or getter 'FeeSat'; it has CapChanged, Deposit, FeeSet, .*, treasury$/)
  }),
)

it.live("a watch says when another preset reports an event under page too", () =>
  Effect.gen(function* () {
    const { address, putWatch, resources } = yield* startSettingsWatch
    const abi = ["event OwnershipTransferred(address indexed from, address indexed to)", "event FeeSet(uint256 fee)"]
    yield* putWatch([{ address, abi, presets: { "setting-changed": { page: "OwnershipTransferred, FeeSet" } } }])
    const [watch] = yield* resources.watches
    assert.match(watch!.addresses[0]!.notes.join(), /another preset reports OwnershipTransferred too.*"page"/)
  }),
)

it.live("a watched address that gets the preset later says so once, and reports nothing old", () =>
  Effect.gen(function* () {
    const { address, resources, watch, sampled, send, sendAs, told, drain, notices } = yield* startSettingsWatch
    const entry = { network: "n", address, name: "Ours", presets: { "funds-leaving": false } }
    yield* resources.putWatch({ id: "w", addresses: [entry] })
    yield* sampled
    yield* send("setAll(address,uint256)", THIEF, 1n)
    yield* send("setTreasury(address)", THIEF)
    for (const stranger of STRANGERS) yield* sendAs(stranger, "setMood(uint256)", 1n)
    yield* sampled

    yield* watch()
    yield* told(/inspected again. Now watched: the setting FeeSet, /)
    yield* sampled
    assert.lengthOf(notices(), 1)
    // The inspection has found this event to be traffic. It also sets a getter, which keeps its value here.
    yield* sendAs(STRANGERS[3], "setMood(uint256)", 2n)
    assert.isEmpty(yield* drain)
  }),
)

it.live("a contract with hundreds of settings and many controllers gets monitors that are valid", () =>
  Effect.gen(function* () {
    const { address, contracts, resources, sampled, send, told, faults, monitors } = yield* startSettingsWatch
    const safe = yield* wait(() => contracts.safe("1.4.1"))
    for (let i = 0; i < 20; i++) {
      const data = callData("addOwnerWithThreshold(address,uint256)", toHex(1_000 + i, { size: 20 }), 1n)
      yield* wait(() => contracts.execute(safe, safe, data))
    }
    yield* send("transferOwnership(address)", safe)
    // Behind a proxy, no event of an ABI is known to be missing from the code.
    const proxy = yield* wait(() => contracts.behind("eip-1967", address, callData("owner()")))
    const names = Array.from(
      { length: 200 },
      (_, i) => `event LiquidationProtocolFee${i}${i % 2 ? "Changed" : ""}(uint256 fee)`,
    )
    const presets = { "funds-leaving": false }
    const addresses = [address, proxy].map((one) => ({
      network: "n",
      address: one,
      abi: [...ABI, ...parseAbi(names)],
      presets,
    }))
    yield* resources.putWatch({ id: "w", addresses })
    yield* waitFor("both are inspected", resources.watches, ([one]) =>
      one!.addresses.every(({ summary }) => summary !== null),
    )
    yield* sampled
    assert.isAbove((yield* monitors).filter(({ id }) => id.includes("setting-changed")).length, 4)
    assert.notInclude(JSON.stringify(yield* faults), "setting-changed")
    yield* wait(() => contracts.send(proxy, "setRecipient(uint256)", 1n))
    yield* told(/RecipientSet on/)
    yield* wait(() => contracts.execute(safe, address, callData("tune(uint256)", 1n)))
    yield* told(/Tuned on/)
  }),
)

it.live("its logs and getters are read in the calls that the other presets make anyway", () =>
  Effect.gen(function* () {
    const { node, watch, sampled, drain } = yield* startSettingsWatch
    yield* watch()
    yield* drain
    yield* sampled
    node.asked.length = 0
    yield* Effect.all([sampled, sampled, drain])
    const calls = node.asked.flatMap((body) => JSON.parse(body)).map((call) => JSON.stringify(call))
    const pairs = [
      ["eth_call", toFunctionSelector("treasury()"), toFunctionSelector("owner()")],
      ["eth_getLogs", toEventSelector("FeeSet(uint256)"), toEventSelector("OwnershipTransferred(address,address)")],
    ] as const
    for (const [method, own, other] of pairs) {
      // A slow request may be repeated alone, so not every call is shared.
      const shared = calls.filter((call) => [method, own.slice(2), other.slice(2)].every((part) => call.includes(part)))
      assert.isNotEmpty(shared, method)
    }
  }),
)
