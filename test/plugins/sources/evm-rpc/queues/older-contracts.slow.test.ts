import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DAY, THIEF } from "../../../../support/constants.ts"
import governance from "../../../../support/contracts/Governance.json" with { type: "json" }
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { DELAY, deployCompoundGovernor, deployGovernor } from "./queues.ts"
import { ALICE, BOB, startSafeWatch } from "./safe/safe-watch.ts"

it.live("a proposal to Compound's governor is one story from the vote through its timelock", () =>
  Effect.gen(function* () {
    const { story, ...harness } = yield* startQueueWatch()
    const governor = yield* wait(() => deployCompoundGovernor(harness.chain))
    const { exchange, watch } = yield* harness.deployProtocol(governor.executor, false)
    yield* watch("exchange")
    const proposal = yield* wait(() => governor.propose(exchange, "tidyUp(uint160)", BigInt(THIEF)))
    assert.include(yield* story(proposal, "warning"), "the vote, which ends with block 40,")
    yield* wait(proposal.endVote)
    assert.include(yield* story(proposal, "warning", "critical"), "change the owner of Exchange")
    const { logs } = yield* wait(proposal.queue)
    assert.match(yield* story(proposal, "warning", "critical", "critical"), /It can run in .*, from /)
    yield* harness.pass(DELAY)
    yield* wait(proposal.run)
    assert.include(yield* story(proposal, "warning", "critical", "critical", "resolved"), "was run")
    yield* harness.told(/^critical: Owner of Exchange changed/)
    assert.isEmpty(harness.storyOf({ id: logs[0]!.topics[1]! }))
  }),
)

it.live("a proposal that passed long before the watch only warns until it is queued, and a recent one pages", () =>
  Effect.gen(function* () {
    const { story, ...harness } = yield* startQueueWatch()
    const governor = yield* wait(() => deployGovernor(harness.chain))
    const { acts, setFee, watch } = yield* harness.deployProtocol(governor.executor, false)
    const abandoned = yield* wait(() => governor.propose(acts.handover))
    yield* harness.pass(400 * DAY)
    const recent = yield* wait(() => governor.propose(acts.handover))
    yield* harness.pass(40 * DAY)
    yield* watch("exchange")
    yield* story(recent, "critical")
    yield* story(yield* wait(() => governor.propose([setFee(1)])), "warning")
    assert.include(yield* story(abandoned, "warning"), "has passed")
    yield* wait(abandoned.queue)
    yield* story(abandoned, "warning", "critical")
  }),
)

it.live(
  "a proposal to a Safe 1.2.0 is run ahead of time, has its hash without the chain, and ends when it is run",
  () =>
    Effect.gen(function* () {
      const { contracts, propose, told, ...harness } = yield* startSafeWatch()
      const safe = yield* harness.deploySafe([ALICE.address, BOB.address], 1, "1.2.0")
      const exchange = yield* wait(() => contracts.deploy(governance.Exchange, "address", safe))
      yield* harness.watch([exchange])
      const hidden = yield* propose(safe, { to: exchange, data: callData("tidyUp(uint160)", BigInt(THIEF)) })
      const text = yield* told(hidden)
      assert.match(text, /^critical: A proposal .*change the owner/)
      assert.include(text, `Its safeTxHash is ${hidden.safeTxHash}`)
      yield* harness.execute(hidden)
      assert.include(yield* told(hidden, 2), "was run")
    }),
)
