import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, parseEther, zeroAddress } from "viem"
import { ACCOUNT } from "../../support/anvil.ts"
import { DAY, HOUR, THIEF, usd, USDC, WALLET } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import market from "../../support/contracts/Market.json" with { type: "json" }
import type { PlanName } from "../../support/plans.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { idPart, isInspection, startWatchHarness } from "../../support/watch-harness.ts"

const PROXY_ADMIN = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

/** A Safe with 1,000 USD, which the market may take. */
const withSafe = Effect.fnUntraced(function* (plan?: PlanName) {
  const harness = yield* startWatchHarness({ plan })
  const { token, lender } = harness
  const { address: safe, execute } = yield* harness.deploy.safe("1.3.0")
  yield* Effect.all([harness.mint(safe, 1000), execute(token, "approve(address,uint256)", lender, usd(1000))])
  return { ...harness, safe, execute }
})

describe("a refresh finds what came back", () => {
  it.live("for a fall that is no alarm, on a node that wants an address for logs", () =>
    Effect.gen(function* () {
      const harness = yield* withSafe("publicnode")
      yield* harness.watch([harness.safe], { "funds-leaving": { tokens: harness.token } })
      yield* harness.execute(harness.lender, "supply(uint256)", usd(10))
      yield* harness.told(/Now watched: the token aUSD/)
      assert.lengthOf(harness.messages, 1)
    }),
  )

  it.live("for coin that a wallet sent to a trusted address while the server was down", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness({ plan: "alchemy" })
      const { chain, contracts, lender } = harness
      yield* harness.watch([WALLET], { "funds-leaving": { trusted: lender } })
      yield* harness.stop
      const stake = { account: WALLET, to: lender, data: callData("stake()"), value: parseEther("9000") } as const
      yield* wait(() => contracts.transact(stake))
      yield* Effect.all([harness.pass(30), wait(() => chain.mine(20))])
      yield* harness.restart
      yield* harness.told(/Now watched: the token aUSD/)
      assert.lengthOf(harness.messages, 1)
    }),
  )

  it.live("after a restart, and pages for a theft before its monitor began", () =>
    Effect.gen(function* () {
      const harness = yield* withSafe("alchemy")
      yield* harness.watch([harness.safe])
      harness.node.fateOf = (request) => (isInspection(request) ? "hang" : "answer")
      yield* harness.execute(harness.lender, "supply(uint256)", usd(900))
      yield* harness.told(/: USD is leaving Ours/)
      yield* harness.execute(harness.receipt, "transfer(address,uint256)", THIEF, usd(900))
      yield* Effect.all([wait(() => harness.chain.mine(20)), harness.sampled, harness.stop])
      harness.node.fateOf = () => "answer"
      yield* harness.restart
      yield* harness.told(/^critical: aUSD is leaving Ours.* 900 aUSD went to 0x90F7…b906/)
    }),
  )

  it.live("for a loan, without its debt", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness({ plan: "alchemy" })
      const { contracts, lender } = harness
      const safe = yield* wait(() => contracts.safe("1.4.1"))
      yield* harness.mint(lender, 1000)
      yield* harness.watch([safe], { "safe-executed": true })
      yield* wait(() => contracts.execute(safe, lender, callData("borrow(uint256)", usd(100))))
      yield* wait(() => harness.chain.mine(20))
      yield* harness.told(/was inspected again\. Now watched: the token USD \(\w+\)\.$/)
    }),
  )
})

