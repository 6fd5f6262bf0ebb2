import { Effect, Schedule } from "effect"
import type { NetworkStatus } from "../../delivery/status.ts"
import type { BlockTime } from "../../model/block-time.ts"
import { type SourceError, SourceRefused } from "../../plugin/error.ts"
import type { Source, SourceBatch } from "../../plugin/source.ts"

const backoff = Schedule.min([Schedule.exponential("250 millis"), Schedule.spaced("10 seconds")]).pipe(
  Schedule.jittered,
)

/** The times of the blocks of the current batch. The source is asked for those that the batch does not tell. */
export class BlockTimes {
  /** The newest source, so that a read that keeps failing uses the nodes of an edited network. */
  source: Pick<Source<unknown>, "blockAt"> = {}
  readonly #status: NetworkStatus
  #known = new Map<number, BlockTime>()

  constructor(status: NetworkStatus) {
    this.#status = status
  }

  /** Moves on to a batch. The primary before it stays known, because clocks start there. */
  next({ times = [] }: SourceBatch, before: number): void {
    const last = this.#known.get(before)
    this.#known = new Map(times.map((block) => [block.primary, block]))
    if (last !== undefined) this.#known.set(before, last)
  }

  /** Waits until the source answers. */
  readonly at = (primary: number): Effect.Effect<BlockTime> => this.#untilRead(this.#read(primary))

  /** Falls back to the next block, because the nodes may lack the one before the network's start. */
  atOrNext(primary: number): Effect.Effect<BlockTime> {
    const read = Effect.retry(this.#read(Math.max(primary, 0)), { schedule: backoff, times: 5 })
    return this.#untilRead(read.pipe(Effect.catch(() => this.#read(primary + 1)))).pipe(
      Effect.tap((block) => Effect.sync(() => this.#known.set(primary, { ...block, primary }))),
    )
  }

  #read(primary: number): Effect.Effect<BlockTime, SourceError> {
    return Effect.suspend(() => {
      const known = this.#known.get(primary)
      if (known !== undefined) return Effect.succeed(known)
      const read =
        this.source.blockAt?.(primary) ?? Effect.fail(new SourceRefused({ reason: "the source has no blockAt" }))
      return Effect.tap(read, (block) => Effect.sync(() => this.#known.set(primary, block)))
    })
  }

  #untilRead(read: Effect.Effect<BlockTime, SourceError>): Effect.Effect<BlockTime> {
    let shown: string | null = null
    return read.pipe(
      Effect.tapError(({ reason }) => {
        const isNew = shown === null
        shown = `an absence gate waits for the time of a block: ${reason}`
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
