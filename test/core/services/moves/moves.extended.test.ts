import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Seeds } from "../../../../core/index.ts"
import { runAdvice } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { networkNow } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import {
  bitcoin,
  type Chain,
  evm,
  filesOf,
  makeService,
  ownSource,
  plainAction,
  solana,
  standingAction,
  startIn,
} from "./service.ts"

const refusalOf = <A, E extends Error>(change: Effect.Effect<A, E>) =>
  Effect.map(Effect.flip(change), ({ message }) => message)

/** A service whose network `old` has delivered three payments. */
const running = Effect.fnUntraced(function* (chain: Chain, from: "seeds" | "resources" = "seeds") {
  const service = yield* makeService(chain)
  const head = service.pay(3)
  const first = service.on("old", 1)
  const started = yield* service.release(from === "seeds" ? { seeds: filesOf(first) } : { resources: first })
  yield* service.assertLedger("old")
  return { ...service, ...started, head }
})

describe.each([
  ["EVM", evm],
  ["Bitcoin", bitcoin],
  ["Solana", solana],
] as const)("a renamed network on %s", (_, startChain) => {
  it.live("is refused by apply, which names a start that neither repeats nor misses a payment", () =>
    Effect.gen(function* () {
      const { resources, on, pay, head, assertLedger } = yield* running(yield* startChain())
      for (const options of [{}, { prune: true }, { prune: true, dryRun: true }])
        assert.strictEqual(startIn(yield* refusalOf(resources.applySeeds(filesOf(on("new", 1)), options))), head + 1)
      for (const start of [head, "earliest", "latest-1"])
        assert.strictEqual(startIn(yield* refusalOf(resources.applySeeds(filesOf(on("new", start))))), head + 1)
      assert.lengthOf(yield* resources.networks, 1)
      yield* resources.pauseNetwork("old")
      pay(2)
      yield* resources.applySeeds(filesOf(on("new", head + 1)), { prune: true })
      yield* assertLedger("new")
    }),
  )

  it.live("in resources is paused across restarts, until it has the start that its fault names", () =>
    Effect.gen(function* () {
      const { release, on, pay, head, pauseFault, assertLedger } = yield* running(yield* startChain(), "resources")
      // By the last start, "latest" would pass over a payment.
      for (const start of [1, 1, "latest"]) {
        const { runtime } = yield* release({ resources: on("new", start), prune: true })
        pay()
        const { resource, severity, text } = yield* pauseFault
        const { state } = yield* networkNow(runtime, "new")
        assert.deepStrictEqual([resource, state, severity, startIn(text)], ["new", "PAUSED", "critical", head + 1])
      }
      yield* release({ resources: on("new", head + 1), prune: true })
      yield* assertLedger("new")
    }),
  )
})

describe("a renamed network of a user's source", () => {
  it.live("is refused by apply, unless its config differs in more than the start", () =>
    Effect.gen(function* () {
      const { resources, network, monitor, on, head } = yield* running(ownSource())
      assert.strictEqual(startIn(yield* refusalOf(resources.applySeeds(filesOf(on("new", 2))))), head + 1)
      yield* resources.applySeeds(filesOf({ networks: [network("new", 1, { key: "b" })], monitors: [monitor("new")] }))
    }),
  )

  it.live("is paused until it has the start that its fault names", () =>
    Effect.gen(function* () {
      const { release, on, pay, faults, assertLedger } = yield* running(ownSource(), "resources")
      yield* release({ resources: on("new", 1), prune: true })
      pay()
      yield* release({ resources: on("new", startIn((yield* faults("network_repeats"))[0]!.text)), prune: true })
      yield* assertLedger("new")
    }),
  )
})

