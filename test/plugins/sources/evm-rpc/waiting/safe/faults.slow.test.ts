import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import { callData } from "../../../../../support/standard-contracts.ts"
import { addThief, ALICE, BOB, byKey, CAROL, KEY, OWNERS, startSafeWorld, THIEF, wait, WAS_RUN } from "./world.ts"

it.live("a service that hides a paging proposal and shows it again neither ends nor repeats its page", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { service, propose, told, storyOf } = world
    const safe = yield* world.deploySafe(OWNERS, 2)
    const handover = yield* propose(safe, { to: safe, data: addThief })
    const payment = yield* propose(safe, { to: BOB.address })
    yield* world.watch([safe])
    assert.match(yield* told(handover), /^critical: /)
    yield* told(payment)

    service.proposals.splice(0)
    assert.include(yield* told(payment, 2), "was deleted")
    service.proposals.push(handover)
    yield* told(yield* propose(safe, { to: BOB.address, nonce: 1n }))
    assert.deepStrictEqual(yield* storyOf(handover), ["firing"])
    yield* world.execute(yield* propose(safe, { to: CAROL.address }, [ALICE, BOB]))
    assert.include(yield* told(handover, 2), "was replaced")
  }),
)

it.live("a service that fails or lies is a warning, and neither ends nor repeats an alert, also across a restart", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { service, propose, told, storyOf, until } = world
    const safe = yield* world.deploySafe(OWNERS, 2)
    yield* world.watch([safe])
    const handover = yield* propose(safe, { to: safe, data: addThief })
    yield* told(handover)
    const fault = (text: string) =>
      until(`there is the fault ${text}`, () =>
        Effect.map(world.faults(), (all) => all.find((one) => JSON.stringify(one).includes(text))),
      )

    service.state.failure = (response) => response.writeHead(503).end(`<!channel> ${KEY}`)
    const failure = yield* fault("HTTP 503")
    assert.strictEqual(failure.severity, "warning")
    assert.notMatch(JSON.stringify(failure), /channel|k3y/)
    assert.include(JSON.stringify(failure), "look at the queue by hand")
    const meanwhile = yield* propose(safe, { to: BOB.address, nonce: 1n })
    yield* world.restart
    yield* world.looks(safe, 2)
    yield* fault("HTTP 503")

    service.state.failure = null
    service.state.tamper = () => ({ next: null, results: [{}] })
    yield* world.looks(safe, 2)
    yield* fault("malformed")
    // One empty list, and then a flood of invented proposals.
    let lists = 0
    service.state.tamper = ({ results }) => {
      const invented = Array.from({ length: 90 }, (_, i) => ({ ...results[0], nonce: `${100 + i}` }))
      return { next: null, results: lists++ === 0 ? [] : [...results, ...invented] }
    }
    yield* fault("80 proposals that no owner has signed are not told")
    yield* told(meanwhile)
    service.state.tamper = (page) => page
    yield* until("the fault ends", () =>
      Effect.map(world.faults(), (all) => !JSON.stringify(all).includes("may go unseen")),
    )
    assert.lengthOf(yield* storyOf(handover), 1)

    // The chain ends a proposal without the service, and blocks go on while a request hangs.
    service.state.failure = () => {}
    handover.confirmations.push(yield* byKey(BOB, handover.safeTxHash))
    yield* world.execute(handover)
    assert.match(yield* told(handover, 2), WAS_RUN)
    const pages = world
      .messages()
      .filter(({ title, severity }) => title.startsWith("Proposal") && severity === "critical")
    assert.lengthOf(pages, 2)
    assert.deepStrictEqual(yield* storyOf(handover), ["firing", "resolved"])
  }),
)

it.live("a fork that undoes the run of a proposal leaves it waiting", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { chain, propose, told } = world
    const safe = yield* world.deploySafe(OWNERS, 2)
    yield* world.watch([safe])
    const payment = yield* propose(safe, { to: BOB.address }, [ALICE, BOB])
    yield* told(payment)
    const id = yield* wait(() => chain.client.snapshot())
    yield* world.execute(payment)
    yield* told(payment, 2)

    payment.executed = false
    yield* wait(() => chain.client.revert({ id }))
    yield* wait(() => chain.mine(20))
    yield* world.looks(safe, 3)
    yield* world.execute(yield* propose(safe, { to: CAROL.address }, [ALICE, BOB]))
    yield* world.until("it is replaced", () => Effect.sync(() => world.about(payment).at(-1)!.includes("was replaced")))
    assert.lengthOf(
      world.about(payment).filter((text) => text.startsWith("warning: A proposal")),
      1,
    )
  }),
)

it.live("a proposal that was first told in an orphaned block is not lost, and has one message that stands", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { chain, about } = world
    const safe = yield* world.deploySafe(OWNERS, 2)
    yield* world.watch([safe])
    const id = yield* wait(() => chain.client.snapshot())
    const handover = yield* world.propose(safe, { to: safe, data: addThief })
    yield* world.told(handover)
    const head = yield* wait(() => chain.client.getBlockNumber())
    yield* wait(() => chain.client.revert({ id }))
    yield* wait(() => chain.mine(Number(head)))

    yield* world.told(handover, 3)
    const [first, retraction, second] = about(handover)
    assert.match(first!, /^critical: /)
    assert.match(retraction!, /^retracted /)
    assert.strictEqual(second, first)
  }),
)

it.live(
  "the service is asked only once the network names it, and then also about a Safe that controls an address",
  () =>
    Effect.gen(function* () {
      const world = yield* startSafeWorld({ hasService: false })
      const { contracts, service, resources } = world
      const safe = yield* world.deploySafe(OWNERS, 2)
      const vault = yield* wait(() => contracts.deploy(control.OwnedWriter))
      yield* wait(() => contracts.send(vault, "transferOwnership(address)", safe))
      const handover = yield* world.propose(safe, {
        to: vault,
        data: callData("transferOwnership(address)", THIEF.address),
      })
      yield* world.watch([vault])
      const linesAbout = (text: string) =>
        Effect.map(resources().inspectAddress("n", vault), ({ blindSpots }) =>
          blindSpots!.filter((one) => one.includes(text)),
        )
      assert.lengthOf(yield* linesAbout("safe_service"), 1)
      assert.notInclude((yield* resources().monitors).map(({ id }) => id).join(), "safe-queued")
      assert.isEmpty(service.asked)

      yield* world.configure(true)
      assert.match(yield* world.told(handover), /^critical: .*hands the ownership/)
      assert.lengthOf(yield* linesAbout("asked every 30 s"), 1)
      assert.notInclude(JSON.stringify(yield* resources().networks), KEY)
    }),
)

it.live("the networks of a server share one quota", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { service, resources } = world
    const safe = yield* world.deploySafe(OWNERS, 2)
    service.state.quota = { remaining: 0, reset: 86_400 }
    const faultOf = (network: string) =>
      world.until(`${network} has a fault`, () =>
        Effect.map(world.faults(), (all) =>
          all.find(({ resource, text }) => resource === `${network}-queue` && text.includes("may go unseen")),
        ),
      )
    const selector = { kind: "state", every: 1, each: { queue: "safe", address: safe } }
    yield* resources().putMonitor({ id: "n-queue", network: "n", selector, sinks: [] })
    assert.include((yield* faultOf("n")).text, "HTTP 429")

    yield* world.configure(true, "m")
    yield* resources().putMonitor({ id: "m-queue", network: "m", selector, sinks: [] })
    assert.include((yield* faultOf("m")).text, "the quota of Safe's service is used up")
    assert.lengthOf(service.asked, 1)
  }),
)