it.live("what strangers send only warns and displaces nothing, until the address acquires it itself", () =>
  Effect.gen(function* () {
    const harness = yield* withSafe()
    const { chain, contracts, safe, token, mint, execute, monitorsOf } = harness
    const severityOf = (address: string) => Effect.map(monitorsOf(address), ([one]) => one?.severity)
    const canPage = (address: string) =>
      Effect.map(monitorsOf(address), ([one]) => /critical/i.test(JSON.stringify([one!.severity, one!.gate])))
    yield* harness.watch([safe])
    const [before] = yield* monitorsOf(token)
    const gift = yield* wait(() => contracts.token("GIFT"))
    const forger = yield* wait(() => contracts.deploy(market.Forger))
    const nothing = [THIEF, 0n, "0x", 0, 0n, 0n, 0n, zeroAddress, zeroAddress]
    const signed = callData(
      "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
      ...nothing,
      `${pad(forger)}${"00".repeat(32)}01`,
    )
    yield* execute(safe, "addOwnerWithThreshold(address,uint256)", forger, 1n)
    yield* wait(async () => {
      await chain.client.setCode({ address: USDC, bytecode: (await chain.client.getCode({ address: token }))! })
      await contracts.send(USDC, "initialize(string)", "USDC")
      await contracts.send(forger, "forge(address,bytes)", safe, "0x")
      await contracts.send(forger, "forge(address,bytes)", safe, signed)
    })
    // A larger supply would raise the limit of dust.
    yield* Effect.all([mint(safe, 500, gift), mint(safe, 5, USDC), mint(THIEF, 1e9)])
    yield* harness.refreshAfter(DAY)
    assert.deepStrictEqual(yield* Effect.forEach([USDC, gift, forger], canPage), [true, false, false])
    yield* harness.told(/Now watched with warnings only, because anyone may have sent it: .*the token GIFT/)

    const flood = yield* wait(() => contracts.deploy(market.Flood))
    for (let i = 0; i < 3; i++) yield* wait(() => contracts.send(flood, "flood(address,uint256)", safe, 30n))
    yield* execute(harness.lender, "supply(uint256)", usd(1))
    yield* harness.refreshAfter(DAY)
    assert.isTrue(yield* canPage(harness.receipt))
    const holdings = (yield* harness.monitors).filter(({ id }) => id.includes("funds-leaving"))
    assert.lengthOf(holdings, 4 + 20)
    assert.strictEqual((yield* monitorsOf(token))[0]!.revision, before!.revision)

    yield* harness.sampled
    yield* wait(() => contracts.send(gift, "burn(address,uint256)", safe, usd(500)))
    yield* harness.told(/^warning: GIFT is leaving Ours \(unverified token\)/)
    yield* harness.refreshAfter(DAY)
    assert.match((yield* severityOf(gift))!, /warning/i)
    // A monitor is not replaced while its alert is open.
    yield* harness.told(/GIFT is leaving Ours.* the alert ends/)
    yield* execute(gift, "mint(address,uint256)", safe, usd(500))
    yield* harness.refreshAfter(DAY)
    yield* harness.told(/Its loss can now page: the token GIFT/)
    yield* harness.sampled
    yield* wait(() => contracts.send(gift, "burn(address,uint256)", safe, usd(500)))
    yield* harness.told(/^critical: GIFT is leaving Ours/)
  }),
)

it.live("a token that imitates another is called unverified, also if the address acquired it itself", () =>
  Effect.gen(function* () {
    const harness = yield* withSafe()
    const { contracts, safe, execute } = harness
    yield* harness.watch([safe])
    const forged = yield* wait(() => contracts.token("USD"))
    const acquire = Effect.andThen(execute(forged, "mint(address,uint256)", safe, usd(500)), harness.refreshAfter(DAY))
    yield* acquire
    const { text } = yield* harness.told(/was inspected again/)
    assert.match(text, new RegExp(`Now watched: the token USD \\(${forged}\\) \\(unverified\\)\\.$`, "i"))

    yield* Effect.andThen(acquire, harness.sampled)
    yield* wait(() => contracts.send(forged, "burn(address,uint256)", safe, usd(1000)))
    yield* harness.told(/^critical: USD is leaving Ours \(unverified token\)/)
    assert.lengthOf(harness.notices(), 1)
  }),
)

it.live("a stranger's token that stops answering is no fault", () =>
  Effect.gen(function* () {
    const harness = yield* withSafe()
    const { chain, contracts, safe, token, monitorsOf } = harness
    yield* harness.watch([safe])
    const gift = yield* wait(() => contracts.token("GIFT"))
    yield* harness.mint(safe, 500, gift)
    yield* harness.refreshAfter(DAY)
    for (const address of [gift, token]) {
      yield* wait(() => chain.client.setCode({ address, bytecode: "0x5f5ffd" }))
      yield* harness.until("it has an error", () => Effect.map(monitorsOf(address), ([one]) => one!.error !== null))
    }
    const blamed = (yield* harness.faults).flatMap(({ kind, resource }) => (kind === "monitor" ? resource : []))
    assert.deepStrictEqual(blamed, [(yield* monitorsOf(token))[0]!.id])
  }),
)

it.live("a busy address cannot multiply the inspections", () =>
  Effect.gen(function* () {
    const harness = yield* startWatchHarness()
    const { contracts, token, inspectedAt } = harness
    yield* harness.watch([token])
    const times = new Set([yield* inspectedAt])
    for (let role = 1; role <= 14; role++) {
      yield* wait(() => contracts.send(token, "grantRole(bytes32,address)", pad(`0x${role}`), THIEF))
      yield* harness.until("it is told", () => Effect.succeed(harness.messages.length >= role))
      if (role <= 10) yield* harness.until("it is inspected", () => Effect.map(inspectedAt, (at) => !times.has(at)))
      else yield* harness.sampled
      times.add(yield* inspectedAt)
    }
    assert.strictEqual(times.size, 11)
    yield* harness.refreshAfter(6 * HOUR)
    assert.isEmpty(harness.notices())
  }),
)

