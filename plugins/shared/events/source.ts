/* The keys that every network of a stream has, and the source that they configure. */
import { Effect } from "effect"
import type { Schema } from "effect"
import type { Source, SourceRun } from "../../../core/plugin/index.ts"
import { failureOf } from "../blocks/chain.ts"
import { followBlocks } from "../blocks/follow.ts"
import { recheckBlocks, scanBlocks } from "../blocks/scan.ts"
import type { Selector } from "../blocks/written/selection.ts"
import * as Rpc from "../json-rpc/api.ts"
import { between, orElse } from "../json-rpc/index.ts"
import { chainOf, type EventStream, followedChain } from "./chain.ts"
import { CorrectionFinder } from "./corrections.ts"
import { fingerprint, recheckCorrectable } from "./recheck.ts"
import { RenumberingGuard } from "./renumbering.ts"

export const followingFields = {
  start: Rpc.startField(/./).annotateKey({
    description: "The first position of a new network: latest, latest-1000, earliest, a number or a checkpoint.",
  }),
  confirmations: between(0, Number.MAX_SAFE_INTEGER).pipe(orElse(0)).annotateKey({
    description: "How far the stream must be beyond a position before that is read.",
  }),
  poll_interval_ms: Rpc.pollIntervalField(1000),
}

export type Following = Schema.Struct<typeof followingFields>["Type"]

/** A plugin's own client has no nodes to check. */
const NO_NODES = { list: [], confirmChain: () => Effect.void, verify: Effect.void }

/**
 * The source that follows, scans and rechecks a stream for one network.
 *
 * @param first the first position that the stream can have
 */
export const sourceOf = (stream: EventStream, config: Following, first: number): Source<Selector> => {
  const { reads, corrections } = stream
  const chain = chainOf(stream, config.confirmations)
  const finder = typeof corrections === "number" ? new CorrectionFinder(reads, corrections) : undefined

  const follow = (followed: EventStream, run: SourceRun<Selector>) =>
    followBlocks(
      NO_NODES,
      followedChain(followed, config.confirmations, run.resume, finder),
      config.poll_interval_ms,
      run,
    )

  const followUnlessRecreated = Effect.fnUntraced(function* (run: SourceRun<Selector>) {
    const guard = new RenumberingGuard(reads, run)
    yield* guard.storedRefusal
    return yield* follow({ ...stream, reads: guard.reads }, { ...run, emit: guard.emit })
  })

  return {
    start: Rpc.findStart(NO_NODES, config.start, {
      earliest: Effect.succeed(first),
      latest: Effect.mapBoth(chain.head, { onSuccess: ({ latest }) => latest, onFailure: failureOf }),
      hashAt: (position) =>
        Effect.mapBoth(chain.blockAt(position), { onSuccess: ({ hash }) => hash, onFailure: failureOf }),
    }),
    configuredStart: Rpc.configuredStart(config),
    reusable: true,
    run: (run) => (corrections === undefined ? followUnlessRecreated(run) : follow(stream, run)),
    scan: (range) => scanBlocks(chain, range),
    recheck: (request) =>
      finder === undefined
        ? recheckBlocks(chain, request, fingerprint)
        : recheckCorrectable(chain, stream.render, request),
    fingerprint,
    ...(reads.latest && { head: chain.head }),
    ...(corrections === "forks" && { blockAt: chain.blockAt }),
  }
}
