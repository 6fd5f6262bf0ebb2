import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import pagerduty from "../../../../../plugins/sinks/pagerduty/index.ts"
import { timelockScheduled } from "../../../../../plugins/sources/evm-rpc/presets/governance.ts"
import { DAY } from "../../../../support/constants.ts"
import { startPagerDuty } from "../../../../support/destinations/pagerduty.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { DELAY, deployGovernor, deployTimelock, VOTE } from "./queues.ts"

const startDurableQueue = Effect.gen(function* () {
  const harness = yield* startQueueWatch()
  const queue = yield* wait(() => deployTimelock(harness.chain))
  const problems = harness.problemsOf(queue)
  return { ...harness, queue, problems, ...(yield* harness.deployProtocol(queue.executor, false)) }
})

/** The start of the topic of `CallScheduled`. */
const SCHEDULED = "0x4cf4410c"

it.live("a stop while a call is judged, a time without a server and a recheck neither lose nor repeat a call", () =>
  Effect.gen(function* () {
    const { queue, acts, setFee, story, node, ...harness } = yield* startDurableQueue
    yield* harness.watch("exchange")
    const [told, ending] = [yield* wait(() => queue.schedule(setFee(1))), yield* wait(() => queue.schedule(setFee(2)))]
    yield* story(ending, "warning")

    let isJudging = false
    node.fateOf = (request) => {
      isJudging ||= request.includes("eth_simulateV1")
      return isJudging ? "hang" : "answer"
    }
    const interrupted = yield* wait(() => queue.schedule(...acts.handover))
    yield* harness.until("it is being judged", () => Effect.sync(() => isJudging))
    yield* harness.stop
    node.fateOf = () => "answer"
    const missed = yield* wait(() => queue.schedule(setFee(3)))
    const gone = yield* wait(() => queue.schedule(setFee(4)))
    yield* wait(() => gone.cancel().then(ending.cancel))
    yield* harness.pass(3600)
    yield* harness.restart

    const calls = [told, ending, interrupted, missed, gone]
    const stories = ["warning", "warning resolved", "critical", "warning", "warning resolved"]
    assert.deepStrictEqual(yield* harness.finalStories(queue, calls), stories)
    yield* harness.resources().recheckNetwork("n", { last: 1000 })
    assert.deepStrictEqual(yield* harness.finalStories(queue, calls), stories)
  }),
)

it.live("a fork takes back a call that it lacks, and reopens one whose cancellation it lacks", () =>
  Effect.gen(function* () {
    const { queue, acts, setFee, story, chain, ...harness } = yield* startDurableQueue
    yield* harness.watch("exchange")
    const kept = yield* wait(() => queue.schedule(...acts.handover))
    yield* story(kept, "critical")
    const head = () => chain.client.getBlockNumber({ cacheTime: 0 })
    const shared = yield* wait(head)
    const orphaned = yield* wait(() => kept.cancel().then(() => queue.schedule(setFee(1))))
    // No further blocks come meanwhile, so that the fork is short however slow the machine is.
    yield* harness.pass(30)
    yield* harness.untilStill(
      "both are told",
      () => harness.storyOf(orphaned).length + harness.storyOf(kept).length === 3,
    )
    yield* wait(async () => chain.reorg(Number((await head()) - shared)))
    yield* story(orphaned, "warning", "retracted")
    yield* story(kept, "critical", "resolved", "retracted")

    yield* wait(kept.cancel)
    assert.deepStrictEqual(yield* harness.finalStories(queue, [kept, orphaned]), [
      "critical resolved retracted resolved",
      "warning retracted",
    ])
  }),
)

it.live("while the logs of a queue fail, its monitor says so, and afterwards it tells what has happened", () =>
  Effect.gen(function* () {
    const { queue, acts, node, problems, ...harness } = yield* startDurableQueue
    yield* harness.watch("exchange")
    node.fateOf = (request) => (request.includes(SCHEDULED) ? "fail" : "answer")
    const call = yield* wait(() => queue.schedule(...acts.handover))
    yield* harness.until("the monitor says so", () =>
      Effect.map(problems, (text) => text.includes("could not be listed")),
    )
    node.fateOf = () => "answer"
    yield* harness.story(call, "critical")
    yield* harness.until("the monitor is well", () => Effect.map(problems, (text) => text === ""))
  }),
)