describe("a move whose nodes do not answer", () => {
  /** The config of a chain whose node has stopped. */
  const stopped = (chain: ReturnType<typeof evm | typeof solana>) =>
    Effect.scoped(
      Effect.gen(function* () {
        return (yield* chain).config
      }),
    )

  it.live("names no start while the chain is unknown, and runs once it is known to be another", () =>
    Effect.gen(function* () {
      const { release, network, monitor, pauseFault, faults } = yield* running(yield* solana())
      const config = yield* stopped(solana())
      const { resources } = yield* release({
        seeds: filesOf({ networks: [network("new", 1, config)], monitors: [monitor("new")] }),
      })
      const { text } = yield* pauseFault
      assert.match(text, /nodes of network "new" did not .*`chain`.*resume/)
      assert.notInclude(text, "start to")
      yield* resources.putNetwork(network("new", 1, { ...config, chain: "devnet" }))
      assert.isEmpty(yield* faults("network_repeats"))
    }),
  )

  it.live("says so if only they can tell the start", () =>
    Effect.gen(function* () {
      const { resources, network, monitor, head } = yield* running(yield* evm())
      const files = filesOf({ networks: [network("new", "latest", yield* stopped(evm()))], monitors: [monitor("new")] })
      const refusal = yield* refusalOf(resources.applySeeds(files))
      assert.include(refusal, "nodes did not answer")
      assert.strictEqual(startIn(refusal), head + 1)
    }),
  )

  it.live("holds a ledger of payments too, which could skip blocks, until its start is fixed", () =>
    Effect.gen(function* () {
      const { release, on, network, pay, hasRead, withPayment, faults } = yield* makeService(yield* evm())
      const head = pay(2)
      yield* release({ resources: on("old", 1, withPayment) })
      yield* hasRead("old")
      const renamed = on("new", "latest", withPayment)
      const unanswered = { ...renamed, networks: [network("new", "latest", yield* stopped(evm()))] }
      for (const resources of [unanswered, renamed]) {
        yield* release({ resources, prune: true })
        pay()
        const starts = (yield* faults("network_repeats")).map(({ text }) => startIn(text))
        assert.deepStrictEqual(starts, [head + 1])
      }
      yield* release({ resources: on("new", head + 1, withPayment), prune: true })
      yield* hasRead("new")
    }),
  )
})

describe("a paused network whose payments have moved", () => {
  it.live.each(["resumed", "discarded"])("is deleted only if it is %s", (how) =>
    Effect.gen(function* () {
      const node = yield* evm()
      const { release, on, pay, hasRead, withPayment, retractions } = yield* makeService(node)
      pay(2)
      const { resources } = yield* release({ seeds: filesOf(on("old", 1, withPayment)) })
      yield* hasRead("old")
      yield* resources.pauseNetwork("old")
      const files = filesOf(on("new", 1, withPayment))
      yield* resources.applySeeds(files)
      yield* hasRead("new")
      node.chain.reorg(1)
      pay()
      yield* waitUntil("the new network retracts", () => retractions.length === 1)
      assert.include(yield* refusalOf(resources.deleteNetwork("old")), "resume it")
      assert.include(yield* refusalOf(resources.applySeeds(files, { prune: true })), "resume it")
      if (how === "resumed") {
        yield* resources.resumeNetwork("old")
        yield* waitUntil("the old network retracts", () => retractions.length === 2)
        yield* hasRead("old")
      }
      yield* resources.deleteNetwork("old", { discard: how === "discarded" })
    }),
  )
})