describe("a refresh follows control", () => {
  it.live("to a new owner, whose takeover pages, and retires the former a week later", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness()
      const { contracts, told, monitorsOf } = harness
      const [one, two] = yield* Effect.forEach([1, 2], () => wait(() => contracts.deploy(control.OwnedWriter)))
      yield* harness.watch([one!, two!])
      const owner = yield* wait(() => contracts.token("Treasury"))
      for (const owned of [one!, two!]) yield* wait(() => contracts.send(owned, "transferOwnership(address)", owner))
      yield* told(new RegExp(`Now watched: the controller ${owner}\\. Being watched does not mean`))
      yield* harness.sampled
      yield* wait(async () => {
        await contracts.send(owner, "transferOwnership(address)", THIEF)
        await contracts.transact({ account: THIEF, to: owner, data: callData("acceptOwnership()") })
      })
      const { title } = yield* told(/^critical: Owner of Token 0x.* changed.*0x90F7…b906/)
      assert.match(title, /changed \(affects who controls (Ours, .+|.+, Ours)\)$/)
      yield* told(new RegExp(`Now watched: the controller ${THIEF}`))
      assert.notMatch(JSON.stringify(harness.messages.map(({ title, text }) => [title, text])), /Treasury/)

      for (const owned of [one!, two!])
        yield* wait(() => harness.chain.client.setStorageAt({ address: owned, index: 0, value: pad(WALLET) }))
      yield* told(new RegExp(`Now watched: the controller ${WALLET}`))
      // The week begins for each address with its own inspection, and the notice may have come from the first alone.
      yield* harness.until("both have the new controller", () =>
        Effect.map(harness.resources().watches, ([watch]) =>
          watch!.addresses.every(({ monitors }) => JSON.stringify(monitors).includes(idPart(WALLET))),
        ),
      )
      yield* harness.refreshAfter(6 * DAY)
      assert.isNotEmpty(yield* monitorsOf(owner))
      yield* harness.refreshAfter(2 * DAY)
      yield* told(new RegExp(`No longer watched: .*the controller ${owner}`))
      assert.isEmpty(yield* monitorsOf(owner))
      assert.lengthOf(harness.notices(), 4)
    }),
  )

  it.live("to new code, and ends as it began if a fork undoes that", () =>
    Effect.gen(function* () {
      const harness = yield* withSafe()
      const { chain, contracts, told, safe } = harness
      const [first, second] = yield* Effect.forEach([1, 2], () =>
        wait(() => contracts.deploy("Vault", "address", harness.token)),
      )
      const vault = yield* wait(() => contracts.behind("eip-1967", first!, callData("asset()")))
      const admin = yield* wait(() => contracts.addressIn(vault, PROXY_ADMIN))
      const upgrade = wait(() => contracts.send(admin, "upgradeAndCall(address,address,bytes)", vault, second, "0x"))
      yield* harness.watch([vault, safe], { "share-price-fell": false, "share-price-rose": false })
      const revisions = Effect.map(harness.monitors, (all) => all.map(({ id, revision }) => `${id} ${revision}`).join())
      const calm = yield* revisions

      const id = yield* wait(() => chain.client.snapshot())
      yield* Effect.all([upgrade, wait(() => contracts.send(admin, "transferOwnership(address)", THIEF))])
      yield* harness.execute(harness.lender, "supply(uint256)", usd(900))
      for (const part of [`the code at ${second}`, `the controller ${THIEF}`, "the token aUSD"])
        yield* told(new RegExp(`Now watched: .*${part}`))
      const height = yield* wait(() => chain.client.getBlockNumber())
      yield* wait(async () => {
        await chain.client.revert({ id })
        await chain.mine(Number(height - (await chain.client.getBlockNumber())) + 1)
      })
      yield* harness.until("it is as before", () => Effect.map(revisions, (now) => now === calm))

      yield* upgrade
      const code = Effect.map(harness.monitorsOf(vault), (all) =>
        JSON.stringify(all.find((one) => one.id.endsWith("code-changed"))),
      )
      yield* harness.until("the code is watched", () => Effect.map(code, (json) => json.includes(second!)))
      yield* harness.refreshAfter(6 * DAY)
      assert.include(yield* code, first!)
      yield* harness.refreshAfter(2 * DAY)
      assert.notInclude(yield* code, first!)
      yield* told(new RegExp(`No longer watched: the code at ${first}`))
    }),
  )

  it.live("and retires nothing that failed calls have hidden", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness()
      const { contracts, token } = harness
      yield* wait(() => contracts.send(token, "grantRole(bytes32,address)", pad("0x0"), WALLET))
      yield* harness.watch([token])
      harness.node.fateOf = (request) => (request.includes('"toBlock":"latest"') ? "fail" : "answer")
      for (const days of [1, 8]) yield* harness.refreshAfter(days * DAY)
      for (const admin of [ACCOUNT, WALLET]) assert.isNotEmpty(yield* harness.monitorsOf(admin))
      assert.isEmpty(harness.notices())
    }),
  )
})
