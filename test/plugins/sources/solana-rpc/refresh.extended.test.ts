import { assert, it } from "@effect/vitest"
import { getApproveInstruction } from "@solana-program/token"
import { Clock, Context, Effect } from "effect"
import { seedYaml } from "../../../../core/definitions/seeds/write.ts"
import { Seeds } from "../../../../core/index.ts"
import { fileOf } from "../../../core/alarms/stored.ts"
import { addressOf, type Mint, signer, SOL, SolanaLedger, transferTokens } from "../../../support/solana-ledger.ts"
import { NodeError, solanaNode } from "../../../support/solana-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { alice, carol as thief, watch } from "./watch.ts"

const WATCH = { id: "w", addresses: [{ network: "sol", address: alice }] }

const start = Effect.gen(function* () {
  const ledger = new SolanaLedger()
  ledger.setBalance(alice, SOL)
  ledger.mine()
  const node = yield* solanaNode(ledger)
  let skippedMs = 0
  const real = yield* Clock.Clock
  const now = () => real.currentTimeMillisUnsafe() + skippedMs
  const clock = Object.assign(Object.create(real), {
    currentTimeMillisUnsafe: now,
    currentTimeMillis: Effect.sync(now),
  })
  const { runtime, resources, matches } = yield* Effect.provideService(watch(node.config, {}), Clock.Clock, clock)
  yield* resources.putRoute({ id: "all", match: { severity: "critical" }, sinks: ["out"] })
  const whileMining = <A, E>(read: Effect.Effect<A, E>) => Effect.tap(read, () => Effect.sync(() => ledger.mine()))
  return {
    ledger,
    node,
    resources,
    matches,
    seeds: Context.get(runtime, Seeds),
    give: (mint: Mint, owner = alice) => Effect.promise(() => ledger.mintTo(mint, owner, 1000n)),
    monitorOf: ({ address }: Mint) =>
      Effect.map(resources.monitors, (all) => all.find(({ selector }) => JSON.stringify(selector).includes(address))!),
    /** Watches Alice a day later, and returns the notes of that inspection. */
    nextDay: Effect.gen(function* () {
      ledger.mine()
      skippedMs += 86_400_000
      const due = now() - 3_600_000
      yield* resources.putWatch(WATCH)
      const address = Effect.map(whileMining(resources.watches), ([one]) => one!.addresses[0]!)
      const { notes } = yield* waitFor("it is inspected", address, ({ inspectedAt }) => Number(inspectedAt) >= due)
      yield* waitFor("all run", whileMining(resources.monitors), (all) =>
        all.every((one) => one.effectiveFrom !== null),
      )
      return notes.join()
    }),
  }
})

it.live("a monitor gains an account that has got a delegate, but none that a stranger has opened", () =>
  Effect.gen(function* () {
    const { ledger, give, nextDay, monitorOf, matches } = yield* start
    const [first, later] = [ledger.createMint("first", 2), ledger.createMint("later", 2)]
    const [own] = yield* Effect.all([give(first), nextDay])
    const { revision } = yield* monitorOf(first)
    const side = addressOf("side")
    ledger.send(ledger.openAccount(side, alice, first))
    const [ofLater] = yield* Effect.all([give(later), nextDay])
    assert.strictEqual((yield* monitorOf(first)).revision, revision)

    ledger.send([transferTokens(first, own, alice, side, 1000n)])
    const accounts = new Map([first, later].map((mint) => [mint, mint === first ? side : ofLater]))
    for (const source of accounts.values())
      ledger.send([getApproveInstruction({ source, delegate: thief, owner: signer(alice), amount: 1000n })])
    assert.isEmpty(yield* nextDay)
    for (const [mint, source] of accounts) {
      assert.include(JSON.stringify((yield* monitorOf(mint)).selector), source)
      ledger.send([transferTokens(mint, source, thief, yield* give(mint, thief), 1000n)])
    }
    ledger.mine()
    yield* waitFor("both thefts page", Effect.succeed(matches), ({ length }) => length === 2)
  }),
)

it.live("an adopted monitor keeps its own limit, and a note names the account that it lacks", () =>
  Effect.gen(function* () {
    const { ledger, resources, seeds, give, nextDay, monitorOf } = yield* start
    const [mint, source] = [ledger.createMint("first", 2), addressOf("side")]
    yield* give(mint)
    ledger.mine()
    const inspection = yield* resources.inspectAddress("sol", alice)
    const added = yield* resources.generateMonitors(inspection, "funds-leaving", { percent: 5 })
    yield* seeds.apply(
      added.map(({ definition }) => ({ ...fileOf("monitor", definition), text: seedYaml(definition) })),
    )
    yield* seeds.apply([fileOf("watch", WATCH)])
    const { predicate } = yield* Effect.tap(monitorOf(mint), nextDay)
    ledger.send(ledger.openAccount(source, alice, mint))
    ledger.send([getApproveInstruction({ source, delegate: thief, owner: signer(alice), amount: 1n })])
    assert.include(yield* nextDay, source)
    assert.strictEqual((yield* monitorOf(mint)).predicate, predicate)
  }),
)

it.live("while its mint cannot be read, a new token only warns, and a known one stays as it is", () =>
  Effect.gen(function* () {
    const { ledger, node, give, nextDay, monitorOf } = yield* start
    const mints = ["gift", "bought"].map((name) => ledger.createMint(name, 2, 0))
    for (const mint of mints) yield* give(mint)
    for (const [day, expected] of ["false,false", "false,true", "false,true"].entries()) {
      node.alter = ({ params }, result) => {
        if (day !== 1 && mints.some(({ address }) => address === params[0])) throw new NodeError(-32602)
        if (params[0] === mints[0]!.address)
          result.value.data.parsed.info.extensions = [{ extension: "permanentDelegate", state: { delegate: thief } }]
        return result
      }
      const notes = yield* nextDay
      const monitors = yield* Effect.forEach(mints, monitorOf)
      assert.strictEqual(monitors.map(({ gate }) => JSON.stringify(gate).includes("critical")).join(), expected)
      assert.strictEqual(notes.includes("inspected again soon"), day === 0)
    }
  }),
)

it.live("a token beyond the 40 that one inspection examines is named, and watched after the next", () =>
  Effect.gen(function* () {
    const { ledger, give, nextDay, monitorOf } = yield* start
    const mints = Array.from({ length: 41 }, (_, i) => ledger.createMint(`token ${i}`, 2))
    for (const mint of mints) yield* give(mint)
    const notes = yield* nextDay
    const named = mints.filter(({ address }) => notes.includes(address))
    assert.lengthOf(named, 1)
    assert.isEmpty(yield* nextDay)
    assert.isDefined(yield* monitorOf(named[0]!))
  }),
)

it.live("a token with more delegated accounts than a monitor names is a blind spot", () =>
  Effect.gen(function* () {
    const { ledger, give, resources } = yield* start
    const mint = ledger.createMint("first", 2)
    yield* give(mint)
    for (let i = 0; i < 8; i++) {
      const source = addressOf(`side ${i}`)
      ledger.send(ledger.openAccount(source, alice, mint))
      ledger.send([getApproveInstruction({ source, delegate: thief, owner: signer(alice), amount: 1n })])
    }
    ledger.mine()
    const { blindSpots } = yield* resources.inspectAddress("sol", alice)
    assert.match(blindSpots!.join(), /with too many accounts.*delegate/)
  }),
)