describe("a move through the API", () => {
  it.live.each(["at once", "while disabled", "by deleting the monitor", "by deleting the network"])(
    "is refused %s",
    (how) =>
      Effect.gen(function* () {
        const { resources, network, monitor, pay, assertLedger } = yield* running(yield* evm())
        yield* resources.putNetwork(network("new", 1))
        if (how === "while disabled") yield* resources.putMonitor(monitor("new", { enabled: false }))
        if (how.startsWith("by deleting")) yield* resources.deleteMonitor("deposits")
        if (how === "by deleting the network") yield* resources.deleteNetwork("old")
        if (how !== "at once") pay(2)
        yield* refusalOf(resources.putMonitor(monitor("new"), { validateOnly: true }))
        yield* resources.putNetwork(network("new", startIn(yield* refusalOf(resources.putMonitor(monitor("new"))))))
        yield* resources.putMonitor(monitor("new"))
        pay()
        yield* assertLedger("new")
      }),
  )

  it.live("leaves the payments that wait for confirmations to the old network", () =>
    Effect.gen(function* () {
      const { resources, on, pay, hasRead, credited } = yield* running(yield* evm())
      yield* resources.updateSink({ id: "ledger", confirmations: 2 })
      pay(2)
      yield* hasRead("old")
      yield* resources.pauseNetwork("old")
      pay()
      const start = startIn(yield* refusalOf(resources.applySeeds(filesOf(on("new", 1)))))
      yield* resources.applySeeds(filesOf(on("new", start)))
      yield* resources.resumeNetwork("old")
      pay(2)
      yield* waitUntil("the confirmed payments arrive", () => credited().length >= 6)
      assert.deepStrictEqual(credited(), [1, 2, 3, 4, 5, 6])
    }),
  )

  it.live("cannot lower the start afterwards", () =>
    Effect.gen(function* () {
      const { resources, network, on, head } = yield* running(yield* evm())
      yield* resources.applySeeds(filesOf(on("new", head + 1)), { prune: true })
      assert.strictEqual(startIn(yield* refusalOf(resources.putNetwork(network("new", 1)))), head + 1)
    }),
  )

  it.live.each(["EVM", "Solana"])("to another chain is accepted on %s", (name) =>
    Effect.gen(function* () {
      const { resources, network, monitor } = yield* running(name === "EVM" ? yield* evm() : yield* solana())
      const other = name === "EVM" ? yield* evm(10) : yield* solana("another genesis")
      const files = filesOf({ networks: [network("new", 1, other.config)], monitors: [monitor("new")] })
      assert.notInclude((yield* resources.applySeeds(files, { prune: true })).warnings.join(), 'monitor "deposits"')
    }),
  )

  it.live("is accepted if the monitor has matched nothing in the blocks that are read again", () =>
    Effect.gen(function* () {
      const { release, on, pay, hasRead, credited } = yield* makeService(yield* evm())
      const over = { predicate: "args.value != 2" }
      const unmatched = pay(2)
      const { resources } = yield* release({ seeds: filesOf(on("old", 1, over)) })
      yield* hasRead("old")
      yield* resources.applySeeds(filesOf(on("new", unmatched, over)))
      pay()
      yield* hasRead("new")
      assert.deepStrictEqual(credited(), [1, 3])
    }),
  )

  it.live("that passes over blocks names the backfill that delivers them", () =>
    Effect.gen(function* () {
      const { runtime, resources, network, monitor, pay, hasRead, credited, assertLedger } = yield* running(
        yield* evm(),
      )
      yield* resources.pauseNetwork("old")
      yield* resources.putNetwork(network("new", pay(3)))
      const { warning } = yield* resources.putMonitor(monitor("new"))
      yield* hasRead("new")
      const { code, output } = yield* runAdvice(runtime, warning!)
      assert.strictEqual(code, 0, output)
      yield* waitUntil("the backfill is delivered", () => credited().length >= 6)
      yield* assertLedger("new")
    }),
  )
})

