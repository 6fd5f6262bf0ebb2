import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeEvmService, monitorsOf } from "./service.ts"

it.live("reconcile waits for a network that needs some seconds to notice a reorg", () =>
  Effect.gen(function* () {
    const { deploy, chain } = yield* makeEvmService
    chain.mine(3)
    const { check } = yield* deploy({ on: monitorsOf(true), config: { poll_interval_ms: 4000 } })
    chain.reorg(2, { length: 3 })
    const { clean, payments, unread } = yield* check("action")
    assert.deepStrictEqual({ clean, payments, unread }, { clean: true, payments: 1, unread: [] })
  }),
)
