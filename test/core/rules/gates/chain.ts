import { Effect, Latch, Schema, Stream } from "effect"
import { type Cursor, endOf, isAfter, nextOf } from "../../../../core/model/cursor.ts"
import {
  type Anchor,
  type BlockTime,
  type InterestSet,
  type SourceBatch,
  type SourceEvent,
  SourcePlugin,
  SourceUnavailable,
} from "../../../../core/plugin/index.ts"

export interface Reading {
  readonly key: string
  readonly value: number
  /** The secondary of its cursor. By default all readings of a block share one, like samples. */
  readonly at?: number
}

/** Blocks with times, and a source that emits every reading to every monitor. Block 0 has the time 0. */
export class TimedChain {
  readonly blocks = [{ primary: 0, hash: "0", time: 0, readings: [] as ReadonlyArray<Reading> }]
  /** Blocks per batch. */
  range = 1000
  /** The blocks that are reported as skipped for every monitor. */
  isSkipped = (_primary: number) => false
  #made = 0
  readonly #grown = Latch.makeUnsafe(false)

  get head(): number {
    return this.blocks.length - 1
  }

  add(seconds: number, readings: ReadonlyArray<Reading> = []): void {
    this.blocks.push({ primary: this.blocks.length, hash: `${++this.#made}`, time: seconds * 1000, readings })
    this.#grown.openUnsafe()
  }

  readonly blockAt = (primary: number, end?: Anchor): Effect.Effect<BlockTime, SourceUnavailable> =>
    Effect.suspend(() =>
      end === undefined || this.blocks[end.primary]?.hash === end.hash
        ? Effect.succeed(this.blocks[primary]!)
        : Effect.fail(new SourceUnavailable({ reason: "the chain has changed" })),
    )

  /** @param isSeen whether a monitor gets a reading */
  batch(
    after: Cursor,
    to: number,
    { version, interests }: InterestSet<unknown>,
    isSeen: (reading: Reading, monitor: string) => boolean = () => true,
  ): SourceBatch {
    const blocks = this.blocks.slice(nextOf(after), to + 1)
    const ids = interests.map(({ id }) => id)
    const events = blocks.flatMap(({ primary, hash, time, readings }) =>
      readings.map((reading, place): SourceEvent => ({
        cursor: { primary, secondary: reading.at ?? 1 },
        index: 0,
        interests: ids.filter((id) => isSeen(reading, id)),
        time,
        fields: () => ({ key: reading.key, value: BigInt(reading.value), hash, place }),
      })),
    )
    return {
      events: events.filter(({ cursor }) => isAfter(cursor, after)),
      upTo: endOf(to),
      times: [this.blocks[to]!],
      resume: blocks.map(({ primary, hash }) => ({ primary, hash })),
      interests: version,
      skipped: blocks
        .filter(({ primary }) => this.isSkipped(primary))
        .flatMap(({ primary }) =>
          ids.map((interest) => ({ interest, from: primary, to: primary, count: 1, reason: "unreadable" })),
        ),
    }
  }

  readonly plugin = SourcePlugin.make({
    name: "timed",
    config: Schema.Struct({}),
    selector: Schema.Struct({ samples: Schema.optionalKey(Schema.Boolean) }),
    blockTimes: true,
    describe: (selector) => ({
      ...selector,
      fields: {
        kind: "record",
        fields: {
          key: { kind: "string" },
          value: { kind: "int" },
          hash: { kind: "string" },
          place: { kind: "number" },
        },
      },
      identity: ["hash", "place"],
    }),
    make: () =>
      Effect.succeed({
        start: Effect.succeed(endOf(0)),
        blockAt: this.blockAt,
        scan: ({ from, to, interests }) => Stream.succeed(this.batch(endOf(from - 1), to, interests)),
        recheck: ({ from, to, interests }) =>
          Stream.succeed({ to, batch: this.batch(endOf(from - 1), to, interests), problem: null }),
        run: (run) =>
          Effect.gen({ self: this }, function* () {
            for (let after = run.resume.cursor; ;) {
              this.#grown.closeUnsafe()
              if (nextOf(after) > this.head) yield* this.#grown.await
              yield* run.head(endOf(this.head))
              const batch = this.batch(after, Math.min(this.head, nextOf(after) + this.range - 1), yield* run.interests)
              after = batch.upTo
              yield* run.emit(batch)
              if ((run.waits?.() ?? []).length > 0) yield* run.confirm!({ latest: after.primary })
            }
          }),
      }),
  })
}