describe("a move in the seeds", () => {
  it.live("pauses the new network at the start, and a corrected file lets it run", () =>
    Effect.gen(function* () {
      const { release, on, pay, pauseFault, assertLedger } = yield* running(yield* evm())
      yield* release({ seeds: filesOf(on("new", 1)) })
      pay(2)
      const { runtime } = yield* release({ seeds: filesOf(on("new", 1)) })
      yield* Context.get(runtime, Seeds).apply(filesOf(on("new", startIn((yield* pauseFault).text))))
      yield* assertLedger("new")
    }),
  )

  it.live("pauses a running network that lags, until the monitor has a network of its own", () =>
    Effect.gen(function* () {
      const { runtime, resources, network, monitor, on, pay, pauseFault, assertLedger } = yield* running(yield* evm())
      const seeds = Context.get(runtime, Seeds)
      yield* resources.putNetwork(network("deep", 1, { confirmations: 2 }))
      yield* resources.putMonitor(monitor("deep", { id: "other", sinks: [] }))
      yield* waitForCheckpoint(runtime, "deep", 2)
      assert.include(yield* refusalOf(resources.updateMonitor({ id: "deposits", network: "deep" })), "a new network")
      yield* seeds.apply(filesOf({ networks: [], monitors: [monitor("deep")] }))
      const head = pay(3)
      yield* seeds.apply(filesOf(on("new", startIn((yield* pauseFault).text))))
      yield* waitForCheckpoint(runtime, "deep", head - 2)
      yield* assertLedger("new")
    }),
  )

  it.live("that is taken back leaves a fault for the blocks that the old network has read meanwhile", () =>
    Effect.gen(function* () {
      const { release, on, pay, hasRead, faults, credited, assertLedger } = yield* running(yield* evm())
      yield* release({ seeds: filesOf(on("new", 1)) })
      pay(2)
      yield* hasRead("old")
      yield* release({ seeds: filesOf(on("old", 1)) })
      const { runtime } = yield* release({ seeds: filesOf(on("old", 1)) })
      pay()
      yield* hasRead("old")
      yield* runAdvice(runtime, (yield* faults("move_unread"))[0]!.text)
      yield* waitFor("the fault ends", faults("move_unread"), ({ length }) => length === 0 && credited().length >= 6)
      yield* assertLedger("old")
    }),
  )

  it.live.each(["at once", "after a restart"])("that gets too high a start has a fault %s", (when) =>
    Effect.gen(function* () {
      const { release, network, on, pay, hasRead, faults, credited, assertLedger } = yield* running(yield* evm())
      const held = yield* release({ seeds: filesOf(on("new", 1)) })
      const late = network("new", pay(3))
      yield* held.resources.putNetwork(late, { validateOnly: true })
      assert.isEmpty(yield* faults("move_unread"))
      yield* held.resources.putNetwork(late)
      const { runtime } = when === "at once" ? held : yield* release({})
      yield* hasRead("new")
      yield* runAdvice(runtime, (yield* faults("move_unread"))[0]!.text)
      yield* waitFor("the fault ends", faults("move_unread"), ({ length }) => length === 0 && credited().length >= 6)
      yield* assertLedger("new")
    }),
  )

  it.live("is no longer held once the new network names another chain", () =>
    Effect.gen(function* () {
      const { release, network, on } = yield* running(yield* evm())
      const { runtime, resources } = yield* release({ seeds: filesOf(on("new", 1)) })
      yield* resources.putNetwork(network("new", 1, (yield* evm(10)).config))
      yield* waitForCheckpoint(runtime, "new", 1)
    }),
  )

  it.live("delivers the matches again if an operator resumes the network, but not by ending a pause of their own", () =>
    Effect.gen(function* () {
      const { release, on, hasRead, credited } = yield* running(yield* evm())
      const { resources } = yield* release({ seeds: filesOf(on("new", 1)) })
      yield* resources.pauseNetwork("new")
      assert.strictEqual((yield* resources.resumeNetwork("new")).state, "PAUSED")
      yield* resources.resumeNetwork("new")
      yield* hasRead("new")
      assert.deepStrictEqual(credited(), [1, 1, 2, 2, 3, 3])
    }),
  )
})

