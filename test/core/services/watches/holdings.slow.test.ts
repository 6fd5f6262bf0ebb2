/* One rule decides which tokens page, whether their history lies before the watch or after it. */
import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Address } from "viem"
import { majorTokensOf } from "../../../../plugins/sources/evm-rpc/wording/major-tokens.ts"
import { ACCOUNT } from "../../../support/anvil.ts"
import control from "../../../support/contracts/Control.json" with { type: "json" }
import market from "../../../support/contracts/Market.json" with { type: "json" }
import { resourcesOf } from "../../../support/runtime.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { DAY, HOUR, startRefreshWorld, THIEF, usd, wait } from "./refresh-world.ts"
import { isInspection } from "./world.ts"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

/** A real Safe, on a chain that has the major token USDC. */
const start = Effect.fnUntraced(function* (...plan: Parameters<typeof startRefreshWorld>) {
  const world = yield* startRefreshWorld(...plan)
  const { chain, contracts } = world
  const safe = yield* wait(() => contracts.safe("1.4.1"))
  yield* wait(async () => {
    await chain.client.setCode({ address: USDC, bytecode: (await chain.client.getCode({ address: world.token }))! })
    await contracts.send(USDC, "initialize(string)", "USDC")
  })
  return {
    ...world,
    safe,
    newToken: (symbol: string) => wait(() => contracts.token(symbol)),
    execute: (to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
      wait(() => contracts.execute(safe, to, callData(signature, ...args))),
    /** Takes tokens in a transaction of a stranger. */
    take: (from: Address, amount: number, token: Address) =>
      wait(() => contracts.send(token, "burn(address,uint256)", from, usd(amount))),
    levelOf: (token: string) =>
      Effect.map(world.monitors, (all) => {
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
      const world = yield* start("alchemy")
      const { chain, contracts, safe } = world
      const escrow = yield* wait(() => contracts.deploy(control.OwnedWriter))
      yield* world.watch([escrow, safe])
      for (const holder of [escrow, safe]) yield* world.mint(holder, 1_000_000, USDC)
      yield* wait(() => chain.mine(20))
      yield* Effect.andThen(world.sampled, world.pass(60))
      yield* world.untilStill("both are guarded", () => world.notices().length === 2)
      yield* world.pass(540)
      for (const holder of [escrow, safe]) yield* world.take(holder, 1_000_000, USDC)
      yield* world.told(/^critical: USDC is leaving Ours/)
      yield* world.told(/^critical: USDC is leaving Safe/)
    }),
  )

  it.live("is not held back by a stranger who sends one major token after another", () =>
    Effect.gen(function* () {
      const world = yield* start("alchemy")
      const { chain, safe } = world
      const bytecode = (yield* wait(() => chain.client.getCode({ address: world.token })))!
      const others = majorTokensOf(1).filter((token) => token !== USDC.toLowerCase()) as Array<Address>
      for (const address of others.slice(0, 11)) yield* wait(() => chain.client.setCode({ address, bytecode }))
      yield* world.watch([safe])
      for (const [i, token] of [...others.slice(0, 11), USDC as Address].entries()) {
        yield* Effect.andThen(world.mint(safe, 1, token), world.pass(60))
        yield* world.until("it is watched", () => Effect.succeed(world.notices().length > i))
      }
      assert.strictEqual(yield* world.levelOf(USDC), "pages")
    }),
  )

  it.live("pages if it came and was stolen while the server was down", () =>
    Effect.gen(function* () {
      const world = yield* start("alchemy")
      yield* Effect.andThen(world.watch([world.safe]), world.stop)
      yield* Effect.andThen(world.mint(world.safe, 1_000_000, USDC), world.pass(600))
      yield* world.take(world.safe, 1_000_000, USDC)
      yield* wait(() => world.chain.mine(20))
      yield* world.restart
      yield* world.told(/^critical: USDC is leaving Ours/)
    }),
  )
})

for (const when of ["before", "after"])
  it.live(`a history ${when} the watch: what the Safe has used pages, and an airdrop warns`, () =>
    Effect.gen(function* () {
      const world = yield* start()
      const { safe, token: former, mint, execute, take } = world
      const [migrated, airdrop, approved, spent, ours] = yield* Effect.forEach(
        ["USD", "AIR", "APP", "OUT", "OUR"],
        world.newToken,
      )
      if (when === "after") yield* world.watch([safe, ours!])
      for (const token of [former, airdrop!, approved!, spent!, ours!]) yield* mint(safe, 1000, token)
      yield* execute(former, "transfer(address,uint256)", ACCOUNT, usd(10))
      yield* execute(migrated!, "mint(address,uint256)", safe, usd(1000))
      yield* execute(approved!, "approve(address,uint256)", ACCOUNT, usd(1))
      yield* execute(spent!, "transfer(address,uint256)", ACCOUNT, usd(1))
      yield* when === "after" ? Effect.andThen(world.refreshAfter(DAY), world.sampled) : world.watch([safe, ours!])
      const levels = yield* Effect.forEach([migrated!, approved!, spent!, ours!, airdrop!], world.levelOf)
      assert.deepStrictEqual(levels, ["pages", "pages", "pages", "pages", "warns"])
      yield* Effect.all([take(safe, 1000, airdrop!), take(safe, 1000, migrated!)])
      yield* world.told(/^critical: USD is leaving Ours/)
      yield* world.told(/^warning: AIR is leaving Ours/)
      assert.lengthOf(world.pages(), 1)
    }),
  )

it.live("a contract that executes nothing pages for what it held when it was added, and warns of later gifts", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const escrow = yield* wait(() => world.contracts.deploy(control.OwnedWriter))
    const gift = yield* world.newToken("GIFT")
    yield* Effect.andThen(world.mint(escrow, 1000), world.watch([escrow]))
    yield* Effect.andThen(world.mint(escrow, 1000, gift), world.refreshAfter(DAY))
    assert.deepStrictEqual(yield* Effect.forEach([world.token, gift], world.levelOf), ["pages", "warns"])
  }),
)

