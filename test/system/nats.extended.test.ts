import { it } from "@effect/vitest"
import { Effect } from "effect"
import { startNats } from "../support/brokers/nats.ts"
import { survivesFaults } from "../support/brokers/story.ts"

it.live(
  "a consumer of NATS holds exactly the canonical chain after SIGKILLs, a full stream and reorgs",
  () => Effect.flatMap(startNats(), survivesFaults),
  600_000,
)