describe("a monitor that is renamed with its network", () => {
  const renamed = { id: "new-deposits" }

  it.live("is refused by apply, unless it sends to another receiver", () =>
    Effect.gen(function* () {
      const { resources, on, head } = yield* running(yield* evm())
      const files = filesOf(on("new", 1, renamed))
      assert.strictEqual(startIn(yield* refusalOf(resources.applySeeds(files, { prune: true }))), head + 1)
      assert.include(yield* refusalOf(resources.applySeeds(files)), 'Delete monitor "deposits"')
      yield* resources.applySeeds(filesOf(on("new", 1, { ...renamed, sinks: ["chat"] })))
    }),
  )

  it.live("is recognised by its id if its selector changes too", () =>
    Effect.gen(function* () {
      const chain = yield* evm()
      const { release, on, pay, hasRead } = yield* makeService(chain)
      const head = pay()
      const { resources } = yield* release({ seeds: filesOf(on("old", 1, { id: "old-gold" })) })
      yield* hasRead("old")
      const renameTo = (id: string) =>
        resources.applySeeds(filesOf(on("new", 1, { id, selector: { ...chain.selector, args: {} } })), { prune: true })
      assert.strictEqual(startIn(yield* refusalOf(renameTo("new-gold"))), head + 1)
      yield* renameTo("new-silver")
    }),
  )

  it.live.each(["seeds", "resources"] as const)("in %s stays paused if the old one has delivered more", (from) =>
    Effect.gen(function* () {
      const { release, on, pay, hasRead, pauseFault, assertLedger } = yield* running(yield* evm(), from)
      const startAt = (start: number) =>
        release(
          from === "seeds" ? { seeds: filesOf(on("new", start, renamed)) } : { resources: on("new", start, renamed) },
        )
      const { resources } = yield* startAt(1)
      const outdated = startIn((yield* pauseFault).text)
      pay()
      yield* hasRead("old")
      yield* resources.deleteMonitor("deposits")
      pay()
      yield* startAt(outdated)
      yield* startAt(startIn((yield* pauseFault).text))
      yield* assertLedger("new")
    }),
  )

  it.live("pauses the old network too, whose further matches would reach no action", () =>
    Effect.gen(function* () {
      const { release, on, pay, hasRead, pauseFault } = yield* makeService(yield* evm())
      const program = (id: string, start: number) => ({
        resources: on(id, start, { id, sinks: ["actions"] }),
        actions: [plainAction("credit", [id])],
      })
      const head = pay()
      yield* release(program("old", 1))
      yield* hasRead("old")
      const { runtime } = yield* release(program("new", 1))
      pay()
      assert.strictEqual((yield* networkNow(runtime, "old")).state, "PAUSED")
      assert.strictEqual(startIn((yield* pauseFault).text), head + 1)
      yield* release({ ...program("new", head + 1), prune: true })
      yield* hasRead("new")
    }),
  )
})

describe("a move that repeats matches", () => {
  const [credit, mail] = [standingAction("credit", ["deposits"]), plainAction("mail", ["deposits"])]

  it.live.each([
    { when: "it reaches only a destination", sinks: ["chat"], includes: "never", warns: /twice/ },
    { when: "its receiver gets payments", sinks: ["ledger"], includes: "always", warns: /`receive`/ },
    { when: "its action counts payments", sinks: ["actions"], actions: [credit], includes: "always", warns: /once/ },
    { when: "it has another action", sinks: ["actions"], actions: [credit, mail], includes: "always" },
    { when: "its first match is no payment", sinks: ["ledger"], includes: "later" },
    { when: "that match is not read again", sinks: ["ledger"], includes: "later", start: 3, warns: /`receive`/ },
    { when: "it drops the include", sinks: ["ledger"], includes: "before" },
    { when: "only the feed has its matches", sinks: [], includes: "never" },
  ])("warns or pauses if $when", ({ sinks, actions = [], includes, start = 1, warns }) =>
    Effect.gen(function* () {
      const { release, on, pay, hasRead, withPayment, warnings, pauseFault } = yield* makeService(yield* evm())
      const over = (...when: Array<string>) => ({ sinks, ...(when.includes(includes) && withPayment) })
      pay()
      yield* release({ resources: on("old", 1, over("always", "before")), actions })
      yield* hasRead("old")
      yield* release({
        resources: on("old", 1, { ...over("always", "before", "later"), predicate: "args.value > 0" }),
        actions,
      })
      pay()
      yield* hasRead("old")
      yield* release({ resources: on("new", start, over("always", "later")), actions, prune: true })
      if (warns === undefined) return assert.strictEqual((yield* pauseFault).resource, "new")
      assert.match(warnings.find((text) => text.includes('network "new"')) ?? "", warns)
      yield* hasRead("new")
    }),
  )
})
