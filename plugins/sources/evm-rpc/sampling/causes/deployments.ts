import { Effect } from "effect"
import { bisectEffect } from "../../../../../core/base/bisect.ts"
import type { Chain } from "../../reading/chain.ts"
import { blockOfHeight, isBlock } from "../../reading/gaps.ts"
import { readState } from "../../reading/state/reader.ts"
import { type StateRequest, stateRequest } from "../../selectors/reads/request.ts"
import type { Fork } from "../fork.ts"
import { NOTES } from "../notes.ts"
import type { Step } from "../step.ts"
import { type ChangedSample, runSearches } from "./searches.ts"

/* Finds the first value of a contract that was deployed between two samples. In any doubt it was there before. */

const TIMEOUT = "5 seconds"

const readAt = Effect.fnUntraced(function* ({ nodes }: Chain, fork: Fork, height: number, request: StateRequest) {
  const header = (yield* fork.headers([height]))[0]!
  const block = isBlock(header) ? header : yield* nodes.use((node) => blockOfHeight(node, header))
  return (yield* readState(nodes, block, [request])).answers.get(request.key)
})

/** Whether the address that a step reads has code after a block; null if no node can tell. */
export const hasCodeAt = (chain: Chain, fork: Fork, { request }: Step, height: number) =>
  Effect.map(readAt(chain, fork, height, stateRequest("code", request.address, "")), (size) =>
    size == null ? null : BigInt(size) > 0n,
  )

const search = Effect.fnUntraced(function* (chain: Chain, fork: Fork, step: Step) {
  const before = step.before.block.number
  const after = step.after.block.number
  if ((yield* hasCodeAt(chain, fork, step, before)) !== false) return null
  if (!(yield* hasCodeAt(chain, fork, step, after))) return null
  const first = yield* bisectEffect(before, after, (height) =>
    Effect.flatMap(hasCodeAt(chain, fork, step, height), Effect.fromNullishOr),
  ).pipe(Effect.catchTag("NoSuchElementError", () => Effect.succeed(null)))
  if (first === null) return null
  const answer = yield* readAt(chain, fork, first, step.request)
  if (answer === undefined) return null
  const { number, hash, timestamp } = (yield* fork.headers([first]))[0]!
  return { block: { number, hash, timestamp }, answers: { [step.request.key]: answer } }
})

/** Whether the earlier answer is what an address without code gives. */
const wasBlank = ({ before, request: { kind, key } }: Step): boolean =>
  kind === "storage" ? /^0x0+$/.test(before.answers[key] ?? "") : before.answers[key] === "0x"

/**
 * Finds and stores the deployments within these samples' steps. A deployment moves the start of its step, so this must
 * run before the other searches.
 */
export const findDeployments = (chain: Chain, fork: Fork, due: ReadonlyArray<ChangedSample>): Effect.Effect<void> => {
  const searches = due
    // Extremes and mints are counted from sample to sample.
    .filter(({ route: { watched } }) => watched.window === null && !watched.includesMinted)
    .flatMap(({ sample, steps }) =>
      steps
        .filter((step) => step.isChange && wasBlank(step))
        .map((step) => ({ sample, step, what: NOTES.deployment, find: search(chain, fork, step) })),
    )
  return runSearches(chain, TIMEOUT, searches)
}
