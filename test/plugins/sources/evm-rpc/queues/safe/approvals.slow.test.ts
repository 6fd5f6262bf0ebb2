/* A Safe that owns another Safe signs for it by approving a hash. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Hex, keccak256, zeroAddress } from "viem"
import { callData } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import { addThief, ALICE, batchOf, BOB, OWNERS, safeArtifact, startSafeWatch } from "./safe-watch.ts"

it.live("the signers of an owning Safe read what a hash would do, or that it is unknown", () =>
  Effect.gen(function* () {
    const { contracts, service, deploySafe, watch, propose, told, read, about, looks } = yield* startSafeWatch()
    const outer = yield* deploySafe(OWNERS, 2)
    const owner = yield* deploySafe([...OWNERS, outer], 2)
    const safe = yield* deploySafe([ALICE.address, owner], 2)
    const signer = yield* wait(() => contracts.deploy(safeArtifact("libraries/SignMessageLib")))
    const multiSend = yield* wait(() => contracts.deploy(safeArtifact("libraries/MultiSend")))
    const approval = (hash: Hex) => ({ to: safe, data: callData("approveHash(bytes32)", hash) })
    const signing = (bytes: Hex) => ({ to: signer, operation: 1 as const, data: callData("signMessage(bytes)", bytes) })

    const takeover = yield* propose(safe, { to: safe, data: addThief })
    const unsigned = yield* propose(safe, { to: safe, data: addThief, nonce: 1n }, [])
    const harmless = yield* propose(safe, { to: BOB.address, nonce: 2n })
    const late = yield* propose(safe, { to: safe, data: addThief, nonce: 3n })
    service.proposals.pop()
    const encode = "encodeTransactionData(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,uint256)"
    const encoded = yield* read(safe, encode, safe, 0n, addThief, 0, 0n, 0n, 0n, zeroAddress, zeroAddress, 0n)

    const TAKEOVER = "would approve a proposal to .* that would .*0x90F7"
    const cases = [
      [approval(takeover.safeTxHash), `^warning: .*${TAKEOVER}`],
      [signing(`0x${encoded.slice(130, 130 + 132)}`), `^warning: .*${TAKEOVER}`],
      [signing(takeover.safeTxHash), `^warning: .*${TAKEOVER}`],
      [batchOf(multiSend, approval(harmless.safeTxHash), approval(takeover.safeTxHash)), `^warning: .*${TAKEOVER}`],
      [approval(unsigned.safeTxHash), `^warning: .*${TAKEOVER}`],
      [approval(keccak256("0x01")), "^warning: .*is unknown"],
      [approval(late.safeTxHash), "^warning: .*is unknown"],
    ] as const
    const proposals = yield* Effect.forEach(cases, ([call]) => propose(owner, call))
    const ofHarmless = yield* propose(owner, approval(harmless.safeTxHash))
    const behind = yield* propose(safe, { to: safe, data: addThief, nonce: 4n }, [])
    const between = yield* propose(owner, approval(behind.safeTxHash), [])
    yield* propose(outer, { ...approval(between.safeTxHash), to: owner })
    const unapproved = yield* propose(safe, { to: safe, data: addThief, nonce: 6n }, [])
    yield* propose(owner, approval(unapproved.safeTxHash), [])
    const byStranger = yield* propose(safe, { to: safe, data: addThief, nonce: 7n }, [])
    yield* propose(outer, approval(byStranger.safeTxHash))
    yield* propose(outer, signing(byStranger.safeTxHash))
    const misdirected = yield* propose(safe, { to: safe, data: addThief, nonce: 8n }, [])
    yield* propose(owner, { ...approval(misdirected.safeTxHash), to: outer })
    const byMessage = yield* propose(safe, { to: safe, data: addThief, nonce: 9n }, [])
    yield* propose(owner, signing(byMessage.safeTxHash))
    yield* watch([safe, owner, outer])
    for (const [i, proposal] of proposals.entries()) {
      const text = yield* told(proposal)
      assert.match(text, new RegExp(cases[i]![1]))
      assert.notInclude(text, "nothing that pages")
    }
    assert.match(yield* told(ofHarmless), /^warning: .*a proposal to .* that makes an empty call.*nothing that pages/)

    service.proposals.push(late)
    assert.match(yield* told(proposals.at(-1)!, 2), new RegExp(TAKEOVER))
    yield* looks(owner, 1)
    assert.deepStrictEqual(
      proposals.map((proposal) => about(proposal).length),
      [1, 1, 1, 1, 1, 1, 2],
    )
    // A signed approval lets the proposal itself page, also through an approval that is not signed yet.
    for (const proposal of [unsigned, behind, byMessage])
      assert.match(about(proposal).at(-1)!, /^critical: .*approves it/)
    assert.deepStrictEqual(
      [between, unapproved, byStranger, misdirected].map((proposal) => about(proposal).at(-1)!.split(":")[0]),
      ["warning", "warning", "warning", "warning"],
    )
  }),
)
