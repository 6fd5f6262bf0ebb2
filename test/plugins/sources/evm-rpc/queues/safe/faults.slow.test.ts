import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import { callData } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import { addThief, ALICE, BOB, byKey, CAROL, KEY, OWNERS, startSafeWatch, THIEF, WAS_RUN } from "./safe-watch.ts"

it.live("a service that hides a paging proposal and shows it again neither ends nor repeats its page", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { service, propose, told, storyOf } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    const handover = yield* propose(safe, { to: safe, data: addThief })
    const payment = yield* propose(safe, { to: BOB.address })
    yield* harness.watch([safe])
    assert.match(yield* told(handover), /^critical: /)
    yield* told(payment)

    service.proposals.splice(0)
    assert.include(yield* told(payment, 2), "was deleted")
    service.proposals.push(handover)
    yield* told(yield* propose(safe, { to: BOB.address, nonce: 1n }))
    assert.deepStrictEqual(yield* storyOf(handover), ["firing"])
    yield* harness.execute(yield* propose(safe, { to: CAROL.address }, [ALICE, BOB]))
    assert.include(yield* told(handover, 2), "was replaced")
  }),
)

it.live("a service that fails or lies is a warning, and neither ends nor repeats an alert, also across a restart", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { service, propose, told, storyOf, until } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    yield* harness.watch([safe])
    const handover = yield* propose(safe, { to: safe, data: addThief })
    yield* told(handover)
    const fault = (text: string) =>
      until(`there is the fault ${text}`, () =>
        Effect.map(harness.faults, (all) => all.find((one) => JSON.stringify(one).includes(text))),
      )

    service.state.failure = (response) => response.writeHead(503).end(`<!channel> ${KEY}`)
    const failure = yield* fault("HTTP 503")
    assert.strictEqual(failure.severity, "warning")
    assert.notMatch(JSON.stringify(failure), /channel|k3y/)
    assert.include(JSON.stringify(failure), "look at the queue by hand")
    const meanwhile = yield* propose(safe, { to: BOB.address, nonce: 1n })
    yield* harness.restart
    yield* harness.looks(safe, 2)
    yield* fault("HTTP 503")

    service.state.failure = null
    service.state.tamper = () => ({ next: null, results: [{}] })
    yield* harness.looks(safe, 2)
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
      Effect.map(harness.faults, (all) => !JSON.stringify(all).includes("may go unseen")),
    )
    assert.lengthOf(yield* storyOf(handover), 1)

    // The chain ends a proposal without the service, and blocks go on while a request hangs.
    service.state.failure = () => {}
    handover.confirmations.push(yield* byKey(BOB, handover.safeTxHash))
    yield* harness.execute(handover)
    assert.match(yield* told(handover, 2), WAS_RUN)
    const pages = harness
      .messages()
      .filter(({ title, severity }) => title.includes("Proposal to") && severity === "critical")
    assert.lengthOf(pages, 2)
    assert.deepStrictEqual(yield* storyOf(handover), ["firing", "resolved"])
  }),
)

it.live("a fork that undoes the run of a proposal leaves it waiting", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { chain, propose, told } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    yield* harness.watch([safe])
    const payment = yield* propose(safe, { to: BOB.address }, [ALICE, BOB])
    yield* told(payment)
    const id = yield* wait(() => chain.client.snapshot())
    yield* harness.execute(payment)
    yield* told(payment, 2)

    payment.executed = false
    yield* wait(() => chain.client.revert({ id }))
    yield* wait(() => chain.mine(20))
    yield* harness.looks(safe, 3)
    yield* harness.execute(yield* propose(safe, { to: CAROL.address }, [ALICE, BOB]))
    yield* harness.until("it is replaced", () =>
      Effect.sync(() => harness.about(payment).at(-1)!.includes("was replaced")),
    )
    assert.lengthOf(
      harness.about(payment).filter((text) => text.startsWith("warning: A proposal")),
      1,
    )
  }),
)

it.live("a proposal that was first told in an orphaned block is not lost, and has one message that stands", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { chain, about } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    yield* harness.watch([safe])
    const id = yield* wait(() => chain.client.snapshot())
    // Otherwise a late sample of the snapshot's own block, which stays, could tell the proposal.
    yield* harness.until("a later block is read", () => Effect.succeed(true))
    const handover = yield* harness.propose(safe, { to: safe, data: addThief })
    yield* harness.told(handover)
    const head = yield* wait(() => chain.client.getBlockNumber())
    yield* wait(() => chain.client.revert({ id }))
    yield* wait(() => chain.mine(Number(head)))

    yield* harness.told(handover, 3)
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
      const harness = yield* startSafeWatch({ hasService: false })
      const { contracts, service, resources } = harness
      const safe = yield* harness.deploySafe(OWNERS, 2)
      const vault = yield* wait(() => contracts.deploy(control.OwnedWriter))
      yield* wait(() => contracts.send(vault, "transferOwnership(address)", safe))
      const handover = yield* harness.propose(safe, {
        to: vault,
        data: callData("transferOwnership(address)", THIEF.address),
      })
      yield* harness.watch([vault])
      const linesAbout = (text: string) =>
        Effect.map(resources().inspectAddress("n", vault), ({ blindSpots }) =>
          blindSpots!.filter((one) => one.includes(text)),
        )
      assert.lengthOf(yield* linesAbout("safe_service"), 1)
      assert.notInclude((yield* resources().monitors).map(({ id }) => id).join(), "safe-queued")
      assert.isEmpty(service.asked)

      yield* harness.useService()
      assert.match(yield* harness.told(handover), /^critical: .*would change the owner of/)
      assert.lengthOf(yield* linesAbout("asked every 30 s"), 1)
      assert.notInclude(JSON.stringify(yield* resources().networks), KEY)
    }),
)

it.live("the networks of a server share one quota", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { service, resources } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    service.state.quota = { remaining: 0, reset: 86_400 }
    const faultOf = (network: string) =>
      harness.until(`${network} has a fault`, () =>
        Effect.map(harness.faults, (all) =>
          all.find(({ resource, text }) => resource === `${network}-queue` && text.includes("may go unseen")),
        ),
      )
    const selector = { kind: "state", every: 1, each: { queue: "safe", address: safe } }
    yield* resources().putMonitor({ id: "n-queue", network: "n", selector, sinks: [] })
    assert.include((yield* faultOf("n")).text, "HTTP 429")

    yield* harness.useService("m")
    yield* resources().putMonitor({ id: "m-queue", network: "m", selector, sinks: [] })
    assert.include((yield* faultOf("m")).text, "the quota of Safe's service is used up")
    assert.lengthOf(service.asked, 1)
  }),
)
