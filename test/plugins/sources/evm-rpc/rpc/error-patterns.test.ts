import { assert, describe } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { Egress } from "../../../../../core/plugin/index.ts"
import { isLongQuota } from "../../../../../plugins/shared/json-rpc/errors.ts"
import { makeTransport } from "../../../../../plugins/shared/json-rpc/index.ts"
import { lacksState } from "../../../../../plugins/sources/evm-rpc/reading/state/refusals.ts"
import { classify, hasStatus, isStatedQuota } from "../../../../../plugins/sources/evm-rpc/rpc/errors.ts"
import {
  isTooHeavy,
  mayRefuseTimeout,
  refusalOf,
} from "../../../../../plugins/sources/evm-rpc/reading/traces/parsing/refusals.ts"
import { respond, startReceiver } from "../../../../support/receiver.ts"
import { live } from "../live.ts"

const call = { method: "eth_call", params: [] }

const failureOf = Effect.fnUntraced(function* (message: string, code = -32_000, status = 200) {
  const node = yield* startReceiver()
  node.always(respond(status, { body: JSON.stringify({ id: null, error: { code, message } }) }))
  const endpoint = {
    label: "daily-quota-archive-timeout-field.example",
    url: Redacted.make(new URL(node.origin)),
    secrets: ["s3cret-key-of-the-node"],
  }
  const { send } = makeTransport(yield* Egress, endpoint, { trivialCall: call, classify })
  const [answer] = yield* Effect.flatten(send([call]))
  return yield* Effect.flip(Effect.fromResult(answer!))
})

describe("a node's error", () => {
  live(
    "is not judged by the node's name",
    Effect.gen(function* () {
      const failure = yield* failureOf("no")
      assert.deepEqual(
        [isTooHeavy, mayRefuseTimeout, lacksState, isLongQuota].filter((test) => test(failure)),
        [],
      )
      assert.isFalse(isStatedQuota(yield* failureOf("limit exceeded", -32_005)))
    }),
  )

  live(
    "is kept as it was said, without secrets",
    Effect.gen(function* () {
      const failure = yield* failureOf("upstream: HTTP 429 for s3cret-key-of-the-node", -32_001, 502)
      assert.include(failure.said, { code: -32_001, status: 502 })
      assert.match(failure.said!.message, /^upstream: HTTP 429 for/)
      assert.notInclude(JSON.stringify(failure), "s3cret")
      assert.isTrue(hasStatus(failure, 429))
    }),
  )

  live(
    "about pruned state means the same for reads and for traces",
    Effect.gen(function* () {
      for (const message of ["missing trie node", "state at block #7 is pruned", "insufficient changesets"]) {
        const failure = yield* failureOf(message)
        assert.deepEqual([lacksState(failure), refusalOf(failure)], [true, "pruned"], message)
      }
    }),
  )
})
