import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Hex, keccak256, pad, parseEther, zeroAddress, zeroHash } from "viem"
import { usd } from "../../../../../support/constants.ts"
import control from "../../../../../support/contracts/Control.json" with { type: "json" }
import { callData } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import {
  addThief,
  ALICE,
  batchOf,
  BOB,
  byApproval,
  byContract,
  byEthSign,
  byKey,
  CAROL,
  OWNERS,
  safeArtifact,
  startSafeWatch,
  THIEF,
  WAS_RUN,
} from "./safe-watch.ts"

it.live("a signed proposal pages if running it would, and otherwise warns", () =>
  Effect.gen(function* () {
    const { contracts, chain, deploySafe, watch, propose, told } = yield* startSafeWatch()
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

it.live.each(["1.2.0", "1.3.0", "1.4.1"] as const)(
  "only a valid signature of a current owner lets a proposal to a Safe %s page",
  (version) =>
    Effect.gen(function* () {
      const harness = yield* startSafeWatch()
      const { contracts, service, deploySafe, propose, told, read } = harness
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
      yield* harness.watch([safe])

      for (const one of valid) assert.match(yield* told(one), /^critical: .*\(1 of 2\)/)
      for (const one of invalid) assert.match(yield* told(one), /^warning: .*no valid signature/)
      assert.match(yield* told({ safeTxHash: swappedHash }), /^warning: Safe's service shows another hash/)
      assert.match(yield* told({ safeTxHash: realHash }), /^critical: Safe's service shows another hash/)
      assert.isTrue(service.asked.every(({ url }) => !url.searchParams.has("trusted")))
    }),
)

it.live("a takeover pages from either list alone, once from both, and beside a Safe that is unknown", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch({ hasOldList: true })
    const { service, propose, told } = harness
    const safe = yield* harness.deploySafe(OWNERS, 2)
    const unknown = yield* harness.deploySafe(OWNERS, 2)
    service.unknown.add(unknown)
    const takeover = (nonce: bigint) => propose(safe, { to: safe, data: addThief, nonce })
    const queued = Object.assign(yield* takeover(0n), { only: "queue" })
    const old = Object.assign(yield* takeover(1n), { only: "old" })
    const both = yield* takeover(2n)
    yield* harness.watch([safe, unknown])
    for (const proposal of [queued, old, both]) assert.match(yield* told(proposal), /^critical: /)

    // Each list has one of its two signatures.
    Object.assign(both, { only: "old" })
    service.proposals.push({ ...both, only: "queue", confirmations: [yield* byKey(BOB, both.safeTxHash)] })
    assert.match(yield* told(both, 2), /^critical: .*2 of 2/)
    assert.deepStrictEqual(
      [queued, old, both].map((proposal) => harness.about(proposal).length),
      [1, 1, 2],
    )
    const faults = (yield* harness.faults).filter(({ text }) => text.includes("may go unseen"))
    assert.lengthOf(faults, 1)
    assert.include(faults[0]!.text, unknown.slice(0, 6))
  }),
)

it.live("a proposal is told once, again with enough signatures, and ends when it is run, replaced or deleted", () =>
  Effect.gen(function* () {
    const harness = yield* startSafeWatch()
    const { service, propose, told, storyOf } = harness
    const safe = yield* harness.deploySafe(OWNERS, 3)
    const old = yield* propose(safe, { to: THIEF.address })
    yield* harness.execute(yield* propose(safe, { to: BOB.address }, [ALICE, BOB, CAROL]))
    const handover = yield* propose(safe, { to: safe, data: addThief, nonce: 1n })
    const rival = yield* propose(safe, { to: BOB.address, nonce: 1n })
    const mistake = yield* propose(safe, { to: BOB.address, nonce: 2n })
    yield* harness.watch([safe])
    assert.match(yield* told(handover), /^critical: .*1 of 3.*nonce 1.*Proposed by 0xf39F/)
    yield* told(rival)
    yield* told(mistake)

    handover.confirmations.push(yield* byKey(BOB, handover.safeTxHash))
    yield* harness.looks(safe, 1)
    handover.confirmations.push(yield* byKey(CAROL, handover.safeTxHash))
    assert.match(yield* told(handover, 2), /^critical: .*has enough signatures.*3 of 3/)
    // The service hides the signatures, and shows them again.
    const hidden = handover.confirmations.splice(0)
    yield* harness.looks(safe, 1)
    handover.confirmations.push(...hidden)
    service.proposals.splice(service.proposals.indexOf(mistake), 1)
    assert.include(yield* told(mistake, 2), "was deleted")

    yield* harness.execute(handover)
    assert.match(yield* told(handover, 3), WAS_RUN)
    assert.include(yield* told(rival, 2), "was replaced")
    yield* harness.until("running it gives its own alarm", () =>
      Effect.sync(() =>
        harness.messages().some(({ title, severity }) => title.endsWith(" changed") && severity === "critical"),
      ),
    )
    yield* harness.looks(safe, 1)
    assert.lengthOf(yield* storyOf(handover), 3)
    assert.lengthOf(yield* storyOf(rival), 2)
    assert.isEmpty(yield* storyOf(old))
  }),
)
