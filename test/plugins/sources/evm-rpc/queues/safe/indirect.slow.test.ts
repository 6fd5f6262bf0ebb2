/* Harm that no single decoded call shows, and what its messages say. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, type Hex, parseEther, zeroAddress, zeroHash } from "viem"
import governance from "../../../../../support/contracts/Governance.json" with { type: "json" }
import { callData, openZeppelin } from "../../../../../support/standard-contracts.ts"
import { wait } from "../../../../../support/wait.ts"
import { ALICE, BOB, CAROL, OWNERS, startSafeWatch, THIEF } from "./safe-watch.ts"

it.live("payments that wait in one queue are added up, but for rivals, and page once", () =>
  Effect.gen(function* () {
    const { chain, deploySafe, watch, propose, told, about, looks } = yield* startSafeWatch()
    const safe = yield* deploySafe(OWNERS, 2)
    yield* wait(() => chain.client.setBalance({ address: safe, value: parseEther("100") }))
    const pay = (to: Address, amount: string, nonce: bigint, signers = [ALICE, BOB]) =>
      propose(safe, { to, value: parseEther(amount), nonce }, signers)
    const first = yield* pay(THIEF.address, "34", 0n)
    const others = [
      yield* pay(THIEF.address, "32", 0n),
      yield* pay(CAROL.address, "8", 1n),
      yield* pay(THIEF.address, "30", 2n, [THIEF]),
    ]
    yield* watch([safe])
    for (const one of [first, ...others]) assert.match(yield* told(one), /^warning: /)

    const second = yield* pay(THIEF.address, "33", 3n)
    assert.match(yield* told(second), /^warning: .*at nonce 3, once the Safe has got there from nonce 0/)
    assert.match(
      yield* told(first, 2),
      /^critical: .* would take 75 ETH \(75 %\) from .* together with other calls that wait; move 34 ETH.*run it now/,
    )
    yield* looks(safe, 1)
    assert.deepStrictEqual(
      [first, second, ...others].map((one) => about(one).length),
      [2, 1, 1, 1, 1],
    )
  }),
)

it.live("a hidden handover pages from its proposal on, until it is cancelled in its timelock", () =>
  Effect.gen(function* () {
    const { contracts, deploySafe, watch, propose, execute, told, messages } = yield* startSafeWatch()
    const safe = yield* deploySafe(OWNERS, 2)
    const types = "uint256, address[], address[], address"
    const timelock = yield* wait(() =>
      contracts.deploy(openZeppelin("TimelockController"), types, 86_400n, [safe], [zeroAddress], zeroAddress),
    )
    const exchange = yield* wait(() => contracts.deploy(governance.Exchange, "address", timelock))
    yield* watch([safe, exchange])
    const ask = (data: Hex, nonce: bigint) => propose(safe, { to: timelock, data, nonce }, [ALICE, BOB])
    // The timelock has no coin, but whoever runs the batch can send the wei.
    const schedule = (data: Hex) => {
      const batch = [[THIEF.address, exchange], [1n, 0n], ["0x", data], zeroHash, zeroHash, 86_400n]
      return callData("scheduleBatch(address[],uint256[],bytes[],bytes32,bytes32,uint256)", ...batch)
    }
    const handover = yield* ask(schedule(callData("tidyUp(uint160)", BigInt(THIEF.address))), 0n)
    const fee = yield* ask(schedule(callData("setFee(uint256)", 1n)), 5n)
    const rejection = yield* propose(safe, { to: safe, nonce: 5n })
    assert.match(
      yield* told(handover),
      /^critical: A proposal to .*? would change the owner of .* to 0x90F7.*not happened yet/,
    )
    assert.match(yield* told(fee), /^warning: .*A simulation showed nothing/)
    assert.include(yield* told(rejection), "rejects the other proposals with its nonce")
    assert.isEmpty(messages().filter(({ title }) => title.includes("affects who controls")))

    yield* execute(handover)
    assert.match(yield* told(handover, 2), /^critical: .* has run the proposal, which now waits in Timelock/)
    const { fields } = messages().findLast(({ severity }) => severity === "critical")!
    const id = fields.find(({ name }) => name === "Id")!.value

    const cancellation = yield* ask(callData("cancel(bytes32)", id), 1n)
    assert.include(yield* told(cancellation), `cancels the operation ${id.slice(0, 6)}`)
    yield* execute(cancellation)
    assert.match(yield* told(handover, 3), /Resolved .* had scheduled in Timelock \S+ was cancelled/)
  }),
)

it.live("a call that a Safe schedules without a proposal names who sent and who relayed it", () =>
  Effect.gen(function* () {
    const { contracts, deploySafe, watch, propose, execute, until, messages } = yield* startSafeWatch({
      hasService: false,
    })
    const safe = yield* deploySafe(OWNERS, 2)
    const types = "uint256, address[], address[], address"
    const timelock = yield* wait(() =>
      contracts.deploy(openZeppelin("TimelockController"), types, 86_400n, [safe], [zeroAddress], zeroAddress),
    )
    yield* watch([timelock])
    const send = (data: Hex, nonce: bigint) =>
      Effect.flatMap(propose(safe, { to: timelock, data, nonce }, [ALICE, BOB]), execute)
    const ofTimelock = (status: string) =>
      until(`the timelock's call is ${status}`, () =>
        Effect.sync(() =>
          messages().find((message) => message.status === status && message.title.includes("Call scheduled")),
        ),
      )
    const operation = [THIEF.address, 0n, "0x", zeroHash, zeroHash, 86_400n]
    yield* send(callData("schedule(address,uint256,bytes,bytes32,bytes32,uint256)", ...operation), 0n)
    const { fields } = yield* ofTimelock("firing")
    const field = (wanted: string) => fields.find(({ name }) => name === wanted)!.value
    assert.include(field("Sent by"), safe)
    assert.include(field("Relayed by"), ALICE.address)

    yield* send(callData("cancel(bytes32)", field("Id")), 1n)
    const end = yield* ofTimelock("resolved")
    assert.match(end.text, /was cancelled\. .*It had been scheduled by/)
    assert.isEmpty(end.fields.filter(({ name }) => /^(Transaction|Sent by|Relayed by)$/.test(name)))
  }),
)

it.live("a proposal whose call fails is not told as done", () =>
  Effect.gen(function* () {
    const { deploySafe, watch, propose, execute, told } = yield* startSafeWatch()
    const safe = yield* deploySafe(OWNERS, 2)
    yield* watch([safe])
    const data = callData("changeThreshold(uint256)", 9n)
    const proposal = yield* propose(safe, { to: safe, data, safeTxGas: 100_000n }, [ALICE, BOB])
    yield* told(proposal)
    yield* execute(proposal)
    assert.match(yield* told(proposal, 2), /was run, but failed, so it has only used up its nonce/)
  }),
)
