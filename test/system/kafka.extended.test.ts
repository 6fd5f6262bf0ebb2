import { it } from "@effect/vitest"
import { Effect } from "effect"
import { startMockCluster, startTopic } from "../support/brokers/kafka.ts"
import { survivesFaults } from "../support/brokers/story.ts"

it.live(
  "a consumer of Kafka holds the canonical chain through cut connections, refusals, SIGKILLs and reorgs",
  () =>
    Effect.gen(function* () {
      let capacity = Infinity
      const topic = yield* startTopic(yield* startMockCluster, {
        onProduce: ({ records }) => {
          if (records > capacity) return "NOT_ENOUGH_REPLICAS"
          capacity -= records
          return undefined
        },
      })
      yield* survivesFaults({
        ...topic,
        sink: { module: "kafka", config: topic.config },
        fill: (messages) => Effect.sync(() => void (capacity = messages ?? Infinity)),
      })
    }),
  120_000,
)
