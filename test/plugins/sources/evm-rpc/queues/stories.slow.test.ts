import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Message } from "../../../../../core/plugin/index.ts"
import { DAY, THIEF } from "../../../../support/constants.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import {
  DELAY,
  deployCompoundTimelock,
  deployDelay,
  deployGovernor,
  deployTimelock,
  type TestQueue,
  VOTE,
} from "./queues.ts"

const QUEUES = [
  ["OpenZeppelin's timelock", deployTimelock],
  ["Compound's timelock", deployCompoundTimelock],
  ["Zodiac's Delay", deployDelay],
] as const

const transactionIn = ({ fields }: Message) => fields.find(({ name }) => name === "Transaction")?.value

const startWith = Effect.fnUntraced(function* <Queue extends Pick<TestQueue, "address" | "executor">>(
  deploy: (chain: Parameters<typeof deployTimelock>[0]) => Promise<Queue>,
) {
  const harness = yield* startQueueWatch()
  const queue = yield* wait(() => deploy(harness.chain))
  return { ...harness, queue, ...(yield* harness.deployProtocol(queue.executor, (deploy as unknown) === deployDelay)) }
})

for (const [name, deploy] of QUEUES)
  it.live(`the story of a call in ${name} begins even before the watch, and ends with the reason`, () =>
    Effect.gen(function* () {
      const { queue, acts, setFee, story, ...harness } = yield* startWith(deploy)
      const over = yield* wait(() => queue.schedule(setFee(1)))
      yield* wait(over.cancel)
      const early = yield* wait(() => queue.schedule(setFee(2), setFee(3)))
      yield* harness.watch("exchange")
      assert.match(
        yield* story(early, "warning"),
        /scheduled a call that calls function 0x69fe0e2d on Exchange, 2 times\. It can run in/,
      )

      const handover = yield* wait(() => queue.schedule(...acts.handover))
      assert.include(yield* story(handover, "critical"), "hands the ownership of Exchange to 0x90F7…b906")
      yield* wait(early.cancel)
      assert.match(yield* story(early, "warning", "resolved"), /^Resolved after .*: The call in .* was cancelled/)

      yield* harness.pass(DELAY + 3600)
      const { transactionHash } = yield* wait(handover.run)
      assert.match(
        yield* story(handover, "critical", "resolved"),
        /^Ended after .*: The call in .* was run\. Its expected effect was to change the owner of Exchange to 0x90F7.*announced here/,
      )
      assert.strictEqual(transactionIn(harness.storyOf(handover)[1]!), transactionHash)
      yield* harness.told(/^critical: Owner of Exchange changed/)
      assert.deepStrictEqual(yield* harness.finalStories(queue, [over, early, handover]), [
        "",
        "warning resolved",
        "critical resolved",
      ])
      assert.deepStrictEqual(
        harness.messages.filter(
          ({ text, fields }) => text.includes("scheduled a call") && !fields.some((one) => one.name === "Id"),
        ),
        [],
      )
    }),
  )

for (const [name, deploy] of [
  QUEUES[1],
  ["Zodiac's Delay", (chain) => deployDelay(chain, DAY)] as [string, typeof deployDelay],
])
  it.live(`a call in ${name} ends when it expires`, () =>
    Effect.gen(function* () {
      const { queue, setFee, story, ...harness } = yield* startWith(deploy)
      yield* harness.watch("exchange")
      const call = yield* wait(() => queue.schedule(setFee(1)))
      assert.match(yield* story(call, "warning"), /It can run in .*, from .*, until /)
      yield* harness.pass(17 * DAY)
      assert.include(yield* story(call, "warning", "resolved"), "has expired")
    }),
  )

