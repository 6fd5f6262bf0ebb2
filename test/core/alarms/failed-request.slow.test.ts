import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { previewMonitors } from "../../../core/alarms/watches/candidates.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

const withoutIds = (request: string) => request.replaceAll(/"id":\d+/g, "")

it.live.each(["Safe", "contract"])(
  "a %s gets the same monitors, whichever request of its inspection fails once",
  (kind) =>
    Effect.gen(function* () {
      const { node, contracts, token, resources, deploy } = yield* startWatchHarness()
      const safe = yield* deploy.safe()
      const contract = yield* Effect.promise(() => contracts.token("OWN"))
      const address = kind === "Safe" ? safe.address : contract
      yield* Effect.promise(() => contracts.send(token, "mint(address,uint256)", address, 10n ** 9n))
      const generate = Effect.gen(function* () {
        const inspection = yield* resources().inspectAddress("n", address)
        const { monitors } = yield* previewMonitors({ resources: resources(), inspection, existing: new Map() }, {}, {})
        return monitors.map(({ definition }) => definition)
      })
      const calm = yield* generate
      // The chain id is checked before the inspection begins.
      const requests = new Set(node.asked.filter((request) => !request.includes("eth_chainId")).map(withoutIds))
      let failures = 0
      for (const failing of requests) {
        node.fateOf = (request) => {
          if (withoutIds(request) !== failing) return "answer"
          node.fateOf = () => "answer"
          failures++
          return "fail"
        }
        assert.deepStrictEqual(yield* generate, calm, failing)
      }
      assert.isAbove(failures, 10)
    }),
)
