import { Effect, Schedule } from "effect"
import { backoffSchedule } from "../../../base/backoff.ts"
import type { BlockTime } from "../../../model/block-time.ts"
import type { NetworkStatus } from "../../ownership/status.ts"
import { type SourceError, SourceRefused } from "../../../plugin/contract/error.ts"
import type { Anchor, Source, SourceBatch } from "../../../plugin/contract/source.ts"
import { StaleBatch } from "../stale-batch.ts"

const backoff = backoffSchedule(250, 10_000).pipe(Schedule.jittered)

const forkGone = (block: number) =>
  new StaleBatch({ block, message: `block ${block} was replaced while a gate read the times of the blocks before it` })

/** The times of the blocks of the current batch. The source is asked for those that the batch does not tell. */
export class BlockTimes {
  /** The newest source, so that a read that keeps failing uses the nodes of an edited network. */
  source: Pick<Source<unknown>, "blockAt"> = {}
  readonly #status: NetworkStatus
  #known = new Map<number, BlockTime>()
  /** The last answer of `atOrNext`. It may be of another fork or block, so `at` must not use it. */
  #start: BlockTime | undefined
  #end: Anchor | undefined

  constructor(status: NetworkStatus) {
    this.#status = status
  }

  /** Moves on to a batch. The primary before it stays known, because clocks start there. */
  next({ times = [] }: SourceBatch, before: number): void {
    this.#end = times.at(-1)
    const last = this.#known.get(before)
    this.#known = new Map(times.map((block) => [block.primary, block]))
    if (last !== undefined) this.#known.set(before, last)
  }

  /**
   * Returns the time and hash of a block, which a match may name. It waits until the source answers from the fork of
   * `end`, by default the batch's.
   */
  readonly at = (primary: number, end = this.#end): Effect.Effect<BlockTime, StaleBatch> => {
    const read = this.#read(primary, end).pipe(Effect.catch((error) => this.#goneOrFail(end, error)))
    return Effect.flatMap(this.#untilRead(read), (found) =>
      found instanceof StaleBatch ? Effect.fail(found) : Effect.succeed(found),
    ).pipe(Effect.tap((block) => Effect.sync(() => this.#known.set(primary, block))))
  }

  /**
   * Returns the time of a block, or else of the next one, because the nodes may lack the block before the network's
   * start.
   */
  atOrNext(primary: number): Effect.Effect<BlockTime> {
    if (this.#start?.primary === primary) return Effect.succeed(this.#start)
    const read = Effect.retry(this.#read(Math.max(primary, 0)), { schedule: backoff, times: 5 })
    return this.#untilRead(read.pipe(Effect.catch(() => this.#read(primary + 1)))).pipe(
      Effect.map((block) => (this.#start = { ...block, primary })),
    )
  }

  /**
   * Decides what a failed read of a block means. It gives `StaleBatch` if a fork has replaced the block `end`, which a
   * retry cannot fix, and otherwise fails with the read's error.
   */
  #goneOrFail(end: Anchor | undefined, error: SourceError): Effect.Effect<StaleBatch, SourceError> {
    if (end === undefined || this.source.blockAt === undefined) return Effect.fail(error)
    return this.source.blockAt(end.primary).pipe(
      Effect.mapError(() => error),
      Effect.flatMap(({ hash }) => (hash === end.hash ? Effect.fail(error) : Effect.succeed(forkGone(end.primary)))),
    )
  }

  #read(primary: number, end?: Anchor): Effect.Effect<BlockTime, SourceError> {
    return Effect.suspend(() => {
      const known = this.#known.get(primary)
      if (known !== undefined) return Effect.succeed(known)
      return (
        this.source.blockAt?.(primary, end) ?? Effect.fail(new SourceRefused({ reason: "the source has no blockAt" }))
      )
    })
  }

  #untilRead<A>(read: Effect.Effect<A, SourceError>): Effect.Effect<A> {
    let shown: string | null = null
    return read.pipe(
      Effect.tapError(({ reason }) => {
        const isNew = shown === null
        shown = `a gate waits for the time of a block: ${reason}`
        this.#status.source = shown
        return isNew ? Effect.logWarning(`${shown}; retrying`) : Effect.void
      }),
      Effect.retry(backoff),
      Effect.orDie,
      Effect.ensuring(
        Effect.sync(() => {
          if (this.#status.source === shown) this.#status.source = null
        }),
      ),
    )
  }
}
