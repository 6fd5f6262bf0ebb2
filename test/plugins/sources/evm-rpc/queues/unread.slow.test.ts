import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Anvil } from "../../../../support/anvil.ts"
import { PLANS } from "../../../../support/plans.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { DELAY, deployDelay, deployTimelock } from "./queues.ts"

/** The start of the topic of `CallScheduled`. */
const SCHEDULED = "0x4cf4410c"

/** Mines blocks that are two seconds apart. Each request takes few, so that none times out. */
const mine = ({ client }: Anvil, blocks: number) =>
  Effect.replicateEffect(
    wait(() => client.mine({ blocks: 50, interval: 2 })),
    Math.ceil(blocks / 50),
  )

/** The first block of each request for the logs of a timelock. */
const firstBlocksIn = (requests: ReadonlyArray<string>): ReadonlyArray<number> =>
  requests
    .flatMap((request) => [JSON.parse(request)].flat())
    .filter(({ method, params }) => method === "eth_getLogs" && JSON.stringify(params).includes(SCHEDULED))
    .map(({ params }) => Number(params[0].fromBlock))

it.live("a network that catches up without old state reads the logs of a queue about once, and tells its calls", () =>
  Effect.gen(function* () {
    const harness = yield* startQueueWatch({ plan: { ...PLANS.alchemy, state: PLANS.arb1.state } })
    const queue = yield* wait(() => deployTimelock(harness.chain))
    const { acts, setFee, watch } = yield* harness.deployProtocol(queue.executor, false)
    yield* watch("exchange")
    yield* harness.stop
    const call = yield* wait(() => queue.schedule(...acts.handover))
    const gone = yield* wait(() => queue.schedule(setFee(1)))
    yield* wait(gone.cancel)
    const scheduledAt = Number(yield* wait(() => harness.chain.client.getBlockNumber({ cacheTime: 0 })))
    yield* mine(harness.chain, 700)
    harness.node.asked.length = 0
    yield* harness.restart

    yield* harness.story(call, "critical")
    assert.deepStrictEqual(yield* harness.finalStories(queue, [gone]), ["warning resolved"])
    const reads = firstBlocksIn(harness.node.asked).filter((from) => from > scheduledAt && from <= scheduledAt + 100)
    assert.isAtMost(reads.length, 30)
    yield* harness.until("the monitor is well", () => Effect.map(harness.problemsOf(queue), (text) => text === ""))
  }),
)

it.live("after a gap whose logs are pruned, new calls are told, and a fault names the blocks that are unread", () =>
  Effect.gen(function* () {
    const plan = { ...PLANS.arb1, history: PLANS.publicnode.history }
    const harness = yield* startQueueWatch({ plan, networkConfig: { head_first: true } })
    const queue = yield* wait(() => deployDelay(harness.chain))
    const { acts, setFee, watch } = yield* harness.deployProtocol(queue.executor, true)
    yield* watch("exchange")
    const old = yield* wait(() => queue.schedule(setFee(1)))
    yield* harness.story(old, "warning")
    yield* harness.stop
    yield* harness.pass(DELAY)
    yield* wait(old.run)
    yield* mine(harness.chain, plan.history!.max + 150)
    const call = yield* wait(() => queue.schedule(...acts.handover))
    yield* harness.restart

    yield* harness.story(call, "critical")
    assert.include(yield* harness.story(old, "warning", "resolved"), "was run or cancelled")
    yield* harness.until("a fault names the blocks", () =>
      Effect.map(harness.faults, (all) => all.some(({ text }) => /in blocks \d+ to \d+ .*no node gave/.test(text))),
    )
  }),
)

it.live("a harmless call stays a warning if its balance cannot be read when it is judged again", () =>
  Effect.gen(function* () {
    const { node, ...harness } = yield* startQueueWatch()
    const queue = yield* wait(() => deployTimelock(harness.chain))
    const { acts, watch } = yield* harness.deployProtocol(queue.executor, false)
    yield* watch("all")
    const payroll = yield* wait(() => queue.schedule(...acts.payroll))
    yield* harness.story(payroll, "warning")

    const balance = callData("balanceOf(address)", queue.address).slice(2).toLowerCase()
    let runs = 0
    node.rewrite = (request) => {
      if (request.includes("eth_simulateV1")) runs++
      return request.includes(balance) ? request.replaceAll(/eth_call|eth_simulateV1/g, "eth_unknown") : request
    }
    yield* harness.pass(300)
    yield* harness.until("it is judged again", () => Effect.sync(() => runs > 0))
    assert.deepStrictEqual(yield* harness.finalStories(queue, [payroll]), ["warning"])

    // A later judgement that can read the balance still counts.
    delete node.rewrite
    yield* wait(async () => {
      const spending = await queue.schedule(...acts.drain)
      await harness.chain.client.increaseTime({ seconds: DELAY })
      await spending.run()
    })
    yield* harness.story(payroll, "warning", "critical")
  }),
)
