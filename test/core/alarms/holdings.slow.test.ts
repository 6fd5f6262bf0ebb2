/* One rule decides which tokens page, whether their history lies before the watch or after it. */
import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Address } from "viem"
import { majorTokensOf } from "../../../plugins/sources/evm-rpc/chains/major-tokens.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { DAY, HOUR, THIEF, usd, USDC } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import market from "../../support/contracts/Market.json" with { type: "json" }
import type { PlanName } from "../../support/plans.ts"
import { wait } from "../../support/wait.ts"
import { isInspection, startWatchHarness } from "../../support/watch-harness.ts"

/** A real Safe, on a chain that has the major token USDC. */
const start = Effect.fnUntraced(function* (plan?: PlanName) {
  const harness = yield* startWatchHarness({ plan })
  const { chain, contracts } = harness
  const { address: safe, execute } = yield* harness.deploy.safe()
  yield* wait(async () => {
    await chain.client.setCode({ address: USDC, bytecode: (await chain.client.getCode({ address: harness.token }))! })
    await contracts.send(USDC, "initialize(string)", "USDC")
  })
  return {
    ...harness,
    safe,
    newToken: (symbol: string) => wait(() => contracts.token(symbol)),
    execute,
    /** Takes tokens in a transaction of a stranger. */
    take: (from: Address, amount: number, token: Address) =>
      wait(() => contracts.send(token, "burn(address,uint256)", from, usd(amount))),
    levelOf: (token: string) =>
      Effect.map(harness.monitors, (all) => {
        const found = all.find(({ id, selector }) => {
          const { reads } = selector as { reads?: { balance?: { address?: string } } }
          return id.includes("funds-leaving") && reads?.balance?.address?.toLowerCase() === token.toLowerCase()
        })
        return found && (/critical/i.test(JSON.stringify([found.severity, found.gate])) ? "pages" : "warns")
      }),
  }
})

describe("the first deposit of a major token, on a plan with ten blocks of logs", () => {
  it.live("is guarded within about a minute, for a Safe and a contract", () =>
    Effect.gen(function* () {
      const harness = yield* start("alchemy")
      const { chain, contracts, safe } = harness
      const escrow = yield* wait(() => contracts.deploy(control.OwnedWriter))
      yield* harness.watch([escrow, safe])
      for (const holder of [escrow, safe]) yield* harness.mint(holder, 1_000_000, USDC)
      yield* wait(() => chain.mine(20))
      yield* Effect.andThen(harness.sampled, harness.pass(60))
      yield* harness.untilStill("both are guarded", () => harness.notices().length === 2)
      yield* harness.pass(540)
      for (const holder of [escrow, safe]) yield* harness.take(holder, 1_000_000, USDC)
      yield* harness.told(/^critical: USDC is leaving Ours/)
      yield* harness.told(/^critical: USDC is leaving Safe/)
    }),
  )

  it.live("is not held back by a stranger who sends one major token after another", () =>
    Effect.gen(function* () {
      const harness = yield* start("alchemy")
      const { chain, safe } = harness
      const bytecode = (yield* wait(() => chain.client.getCode({ address: harness.token })))!
      const others = majorTokensOf(1).filter((token) => token !== USDC.toLowerCase()) as Array<Address>
      for (const address of others.slice(0, 11)) yield* wait(() => chain.client.setCode({ address, bytecode }))
      yield* harness.watch([safe])
      for (const [i, token] of [...others.slice(0, 11), USDC as Address].entries()) {
        yield* Effect.andThen(harness.mint(safe, 1, token), harness.pass(60))
        yield* harness.until("it is watched", () => Effect.succeed(harness.notices().length > i))
      }
      assert.strictEqual(yield* harness.levelOf(USDC), "pages")
    }),
  )

  it.live("pages if it came and was stolen while the server was down", () =>
    Effect.gen(function* () {
      const harness = yield* start("alchemy")
      yield* Effect.andThen(harness.watch([harness.safe]), harness.stop)
      yield* Effect.andThen(harness.mint(harness.safe, 1_000_000, USDC), harness.pass(600))
      yield* harness.take(harness.safe, 1_000_000, USDC)
      yield* wait(() => harness.chain.mine(20))
      yield* harness.restart
      yield* harness.told(/^critical: USDC is leaving Ours/)
    }),
  )
})