it.live("a Delay's calls that were run are told from those that were skipped between the same samples", () =>
  Effect.gen(function* () {
    const { queue, setFee, story, ...harness } = yield* startWith(deployDelay)
    yield* harness.watch("exchange")
    const [skipped, run] = [yield* wait(() => queue.schedule(setFee(1))), yield* wait(() => queue.schedule(setFee(2)))]
    yield* story(run, "warning")
    yield* harness.pass(DELAY)
    yield* wait(() => harness.chain.client.setBlockTimestampInterval({ interval: 0 }))
    const { transactionHash } = yield* wait(() => skipped.cancel().then(run.run))
    yield* wait(() => harness.chain.client.removeBlockTimestampInterval())
    assert.include(yield* story(skipped, "warning", "resolved"), "was cancelled")
    assert.include(yield* story(run, "warning", "resolved"), "was run")
    assert.deepStrictEqual(
      [skipped, run].map((call) => transactionIn(harness.storyOf(call)[1]!)),
      [undefined, transactionHash],
    )
  }),
)

it.live("a call that is scheduled and run between two samples is told, and its alert ends", () =>
  Effect.gen(function* () {
    const { queue, setFee, ...harness } = yield* startWith((chain) => deployTimelock(chain, 0))
    yield* harness.watch("exchange")
    yield* wait(() => harness.chain.client.setBlockTimestampInterval({ interval: 0 }))
    const call = yield* wait(() => queue.schedule(setFee(1)))
    yield* wait(call.run)
    yield* wait(() => harness.chain.client.removeBlockTimestampInterval())
    yield* harness.told(/^warning: .* was scheduled, and was run soon after\. It was one that calls function/)
    assert.deepStrictEqual(yield* harness.finalStories(queue, [call]), ["warning resolved"])
  }),
)

it.live("a proposal is one story from the vote through its timelock, and one that is defeated never pages", () =>
  Effect.gen(function* () {
    const { queue: governor, acts, story, ...harness } = yield* startWith(deployGovernor)
    yield* harness.watch("exchange")
    const defeated = yield* wait(() => governor.propose(acts.handover, true))
    const passing = yield* wait(() => governor.propose(acts.handover))
    assert.match(yield* story(passing, "warning"), /the vote, which ends at .*Its own words: "Tidy up, part 2"$/)
    yield* harness.pass(VOTE)
    assert.include(yield* story(defeated, "warning", "resolved"), "was defeated")
    assert.include(yield* story(passing, "warning", "critical"), "once it has been queued")

    const { logs } = yield* wait(passing.queue)
    assert.match(yield* story(passing, "warning", "critical", "critical"), /It can run in .*, from /)
    // The same calls from another proposer are not the proposal's.
    const twin = yield* wait(() => governor.timelock.schedule(...acts.handover))
    yield* story(twin, "critical")
    yield* harness.pass(DELAY)
    yield* wait(passing.run)
    assert.include(yield* story(passing, "warning", "critical", "critical", "resolved"), "was run")
    assert.deepStrictEqual(yield* harness.finalStories(governor.timelock, [{ id: logs[0]!.topics[1]! }]), [""])
  }),
)

it.live("a payment that was harmless pages once the treasury has shrunk", () =>
  Effect.gen(function* () {
    const { queue, acts, story, ...harness } = yield* startWith(deployTimelock)
    yield* harness.watch("all")
    const payroll = yield* wait(() => queue.schedule(...acts.payroll))
    yield* story(payroll, "warning")
    yield* wait(() => harness.contracts.send(harness.token, "burn(address,uint256)", queue.executor, 910_000_000n))
    yield* harness.pass(300)
    assert.match(yield* story(payroll, "warning", "critical"), /^Now critical/)
  }),
)

it.live("a Delay's new owner for its Safe pages, although only the Safe is watched", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch()
    const queue = yield* wait(() => deployDelay(harness.chain))
    yield* harness.watch([queue.executor])
    const data = callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)
    const recovery = yield* wait(() => queue.schedule({ to: queue.executor, data }))
    assert.match(
      yield* harness.story(recovery, "critical"),
      /^Delay module .* scheduled a call that adds the owner 0x90F7…b906 to Ours/,
    )
  }),
)
