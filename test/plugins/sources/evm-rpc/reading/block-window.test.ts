import { assert, it } from "@effect/vitest"
import { Array as Arrays, Clock, Effect, Fiber, Semaphore } from "effect"
import { TestClock } from "effect/testing"
import { Allowance, RateLimit, RpcFailure } from "../../../../../plugins/shared/json-rpc/index.ts"
import { BlockWindow } from "../../../../../plugins/sources/evm-rpc/reading/block-window.ts"
import type { Nodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { TraceQueue } from "../../../../../plugins/sources/evm-rpc/rpc/trace-queue.ts"

const BLOCKS = Arrays.range(1, 128)
const TRACE = Effect.sleep(300)

const makeWindow = (greatest = 32) => {
  const node = { traces: new TraceQueue(), client: { rate: new RateLimit() } }
  const window = new BlockWindow({ list: [node] } as unknown as Nodes, greatest)
  /** Traces all blocks. Returns the most reads that ran at once, and how many ran with the last. */
  const traceAll = Effect.fnUntraced(function* (request: Effect.Effect<unknown, RpcFailure>, bytes = 1000) {
    const widths: Array<number> = []
    let running = 0
    const read = Effect.fnUntraced(function* (block: number) {
      widths.push(++running)
      yield* node.traces.send(request, () => true)
      Object.assign((yield* Allowance)!, { requests: 1, received: bytes })
      running--
      return block
    })
    const fiber = yield* Effect.forkChild(window.forEach("traces", BLOCKS, read))
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(100)
    assert.deepStrictEqual(yield* Fiber.join(fiber), BLOCKS)
    return { most: Math.max(...widths), last: widths.at(-1)! }
  })
  return { node, window, traceAll }
}

it.effect("the window widens while the node keeps pace, and narrows when it queues", () =>
  Effect.gen(function* () {
    const { traceAll } = makeWindow()
    assert.isAbove((yield* traceAll(TRACE)).most, 24)
    assert.isAtMost((yield* traceAll(Semaphore.makeUnsafe(2).withPermit(TRACE))).last, 8)
  }),
)

it.effect("large answers, slow answers and a configured rate limit the window", () =>
  Effect.gen(function* () {
    assert.strictEqual((yield* makeWindow().traceAll(TRACE, 2 * 2 ** 20)).most, 8)
    assert.strictEqual((yield* makeWindow().traceAll(Effect.sleep("6 seconds"))).most, 4)
    assert.strictEqual((yield* makeWindow(6).traceAll(TRACE)).most, 6)
  }),
)

it.effect("the window stays narrow for a while after a rate limit", () =>
  Effect.gen(function* () {
    const { node, traceAll } = makeWindow()
    node.client.rate.refused(yield* Clock.currentTimeMillis)
    assert.strictEqual((yield* traceAll(TRACE)).most, 4)
    yield* TestClock.adjust("1 minute")
    assert.isAbove((yield* traceAll(TRACE)).most, 24)
  }),
)

it.effect("the window narrows when the node begins to refuse a third trace, and no read fails", () =>
  Effect.gen(function* () {
    const { traceAll } = makeWindow()
    yield* traceAll(TRACE)
    const trace = Effect.flatMap(Semaphore.makeUnsafe(2).withPermitsIfAvailable(1)(TRACE), ({ _tag }) =>
      _tag === "Some" ? Effect.void : Effect.fail(new RpcFailure({ kind: "refused", reason: "full" })),
    )
    assert.isAtMost((yield* traceAll(trace)).last, 4)
  }),
)

it.effect("reads that hang hold up no other caller, and free their room when they are interrupted", () =>
  Effect.gen(function* () {
    const { window, traceAll } = makeWindow(6)
    const audit = yield* Effect.forkChild(window.forEach("audit", BLOCKS, () => Effect.never))
    assert.strictEqual((yield* traceAll(TRACE)).most, 4)
    yield* Fiber.interrupt(audit)
    assert.strictEqual((yield* traceAll(TRACE)).most, 6)
  }),
)