for (const when of ["before", "after"])
  it.live(`a history ${when} the watch: what the Safe has used pages, and an airdrop warns`, () =>
    Effect.gen(function* () {
      const harness = yield* start()
      const { safe, token: former, mint, execute, take } = harness
      const [migrated, airdrop, approved, spent, ours] = yield* Effect.forEach(
        ["USD", "AIR", "APP", "OUT", "OUR"],
        harness.newToken,
      )
      if (when === "after") yield* harness.watch([safe, ours!])
      for (const token of [former, airdrop!, approved!, spent!, ours!]) yield* mint(safe, 1000, token)
      yield* execute(former, "transfer(address,uint256)", ACCOUNT, usd(10))
      yield* execute(migrated!, "mint(address,uint256)", safe, usd(1000))
      yield* execute(approved!, "approve(address,uint256)", ACCOUNT, usd(1))
      yield* execute(spent!, "transfer(address,uint256)", ACCOUNT, usd(1))
      yield* when === "after"
        ? Effect.andThen(harness.refreshAfter(DAY), harness.sampled)
        : harness.watch([safe, ours!])
      const levels = yield* Effect.forEach([migrated!, approved!, spent!, ours!, airdrop!], harness.levelOf)
      assert.deepStrictEqual(levels, ["pages", "pages", "pages", "pages", "warns"])
      yield* Effect.all([take(safe, 1000, airdrop!), take(safe, 1000, migrated!)])
      yield* harness.told(/^critical: USD is leaving Ours/)
      yield* harness.told(/^warning: AIR is leaving Ours/)
      assert.lengthOf(harness.pages(), 1)
    }),
  )

it.live("a contract that executes nothing pages for what it held when it was added, and warns of later gifts", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const escrow = yield* wait(() => harness.contracts.deploy(control.OwnedWriter))
    const gift = yield* harness.newToken("GIFT")
    yield* Effect.andThen(harness.mint(escrow, 1000), harness.watch([escrow]))
    yield* Effect.andThen(harness.mint(escrow, 1000, gift), harness.refreshAfter(DAY))
    assert.deepStrictEqual(yield* Effect.forEach([harness.token, gift], harness.levelOf), ["pages", "warns"])
  }),
)

it.live("what a solver delivered pages once when the Safe sends it all to a stranger", () =>
  Effect.gen(function* () {
    const harness = yield* start("alchemy")
    const { contracts, safe, execute } = harness
    const bought = yield* harness.newToken("COW")
    yield* Effect.andThen(harness.mint(safe, 1000, USDC), harness.watch([safe]))
    yield* execute(USDC, "approve(address,uint256)", ACCOUNT, usd(1000))
    yield* wait(() => contracts.send(USDC, "transferFrom(address,address,uint256)", safe, ACCOUNT, usd(1000)))
    yield* Effect.andThen(harness.mint(safe, 500, bought), harness.pass(30))
    yield* harness.untilStill("it warns", () => harness.notices().some((text) => /warnings only.*COW/.test(text)))
    yield* harness.sampled
    yield* execute(bought, "transfer(address,uint256)", THIEF, usd(500))
    yield* harness.told(/^critical: COW is leaving Ours.* from 500 COW to 0 COW/)
    yield* Effect.andThen(harness.refreshAfter(DAY), harness.sampled)
    assert.lengthOf(
      harness.pages().filter(({ title, text }) => title.includes("COW") && !text.includes("the alert ends")),
      1,
    )
  }),
)

it.live("a grant that comes after twenty tokens of strangers is named, until it is listed", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const { contracts, safe } = harness
    const notes = Effect.map(harness.resources().watches, ([watch]) => watch!.addresses[0]!.notes.join())
    const flood = yield* wait(() => contracts.deploy(market.Flood))
    const spam = wait(() => contracts.send(flood, "flood(address,uint256)", safe, 20n))
    yield* Effect.all([harness.watch([safe]), spam, harness.refreshAfter(DAY)])
    const grant = yield* harness.newToken("GRANT")
    yield* Effect.all([harness.mint(safe, 1000, grant), spam, harness.refreshAfter(DAY)])
    yield* Effect.andThen(harness.take(safe, 1000, grant), harness.refreshAfter(DAY))
    assert.match(yield* notes, new RegExp(`not watched.*GRANT \\(${grant}\\)`, "i"))
    yield* harness.watch([safe], { "funds-leaving": { tokens: grant } })
    yield* harness.until("it pages", () => Effect.map(harness.levelOf(grant), (level) => level === "pages"))
    assert.notInclude(yield* notes, "GRANT")
  }),
)