it.live("what a solver delivered pages once when the Safe sends it all to a stranger", () =>
  Effect.gen(function* () {
    const world = yield* start("alchemy")
    const { contracts, safe, execute } = world
    const bought = yield* world.newToken("COW")
    yield* Effect.andThen(world.mint(safe, 1000, USDC), world.watch([safe]))
    yield* execute(USDC, "approve(address,uint256)", ACCOUNT, usd(1000))
    yield* wait(() => contracts.send(USDC, "transferFrom(address,address,uint256)", safe, ACCOUNT, usd(1000)))
    yield* Effect.andThen(world.mint(safe, 500, bought), world.pass(30))
    yield* world.untilStill("it warns", () => world.notices().some((text) => /warnings only.*COW/.test(text)))
    yield* world.sampled
    yield* execute(bought, "transfer(address,uint256)", THIEF, usd(500))
    yield* world.told(/^critical: COW is leaving Ours.* from 500 COW to 0 COW/)
    yield* Effect.andThen(world.refreshAfter(DAY), world.sampled)
    assert.lengthOf(
      world.pages().filter(({ title, text }) => title.includes("COW") && !text.includes("the alert ends")),
      1,
    )
  }),
)

it.live("a grant that comes after twenty tokens of strangers is named, until it is listed", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const { contracts, safe } = world
    const notes = Effect.map(resourcesOf(world.runtime()).watches, ([watch]) => watch!.addresses[0]!.notes.join())
    const flood = yield* wait(() => contracts.deploy(market.Flood))
    const spam = wait(() => contracts.send(flood, "flood(address,uint256)", safe, 20n))
    yield* Effect.all([world.watch([safe]), spam, world.refreshAfter(DAY)])
    const grant = yield* world.newToken("GRANT")
    yield* Effect.all([world.mint(safe, 1000, grant), spam, world.refreshAfter(DAY)])
    yield* Effect.andThen(world.take(safe, 1000, grant), world.refreshAfter(DAY))
    assert.match(yield* notes, new RegExp(`not watched.*GRANT \\(${grant}\\)`, "i"))
    yield* world.watch([safe], { "funds-leaving": { tokens: grant } })
    yield* world.until("it pages", () => Effect.map(world.levelOf(grant), (level) => level === "pages"))
    assert.notInclude(yield* notes, "GRANT")
  }),
)

