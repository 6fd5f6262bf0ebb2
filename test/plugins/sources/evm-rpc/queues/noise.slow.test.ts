import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DAY } from "../../../../support/constants.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { deployGovernor, deployTimelock, VOTE } from "./queues.ts"

it.live("a call that was abandoned long before the watch only warns, and one that has just become ready pages", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch()
    const queue = yield* wait(() => deployTimelock(harness.chain))
    const { acts, watch } = yield* harness.deployProtocol(queue.executor, false)
    const abandoned = yield* wait(() => queue.schedule(...acts.handover))
    yield* harness.pass(400 * DAY)
    const ready = yield* wait(() => queue.schedule(...acts.handover))
    yield* harness.pass(3 * DAY)
    yield* watch("exchange")
    assert.deepStrictEqual(yield* harness.finalStories(queue, [abandoned, ready]), ["warning", "critical"])
    assert.include(harness.storyOf(abandoned)[0]!.text, "It can run now, as it could since")
  }),
)

it.live("only ten open proposals are told, and one beyond them pages when it passes", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch()
    const governor = yield* wait(() => deployGovernor(harness.chain))
    const { acts, setFee, watch } = yield* harness.deployProtocol(governor.executor, false)
    yield* watch("exchange")
    const flood = yield* Effect.replicateEffect(
      wait(() => governor.propose([setFee(1)], true)),
      11,
    )
    const harmful = yield* wait(() => governor.propose(acts.handover))
    yield* harness.until("the last one is seen", () =>
      Effect.map(
        harness.problemsOf(governor),
        (text) => text.includes("2 proposals") || harness.storyOf(harmful).length > 0,
      ),
    )
    assert.isEmpty(harness.storyOf(harmful))

    yield* harness.pass(VOTE)
    assert.include(yield* harness.story(harmful, "critical"), "has passed")
    for (const proposal of flood.slice(0, 10)) yield* harness.story(proposal, "warning", "resolved")
    assert.isEmpty(harness.storyOf(flood[10]!))
    yield* harness.until("the monitor is well", () => Effect.map(harness.problemsOf(governor), (text) => text === ""))
  }),
)

it.live("given ABIs name a waiting call, and setting-changed leaves its steps to the monitor of the queue", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch()
    const queue = yield* wait(() => deployTimelock(harness.chain))
    const { exchange, setFee } = yield* harness.deployProtocol(queue.executor, false)
    const abi = [
      "event CallSalt(bytes32 indexed id, bytes32 salt)",
      "event Cancelled(bytes32 indexed id)",
      "event CallExecuted(bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data)",
    ]
    const addresses = [
      { network: "n", address: exchange, abi: ["function setFee(uint256 newFee)"] },
      { network: "n", address: queue.address, abi, presets: { "setting-changed": { also: "CallExecuted" } } },
    ]
    yield* harness.resources().putWatch({ id: "w", addresses })
    const settings = yield* harness.until("the timelock's settings are watched", () =>
      Effect.map(harness.monitorsOf(queue.address), (all) => all.find(({ id }) => id.endsWith("setting-changed"))),
    )
    assert.deepStrictEqual(new Set(JSON.stringify(settings).match(/(?<=event )\w+(?=\()/g)), new Set(["CallExecuted"]))
    yield* harness.until("both are inspected", () =>
      Effect.map(harness.resources().watches, ([one]) => one!.addresses.every(({ summary }) => summary !== null)),
    )
    const call = yield* wait(() => queue.schedule(setFee(7)))
    assert.include(yield* harness.story(call, "warning"), "calls setFee(newFee 7)")
  }),
)
