import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Hex, keccak256, pad, parseEther, zeroAddress, zeroHash } from "viem"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import { callData } from "../../../../../support/standard-contracts.ts"
import {
  ALICE,
  batchOf,
  BOB,
  byApproval,
  byContract,
  byEthSign,
  byKey,
  CAROL,
  KEY,
  safeArtifact,
  startSafeWorld,
  THIEF,
  wait,
} from "./world.ts"

const OWNERS = [ALICE.address, BOB.address, CAROL.address]
const usd = (amount: number) => BigInt(amount * 1e6)
const WAS_RUN = /Resolved .*: The proposal to .* was run\. /
const addThief = callData("addOwnerWithThreshold(address,uint256)", THIEF.address, 1n)

it.live("a signed proposal pages if running it would, and otherwise warns", () =>
  Effect.gen(function* () {
    const { contracts, chain, deploySafe, watch, propose, told } = yield* startSafeWorld()
    const safe = yield* deploySafe(OWNERS, 2)
    const token = yield* wait(() => contracts.token())
    const multiSend = yield* wait(() => contracts.deploy(safeArtifact("libraries/MultiSend")))
    const signer = yield* wait(() => contracts.deploy(safeArtifact("libraries/SignMessageLib")))
    const writer = yield* wait(() => contracts.deploy(control.Writer))
    const helper = yield* wait(() => contracts.deploy(control.Writer))
    const otherCode = yield* wait(() => contracts.safeSingleton("1.3.0"))
    yield* wait(() => contracts.send(token, "mint(address,uint256)", safe, usd(1_000_000)))
    yield* wait(() => chain.client.setBalance({ address: safe, value: parseEther("100") }))
    yield* watch([safe], { "funds-leaving": { tokens: [token] }, "safe-queued": { trusted: [helper] } })

    const pay = (amount: number) => ({
      to: token,
      data: callData("transfer(address,uint256)", THIEF.address, usd(amount)),
    })
    const write = (to: Hex, slot: Hex) => ({
      to,
      operation: 1 as const,
      data: callData("write(bytes32,bytes32)", pad(slot), pad(otherCode)),
    })
    const cases = [
      [{ to: safe, data: addThief }, /^critical: .*adds the owner 0x90F7/],
      [batchOf(multiSend, pay(300_000), pay(300_000), pay(300_000)), /^critical: .*90 %/],
      [write(writer, "0x0"), /^critical: .*delegate/],
      [batchOf(multiSend, pay(1), write(writer, "0x99")), /^critical: .*delegate/],
      // A trusted target is still run ahead of time.
      [write(helper, "0x0"), /^critical: .*replace the code/],
      [
        { ...pay(1), gasToken: token, gasPrice: usd(1), baseGas: 900_000n },
        /^critical: .*could drain the Safe.*whoever runs it/,
      ],
      [
        { to: BOB.address, gasPrice: parseEther("0.0001"), baseGas: 900_000n, refundReceiver: THIEF.address },
        /^critical: .*could drain/,
      ],
      [batchOf(multiSend, pay(40_000), pay(40_000)), /^warning: /],
      [write(helper, "0x99"), /^warning: /],
      [{ to: signer, operation: 1, data: callData("signMessage(bytes)", "0x01") }, /^warning: /],
      [{ ...pay(1), safeTxGas: 90_000n, gasPrice: 10n ** 10n, baseGas: 50_000n }, /^warning: .*pays a refund/],
    ] as const
    const proposals = yield* Effect.forEach(cases, ([call]) => propose(safe, call))
    for (const [i, proposal] of proposals.entries()) {
      const text = yield* told(proposal)
      assert.match(text, cases[i]![1])
      assert.include(text, `Its safeTxHash is ${proposal.safeTxHash}`)
    }
  }),
)