it.live("exclude leaves a token out, also after a refresh", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const { safe, token } = world
    yield* Effect.all([world.mint(safe, 1000, USDC), world.mint(safe, 1000), world.watch([safe])])
    yield* world.watch([safe], { "funds-leaving": { exclude: USDC } })
    yield* world.until("it is left out", () => Effect.map(world.levelOf(USDC), (level) => level === undefined))
    yield* world.refreshAfter(DAY)
    assert.deepStrictEqual(yield* Effect.forEach([USDC, token], world.levelOf), [undefined, "warns"])
  }),
)

it.live("a token that only warns pages once it is added to the watch", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const { safe, token } = world
    yield* Effect.andThen(world.mint(safe, 1000), world.watch([safe]))
    assert.strictEqual(yield* world.levelOf(token), "warns")
    yield* Effect.andThen(world.watch([safe, token]), world.pass(60))
    yield* world.told(/Its loss can now page: the token USD/)
  }),
)

it.live("a watch that version 0.5.0 stored gets the rule at its next inspection, and keeps its levels", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const { safe, token: airdrop, mint, execute } = world
    const approved = yield* world.newToken("APP")
    yield* Effect.all([mint(safe, 1000, airdrop), mint(safe, 1000, approved), world.watch([safe])])
    yield* Effect.all([
      world.stop,
      execute(approved, "approve(address,uint256)", ACCOUNT, 1n),
      world.take(safe, 100, approved),
    ])
    // That version has searched past the approval without reading it, and let the airdrop page.
    const searchedTo = Number(yield* wait(() => world.chain.client.getBlockNumber({ cacheTime: 0 })))
    using database = new DatabaseSync(world.path)
    const derivation = JSON.parse(database.prepare("select derivation from derivations").get()!["derivation"] as string)
    const { coveredFrom: _, kinds: __, surplus: ___, ...memory } = derivation.state.memory
    const tokens = memory.tokens.map((one: { symbol: string }) => ({ ...one, warnsOnly: one.symbol === "APP" }))
    derivation.state.memory = { ...memory, searchedTo, tokens }
    database.prepare("update derivations set derivation = ?").run(JSON.stringify(derivation))
    yield* Effect.all([world.restart, world.refreshAfter(DAY), world.sampled])
    assert.deepStrictEqual(yield* Effect.forEach([airdrop, approved], world.levelOf), ["pages", "pages"])
    assert.isEmpty(world.pages())
  }),
)

it.live("a drain through the Safe's own approval pages, even if the refresh comes after its warning has ended", () =>
  Effect.gen(function* () {
    const world = yield* start()
    const { safe, token, node } = world
    yield* Effect.andThen(world.mint(safe, 1000), world.watch([safe]))
    node.mood.of = (request) => (isInspection(request) ? "hang" : "answer")
    yield* Effect.andThen(world.execute(token, "approve(address,uint256)", ACCOUNT, usd(1000)), world.sampled)
    yield* wait(() => world.contracts.send(token, "transferFrom(address,address,uint256)", safe, THIEF, usd(1000)))
    yield* world.told(/^warning: USD is leaving Ours/)
    for (let hour = 0; hour < 3; hour++) yield* Effect.andThen(world.pass(HOUR), world.sampled)
    yield* world.stop
    node.mood.of = () => "answer"
    yield* world.restart
    yield* world.told(/^critical: USD is leaving Ours.* from 1,000 USD to 0 USD/)
  }),
)

it.live("the first inspection finds a major token that came and was stolen while the address waited", () =>
  Effect.gen(function* () {
    const world = yield* start("publicnode")
    const { safe, node } = world
    node.mood.of = (request) => (isInspection(request) ? "hang" : "answer")
    yield* resourcesOf(world.runtime()).putWatch({
      id: "w",
      addresses: [{ network: "n", address: safe, name: "Ours" }],
    })
    yield* world.untilStill("its inspection has begun", () => node.asked.some(isInspection))
    yield* Effect.all([world.mint(safe, 1000, USDC), world.pass(600), world.take(safe, 1000, USDC)])
    yield* Effect.all([wait(() => world.chain.mine(40)), world.stop])
    node.mood.of = () => "answer"
    yield* world.restart
    yield* world.told(/^critical: USDC is leaving Ours/)
  }),
)
