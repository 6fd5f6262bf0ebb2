/* The keys that every network of a stream has, and the source that they configure. */
import { Effect } from "effect"
import type { Schema } from "effect"
import type { JsonObject, Source } from "../../../core/plugin/index.ts"
import { failureOf } from "../blocks/chain.ts"
import { followBlocks } from "../blocks/follow.ts"
import { recheckBlocks, scanBlocks } from "../blocks/scan.ts"
import type { Selector } from "../blocks/written/selection.ts"
import * as Rpc from "../json-rpc/api.ts"
import { between, orElse } from "../json-rpc/index.ts"
import { chainOf, type EventStream, followedChain } from "./chain.ts"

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
 * Recognises an event whose id has changed, because an earlier event of its position was deleted or is now left out, or
 * because its page was corrected too late for a retraction. So it leaves out the page's hash.
 */
const fingerprint = ({ block, ...own }: JsonObject) =>
  JSON.stringify([(block as JsonObject | undefined)?.["number"], own])

/**
 * The source that follows, scans and rechecks a stream for one network.
 *
 * @param first the first position that the stream can have
 */
export const sourceOf = (stream: EventStream, config: Following, first: number): Source<Selector> => {
  const chain = chainOf(stream, config.confirmations)
  return {
    start: Rpc.findStart(NO_NODES, config.start, {
      earliest: Effect.succeed(first),
      latest: Effect.mapBoth(chain.head, { onSuccess: ({ latest }) => latest, onFailure: failureOf }),
      hashAt: (position) =>
        Effect.mapBoth(chain.blockAt(position), { onSuccess: ({ hash }) => hash, onFailure: failureOf }),
    }),
    configuredStart: Rpc.configuredStart(config),
    reusable: true,
    run: (run) =>
      followBlocks(NO_NODES, followedChain(stream, config.confirmations, run.resume), config.poll_interval_ms, run),
    scan: (range) => scanBlocks(chain, range),
    recheck: (request) => recheckBlocks(chain, request, fingerprint),
    fingerprint,
    ...(stream.reads.latest && { head: chain.head }),
    ...(stream.corrections === "forks" && { blockAt: chain.blockAt }),
  }
}