it.live("exclude leaves a token out, also after a refresh", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const { safe, token } = harness
    yield* Effect.all([harness.mint(safe, 1000, USDC), harness.mint(safe, 1000), harness.watch([safe])])
    yield* harness.watch([safe], { "funds-leaving": { exclude: USDC } })
    yield* harness.until("it is left out", () => Effect.map(harness.levelOf(USDC), (level) => level === undefined))
    yield* harness.refreshAfter(DAY)
    assert.deepStrictEqual(yield* Effect.forEach([USDC, token], harness.levelOf), [undefined, "warns"])
  }),
)

it.live("a token that only warns pages once it is added to the watch", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const { safe, token } = harness
    yield* Effect.andThen(harness.mint(safe, 1000), harness.watch([safe]))
    assert.strictEqual(yield* harness.levelOf(token), "warns")
    yield* Effect.andThen(harness.watch([safe, token]), harness.pass(60))
    yield* harness.told(/Its loss can now page: the token USD/)
  }),
)

it.live("a watch that version 0.5.0 stored gets the rule at its next inspection, and keeps its levels", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const { safe, token: airdrop, mint, execute } = harness
    const approved = yield* harness.newToken("APP")
    yield* Effect.all([mint(safe, 1000, airdrop), mint(safe, 1000, approved), harness.watch([safe])])
    yield* Effect.all([
      harness.stop,
      execute(approved, "approve(address,uint256)", ACCOUNT, 1n),
      harness.take(safe, 100, approved),
    ])
    // That version has searched past the approval without reading it, and let the airdrop page.
    const searchedTo = Number(yield* wait(() => harness.chain.client.getBlockNumber({ cacheTime: 0 })))
    using database = new DatabaseSync(harness.path)
    const derivation = JSON.parse(database.prepare("select derivation from derivations").get()!["derivation"] as string)
    const { coveredFrom: _, kinds: __, surplus: ___, ...memory } = derivation.state.memory
    const tokens = memory.tokens.map((one: { symbol: string }) => ({ ...one, warnsOnly: one.symbol === "APP" }))
    derivation.state.memory = { ...memory, searchedTo, tokens }
    database.prepare("update derivations set derivation = ?").run(JSON.stringify(derivation))
    yield* Effect.all([harness.restart, harness.refreshAfter(DAY), harness.sampled])
    assert.deepStrictEqual(yield* Effect.forEach([airdrop, approved], harness.levelOf), ["pages", "pages"])
    assert.isEmpty(harness.pages())
  }),
)

it.live("a drain through the Safe's own approval pages, even if the refresh comes after its warning has ended", () =>
  Effect.gen(function* () {
    const harness = yield* start()
    const { safe, token, node } = harness
    yield* Effect.andThen(harness.mint(safe, 1000), harness.watch([safe]))
    node.fateOf = (request) => (isInspection(request) ? "hang" : "answer")
    yield* Effect.andThen(harness.execute(token, "approve(address,uint256)", ACCOUNT, usd(1000)), harness.sampled)
    yield* wait(() => harness.contracts.send(token, "transferFrom(address,address,uint256)", safe, THIEF, usd(1000)))
    yield* harness.told(/^warning: USD is leaving Ours/)
    for (let hour = 0; hour < 3; hour++) yield* Effect.andThen(harness.pass(HOUR), harness.sampled)
    yield* harness.stop
    node.fateOf = () => "answer"
    yield* harness.restart
    yield* harness.told(/^critical: USD is leaving Ours.* from 1,000 USD to 0 USD/)
  }),
)

it.live("the first inspection finds a major token that came and was stolen while the address waited", () =>
  Effect.gen(function* () {
    const harness = yield* start("publicnode")
    const { safe, node } = harness
    node.fateOf = (request) => (isInspection(request) ? "hang" : "answer")
    yield* harness.resources().putWatch({
      id: "w",
      addresses: [{ network: "n", address: safe, name: "Ours" }],
    })
    yield* harness.untilStill("its inspection has begun", () => node.asked.some(isInspection))
    yield* Effect.all([harness.mint(safe, 1000, USDC), harness.pass(600), harness.take(safe, 1000, USDC)])
    yield* Effect.all([wait(() => harness.chain.mine(40)), harness.stop])
    node.fateOf = () => "answer"
    yield* harness.restart
    yield* harness.told(/^critical: USDC is leaving Ours/)
  }),
)
