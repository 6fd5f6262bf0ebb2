import { Effect, Stream } from "effect"
import { withAnswers } from "../../../flow/pipeline/answers.ts"
import type { PrimaryRange } from "../../../model/ranges.ts"
import { SourceUnavailable } from "../../../plugin/contract/error.ts"
import type { Anchor, InterestSet, Source, SourceBatch } from "../../../plugin/contract/source.ts"
import { StoredFork } from "../../../plugin/fork-proof.ts"
import { checked } from "../../../plugin/guard/shape.ts"
import { maybeIdentifier } from "../../../plugin/guard/source-shapes.ts"
import type { RunningSource } from "../network-condition.ts"

/** The hash of each primary in which a batch has events. A primary is left out if the batch does not tell its hash. */
export const eventAnchorsOf = ({ events, resume, hashOf }: SourceBatch): ReadonlyArray<Anchor> => {
  const hashes = new Map(resume.map(({ primary, hash }) => [primary, hash]))
  const primaries = new Set(events.map(({ cursor }) => cursor.primary))
  return [...primaries].flatMap((primary) => {
    const hash = hashes.get(primary) ?? checked("the result of hashOf", maybeIdentifier, hashOf?.(primary))
    return hash == null ? [] : [{ primary, hash }]
  })
}

/**
 * Scans past blocks, and passes on each batch once it is proven to be on the fork of the `stored` hashes. The node is
 * asked only about batches with events, because the others lead to no match.
 */
export const scanOnFork = (
  source: Source<unknown>,
  stored: ReadonlyArray<Anchor>,
  request: Parameters<Source<unknown>["scan"]>[0],
) => {
  const fork = new StoredFork(stored)
  return Stream.tap(source.scan(request), (batch) =>
    fork.prove([...batch.resume, ...eventAnchorsOf(batch)], batch.events.length > 0 ? source.blockAt : undefined),
  )
}

/**
 * Reads committed blocks again with the network's own source, and so within its rate limit, and gives `take` each batch
 * that is on the network's fork. Another fork counts as an outage, because it ends once the network has followed.
 */
export const readPastBlocks = Effect.fnUntraced(function* <E, R>(
  { source, recorded }: RunningSource,
  { from, to }: PrimaryRange,
  interests: InterestSet<unknown>,
  take: (batch: SourceBatch) => Effect.Effect<unknown, E, R>,
) {
  const { anchors, records } = yield* recorded
  yield* withAnswers((answers) =>
    scanOnFork(source, anchors, { from, to, interests, records, answers }).pipe(
      Stream.catchTag("OtherFork", ({ primary }) =>
        Stream.fail(new SourceUnavailable({ reason: `block ${primary} is not the one that the network read` })),
      ),
      Stream.runForEach(take),
    ),
  )
})
