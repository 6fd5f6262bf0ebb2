/* Answers the questions of a repair. */
import { Effect } from "effect"
import type { ChainInquiry } from "../../actions/repair/parts.ts"
import { newestConfirmed } from "../../model/confirmations.ts"
import { Resources } from "../resources.ts"
import { makeOpenEvidence } from "./evidence.ts"

/** Makes the runtime's `OpenInquiry`. */
export const makeOpenInquiry = Effect.gen(function* () {
  const openEvidence = yield* makeOpenEvidence
  const resources = yield* Resources

  return Effect.map(openEvidence, ({ networks, sourceOf, fateOf }): ChainInquiry => ({
    fateOf,
    isConfirmed: Effect.fnUntraced(
      function* (id, primary, confirmations) {
        const network = networks.get(id)
        const head = network && (yield* sourceOf(network)).head
        const depth =
          typeof confirmations === "number" && head !== undefined
            ? yield* head
            : (yield* resources.networks).find((one) => one.id === id)?.waits?.depth
        const newest = depth ? newestConfirmed(depth, confirmations) : null
        return newest === null ? null : primary <= newest
      },
      Effect.orElseSucceed(() => null),
    ),
  }))
})