it.live("a call whose log a node has omitted at first is told by a later sample", () =>
  Effect.gen(function* () {
    const { queue, acts, node, ...harness } = yield* startDurableQueue
    yield* harness.watch("exchange")
    let omitted = 0
    // The node finds no log with another topic.
    node.rewrite = (request) => request.replaceAll(SCHEDULED, "0x00000000")
    const call = yield* wait(() => queue.schedule(...acts.handover))
    const block = yield* wait(() => harness.chain.client.getBlockNumber({ cacheTime: 0 }))
    node.rewrite = (request) => {
      const to = /"toBlock":"(\w+)"/.exec(request)?.[1]
      if (request.includes(SCHEDULED) && to !== undefined && BigInt(to) >= block) omitted++
      return omitted > 1 ? request : request.replaceAll(SCHEDULED, "0x00000000")
    }
    yield* harness.pass(30)
    yield* harness.story(call, "critical")
    assert.isAbove(omitted, 1)
  }),
)

it.live("a call from before the watch is found on a node that serves the logs of ten blocks at once", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch({ plan: "alchemy" })
    const queue = yield* wait(() => deployTimelock(harness.chain))
    const call = yield* wait(() => queue.schedule({ to: queue.address, data: callData("updateDelay(uint256)", 0n) }))
    // One sample searches 500 blocks at most.
    yield* wait(() => harness.chain.mine(600))
    yield* harness.watchAddresses([queue.address])
    yield* harness.story(call, "critical")
    const isWell = Effect.map(harness.monitorsOf(queue.address), (all) =>
      all.every(({ warning }) => !warning?.includes("search")),
    )
    yield* harness.until("the search is complete", () => isWell)
  }),
)

it.live("a stored watch judges the calls of its timelock from its next inspection on", () =>
  Effect.gen(function* () {
    const { queue, ...harness } = yield* startDurableQueue
    const { generate } = timelockScheduled
    // Release 0.5.0 gave a watch the monitor that `add` writes.
    const older = vi
      .spyOn(timelockScheduled, "generate")
      .mockImplementation((subject, ...rest) =>
        generate({ ...subject, facts: { ...subject.facts, isWatched: false } }, ...rest),
      )
    yield* Effect.ensuring(
      harness.watchAddresses([queue.address]),
      Effect.sync(() => older.mockRestore()),
    )
    const call = yield* wait(() => queue.schedule({ to: queue.address, data: callData("updateDelay(uint256)", 0n) }))
    yield* harness.told(/^warning: Call scheduled in .* scheduled a call that sets the delay/)
    yield* harness.refreshAfter(DAY)
    yield* harness.story(call, "critical")
    const monitors = yield* harness.monitorsOf(queue.address)
    assert.lengthOf(
      monitors.filter(({ id }) => id.includes("timelock-scheduled")),
      1,
    )
  }),
)

it.live("a harmful proposal pages once, and leaves no incident open when it has run", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch({ sinks: [pagerduty] })
    const pager = yield* startPagerDuty()
    yield* harness.resources().putSink({ id: "pager", module: "pagerduty", config: pager.config })
    const governor = yield* wait(() => deployGovernor(harness.chain))
    const { acts, watch } = yield* harness.deployProtocol(governor.executor, false)
    yield* watch("exchange")
    const { id } = (yield* harness.monitorsOf(governor.address)).find((one) => one.id.endsWith("proposal-created"))!
    yield* harness
      .resources()
      .putRoute({ id: "pages", match: { monitors: [id], severity: ["critical"] }, sinks: ["pager"] })

    const proposal = yield* wait(() => governor.propose(acts.handover))
    yield* harness.story(proposal, "warning")
    yield* harness.pass(VOTE)
    yield* harness.story(proposal, "warning", "critical")
    yield* wait(proposal.queue)
    yield* harness.story(proposal, "warning", "critical", "critical")
    const triggers = Effect.sync(() => pager.events.filter(({ event_action }) => event_action === "trigger"))
    yield* waitFor("the pager has the page and its update", triggers, ({ length }) => length === 2)
    assert.strictEqual(pager.open.size, 1)
    yield* harness.pass(DELAY)
    yield* wait(proposal.run)
    yield* harness.until("the incident is closed", () => Effect.sync(() => pager.open.size === 0))
  }),
)
