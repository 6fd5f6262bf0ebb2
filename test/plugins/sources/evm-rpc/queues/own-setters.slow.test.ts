/* OpenZeppelin's governor accepts its own setters only while it runs a proposal. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { usd } from "../../../../support/constants.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { DELAY, deployGovernor, GOVERNOR_ABI, VOTE } from "./queues.ts"

it.live("a governor's own setter under `page` pages once its proposal has passed, and any other only warns", () =>
  Effect.gen(function* () {
    const { chain, story, ...harness } = yield* startQueueWatch()
    const { address, propose } = yield* wait(() => deployGovernor(chain))
    const proposeCall = (signature: string, value: number) =>
      wait(() => propose([{ to: address, data: callData(signature, value) }]))
    const queued = yield* proposeCall("setVotingDelay(uint48)", 5)
    yield* harness.pass(VOTE)
    yield* wait(queued.queue)
    const presets = { "setting-changed": { page: "VotingDelaySet" } }
    yield* harness.watch([{ address, name: "Senate", abi: GOVERNOR_ABI, presets }])
    yield* harness.expectPage(/would cause VotingDelaySet on Senate/)

    const delay = yield* proposeCall("setVotingDelay(uint48)", 7)
    const period = yield* proposeCall("setVotingPeriod(uint32)", VOTE + 1)
    for (const proposal of [delay, period]) yield* story(proposal, "warning")
    yield* harness.pass(VOTE)
    assert.match(yield* story(delay, "warning", "critical"), /would cause VotingDelaySet on Senate/)
    assert.notInclude(yield* story(period, "warning", "warning"), "revert")

    yield* wait(() => delay.queue().then(period.queue))
    assert.notInclude(yield* story(delay, "warning", "critical", "critical"), "revert")
    assert.notInclude(yield* story(period, "warning", "warning", "warning"), "revert")
    yield* harness.pass(DELAY)
    yield* wait(delay.run)
    yield* story(delay, "warning", "critical", "critical", "resolved")
    yield* harness.expectPage(/^(?!.*(?:would|proposal)).*VotingDelaySet/i)
  }),
)

it.live("a passed proposal pages for a sweep that only a simulation sees, although it also calls such a setter", () =>
  Effect.gen(function* () {
    const { chain, token, story, ...harness } = yield* startQueueWatch()
    const { address, executor, propose } = yield* wait(() => deployGovernor(chain))
    yield* harness.mint(executor, 1000)
    yield* harness.watch([{ address }, { address: executor, presets: { "funds-leaving": { tokens: token } } }])
    const sweep = { to: token, data: callData("burn(address,uint256)", executor, usd(900)) }
    const proposal = yield* wait(() => propose([sweep, { to: address, data: callData("setVotingDelay(uint48)", 7) }]))
    yield* story(proposal, "warning")
    yield* harness.pass(VOTE)
    assert.match(yield* story(proposal, "warning", "critical"), /would move 900 .*\(90 %\)/)
  }),
)
