import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { sinkConformance } from "../../../../core/plugin/index.ts"
import { startChat } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { pluginServices } from "../sink.ts"

// Concurrent, because the sinks wait for their rates in real time.
describe.concurrent("the conformance checks", () => {
  it.live.each(CHATS)("pass for $name", (service) =>
    Effect.gen(function* () {
      // Each check builds a sink of its own.
      const chat = yield* startChat({ ...service, limits: [] })
      const refusing = yield* startChat({ ...service, limits: [] })
      const stalled = yield* startChat(service)
      refusing.fault = "token"
      stalled.receiver.always({ kind: "hang" })
      const checks = sinkConformance({
        plugin: service.plugin,
        environment: pluginServices(),
        config: chat.config,
        refusedConfigs: [{}, { ...chat.config, x: 1 }],
        failures: [{ name: "a wrong token", config: refusing.config, expected: "Transient" }],
        stalled: stalled.config,
        secrets: [service.secret],
      })
      yield* Effect.forEach(checks, ({ effect }) => effect, { concurrency: "unbounded" })
    }),
  )
})
