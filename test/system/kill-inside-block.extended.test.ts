import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { deliveriesAt } from "../support/consumer.ts"
import { type Failpoint, news } from "../support/failpoints.ts"
import { startServe } from "../support/process.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"
import { PATHS, setUpPipeline, transfers } from "./pipeline.ts"

const MATCHES = 3_000

/** Puts the large block so far behind the head that it is read in a range. */
const GROWTH = 70

/** Holds the server after it has stored the first part of a block, so that this part is delivered before the kill. */
const BETWEEN_PARTS: Failpoint = { point: "commitBatch:before", passing: 2, fate: "hang" }

it.live("a block that is partly stored at a SIGKILL is retracted if it is replaced during the resumed range read", () =>
  Effect.gen(function* () {
    const pipeline = yield* setUpPipeline()
    const { chain, node, receiver } = pipeline
    chain.mine(9, transfers())
    const first = yield* launchWithFailpoint(pipeline, null)
    yield* pipeline.caughtUp(yield* first.url)
    yield* arm(pipeline, first, BETWEEN_PARTS)

    const logs = Array.from({ length: MATCHES }, (_, i) => transfer(1, 2, 3, i + 1))
    const large = chain.mine(1, logs).head
    const orphansAt = (path: string) =>
      deliveriesAt(receiver.requests, path).filter((one) => one.kind === "match" && one.place.hash === large.hash)
    yield* first.waitUntil("it is between two parts", () => first.output.stderr.includes(news.reached(BETWEEN_PARTS)))
    yield* first.waitUntil("both sinks have some of the block", () => PATHS.every((path) => orphansAt(path).length > 0))
    yield* first.kill

    chain.mine(GROWTH, transfers())
    node.fault = (method, [filter]) => {
      const isResumedRange = method === "eth_getLogs" && Number(filter.fromBlock) === large.number
      if (isResumedRange && chain.isCanonical(large))
        chain.reorg(GROWTH + 1, { length: GROWTH + 2, logs: transfers(1) })
      return undefined
    }
    const second = yield* startServe(pipeline.variables)
    yield* second.waitUntil("the block is replaced", () => !chain.isCanonical(large))
    yield* pipeline.settled(second.url)
    yield* second.stop

    assert.deepStrictEqual(pipeline.faults(), [])
    for (const path of PATHS) assert.isBelow(orphansAt(path).length, MATCHES)
  }),
)
