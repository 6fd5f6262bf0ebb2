import { Clock, Effect } from "effect"
import type { CheckedSet } from "../../definitions/check/definitions.ts"
import { type ChainPosition, coverageChangesOf, withCoverageStart } from "../../definitions/watches/coverage.ts"
import { currentPrimary } from "../../plugin/current-primary.ts"
import type { EngineParts } from "./apply.ts"

/** How long a change of watches waits for the heads of their networks. Other changes wait meanwhile. */
const HEAD_TIMEOUT = "2 seconds"

/**
 * The derivations that record where the coverage of some watches begins. The nodes are asked before the watches are stored,
 * so coverage begins after their author's earlier transactions, and before any later one. A node that fails or is
 * behind refuses nothing: the deriver then finds the primary by its time.
 */
export const coverageStartsOf = Effect.fnUntraced(function* (
  { catalog, storage, secondarySources }: EngineParts,
  { watches, networks }: Pick<CheckedSet, "watches" | "networks">,
) {
  const changes = coverageChangesOf(catalog.watches, watches)
  if (changes.length === 0) return []
  const positionOf = Effect.fnUntraced(function* (id: string) {
    const { definition } = networks.find((network) => network.definition.id === id) ?? catalog.networks.get(id)!
    const head = yield* secondarySources.build(definition).pipe(
      Effect.flatMap((source) => Effect.fromNullishOr(source.head)),
      Effect.flatten,
      Effect.flatMap(currentPrimary),
      Effect.scoped,
      Effect.timeout(HEAD_TIMEOUT),
      Effect.catchCause(() => Effect.succeed(null)),
    )
    const position: ChainPosition = { head, read: (yield* storage.pipeline(id))?.committed?.primary ?? null }
    return [id, position] as const
  })
  const ids = new Set(changes.map(({ network }) => network))
  const positions = new Map(yield* Effect.forEach(ids, positionOf, { concurrency: "unbounded" }))
  const now = yield* Clock.currentTimeMillis
  return changes.map((change) => withCoverageStart(catalog.watches, change, positions.get(change.network)!, now))
})