it.live.each(["1.3.0", "1.4.1"] as const)(
  "only a valid signature of a current owner lets a proposal to a Safe %s page",
  (version) =>
    Effect.gen(function* () {
      const world = yield* startSafeWorld()
      const { contracts, service, deploySafe, propose, told, read } = world
      const inner = yield* deploySafe([CAROL.address], 1, version)
      const safe = yield* deploySafe([ALICE.address, BOB.address, inner], 2, version)

      let nonce = 0n
      const signed = Effect.fnUntraced(function* (
        sign: (hash: Hex, bytes: Hex) => Effect.Effect<ReturnType<typeof byApproval>>,
      ) {
        const proposal = yield* propose(safe, { to: safe, data: addThief, nonce: nonce++ }, [])
        const encode =
          "encodeTransactionData(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,uint256)"
        const encoded = yield* read(
          safe,
          encode,
          safe,
          0n,
          addThief,
          0,
          0n,
          0n,
          0n,
          zeroAddress,
          zeroAddress,
          proposal.nonce,
        )
        proposal.confirmations.push(yield* sign(proposal.safeTxHash, `0x${encoded.slice(130, 130 + 132)}`))
        return proposal
      })
      const throughInner = (account: typeof ALICE, owner = inner) =>
        Effect.fnUntraced(function* (_: Hex, bytes: Hex) {
          const { signature } = yield* byKey(account, yield* read(inner, "getMessageHash(bytes)", bytes))
          return { ...byContract(inner, signature), owner }
        })
      const approved = (hash: Hex) =>
        Effect.as(
          wait(() => contracts.send(safe, "approveHash(bytes32)", hash)),
          byApproval(ALICE.address),
        )
      const valid = [
        yield* signed((hash) => byKey(BOB, hash)),
        yield* signed((hash) => byEthSign(BOB, hash)),
        yield* signed(approved),
        yield* signed(throughInner(CAROL)),
      ]
      const invalid = [
        yield* signed((hash) => byKey(THIEF, hash)),
        yield* signed((hash) => Effect.map(byKey(THIEF, hash), (one) => ({ ...one, owner: BOB.address }))),
        yield* signed((hash) => byKey(BOB, keccak256(hash))),
        yield* signed(() => Effect.succeed(byApproval(ALICE.address))),
        yield* signed(throughInner(THIEF)),
        yield* signed(throughInner(CAROL, BOB.address)),
        yield* signed(() => Effect.succeed({ owner: BOB.address, signature: `0x${"ff".repeat(64)}1b` })),
      ]
      // The service swaps the call of a harmless proposal, and keeps its hash and signature.
      const harmless = yield* propose(safe, { to: BOB.address, nonce: 20n })
      const swapped = yield* propose(safe, { to: safe, data: addThief, nonce: 20n }, [])
      const swappedHash = swapped.safeTxHash
      Object.assign(swapped, { safeTxHash: harmless.safeTxHash, confirmations: harmless.confirmations })
      // A wrong hash must not keep a signed proposal from paging.
      const mislabelled = yield* propose(safe, { to: safe, data: addThief, nonce: 21n })
      const realHash = mislabelled.safeTxHash
      mislabelled.safeTxHash = zeroHash
      yield* world.watch([safe])

      for (const one of valid) assert.match(yield* told(one), /^critical: .*\(1 of 2\)/)
      for (const one of invalid) assert.match(yield* told(one), /^warning: .*no valid signature/)
      assert.match(yield* told({ safeTxHash: swappedHash }), /^warning: Safe's service shows another hash/)
      assert.match(yield* told({ safeTxHash: realHash }), /^critical: Safe's service shows another hash/)
      assert.isTrue(service.asked.every(({ url }) => !url.searchParams.has("trusted")))
    }),
)

it.live("a proposal is told once, again with enough signatures, and ends when it is run, replaced or deleted", () =>
  Effect.gen(function* () {
    const world = yield* startSafeWorld()
    const { service, propose, told, storyOf } = world
    const safe = yield* world.deploySafe(OWNERS, 3)
    const old = yield* propose(safe, { to: THIEF.address })
    yield* world.execute(yield* propose(safe, { to: BOB.address }, [ALICE, BOB, CAROL]))
    const handover = yield* propose(safe, { to: safe, data: addThief, nonce: 1n })
    const rival = yield* propose(safe, { to: BOB.address, nonce: 1n })
    const mistake = yield* propose(safe, { to: BOB.address, nonce: 2n })
    yield* world.watch([safe])
    assert.match(yield* told(handover), /^critical: .*1 of 3.*nonce 1.*Proposed by 0xf39F/)
    yield* told(rival)
    yield* told(mistake)

    handover.confirmations.push(yield* byKey(BOB, handover.safeTxHash))
    yield* world.looks(safe, 1)
    handover.confirmations.push(yield* byKey(CAROL, handover.safeTxHash))
    assert.match(yield* told(handover, 2), /^critical: .*has enough signatures.*3 of 3/)
    // The service hides the signatures, and shows them again.
    const hidden = handover.confirmations.splice(0)
    yield* world.looks(safe, 1)
    handover.confirmations.push(...hidden)
    service.proposals.splice(service.proposals.indexOf(mistake), 1)
    assert.include(yield* told(mistake, 2), "was deleted")

    yield* world.execute(handover)
    assert.match(yield* told(handover, 3), WAS_RUN)
    assert.include(yield* told(rival, 2), "was replaced")
    yield* world.until("running it gives its own alarm", () =>
      Effect.sync(() =>
        world.messages().some(({ title, severity }) => title.endsWith(" changed") && severity === "critical"),
      ),
    )
    yield* world.looks(safe, 1)
    assert.lengthOf(yield* storyOf(handover), 3)
    assert.lengthOf(yield* storyOf(rival), 2)
    assert.isEmpty(yield* storyOf(old))
  }),
)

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
      assert.lengthOf(yield* linesAbout("one every 54 s"), 1)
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
