/*
 * Notices a stream that was recreated, so that its positions have begun again. Its `latest` first falls, as that of a lagging
 * replica does. So when `latest` has risen again, the last page that was emitted must still have the same events.
 *
 * For example, a network has read up to position 10, and `latest` falls to 2. The network waits. When `latest` is 10 again,
 * it reads page 10. If that has other events, the new pages 1 to 10 were skipped, and the network is refused.
 *
 * The check needs a `latest`, no `corrections`, and a page at that position in the new stream. It can also miss a stream that was
 * recreated while the network was down.
 *
 * The page and the outcome are records at the network's cursor, so they survive a restart, and a rewind deletes them.
 */
import { isDeepStrictEqual } from "node:util"
import { Effect, Result } from "effect"
import type { Cursor, RecordId, SourceBatch, SourceError, SourceRun } from "../../../core/plugin/index.ts"
import { revisionOf, SourceRefused } from "../../../core/plugin/index.ts"
import { RENUMBERED_ADVICE } from "../blocks/chain.ts"
import type { Selector } from "../blocks/written/selection.ts"
import { readKept } from "./expiry.ts"
import { type Position, textOf } from "./pages.ts"
import type { Reads } from "./reads.ts"
import { type LastPage, RECORDS } from "./stored.ts"

/** How many of a page's last events are compared. Their checksums must fit into a record's 1,000 characters. */
const COMPARED_EVENTS = 20

const KEY = RECORDS.lastPage.key()
const RECREATED = RECORDS.recreated.key()

/** A checksum that ignores the order of keys. It is empty for an event that JSON cannot hold, which must not stop the network. */
const checksumOf = (raw: unknown): string =>
  Result.try(() => revisionOf(JSON.parse(textOf(raw)))).pipe(Result.getOrElse(() => ""))

const checksumsOf = ({ events }: Position): ReadonlyArray<string> =>
  events.slice(-COMPARED_EVENTS).map(({ raw }) => checksumOf(raw))

/** Whether a position has the events that it had. The oldest of its rows may have expired. */
const hasSameEvents = (now: Position, before: LastPage): boolean => {
  const checksums = checksumsOf(now)
  if (checksums.length === 0) return before.checksums.length === 0
  return isDeepStrictEqual(checksums, before.checksums.slice(-checksums.length))
}

const refusalOf = (position: number) =>
  new SourceRefused({
    reason:
      `the stream has begun again, for position ${position} has other events than before, so its new events up to there ` +
      `were skipped; ${RENUMBERED_ADVICE}. A rewind to an earlier position also ends this refusal, but retracts the ` +
      "old stream's matches after that position",
  })

/** Guards one run of a stream without corrections. The run must use this guard's `reads` and `emit`. */
export class RenumberingGuard {
  readonly #reads: Reads
  readonly #run: SourceRun<Selector>
  #cursor: Cursor
  #lastPage: LastPage | undefined
  /** The stored records, which the next one replaces. */
  #stored: ReadonlyArray<RecordId>
  /** The positions of the last answer, from which the next batch is made. */
  #answer: ReadonlyArray<Position> = []

  constructor(reads: Reads, run: SourceRun<Selector>) {
    this.#reads = reads
    this.#run = run
    this.#cursor = run.resume.cursor
    this.#stored = run.resume.records.filter(({ key }) => key === KEY)
    const [record] = this.#stored
    this.#lastPage = record && RECORDS.lastPage.decode(record.value)
  }

  /** Fails if an earlier run has found that the stream was recreated. */
  get storedRefusal(): Effect.Effect<void, SourceRefused> {
    const record = this.#run.resume.records.find(({ key }) => key === RECREATED)
    return record === undefined ? Effect.void : refusalOf(RECORDS.recreated.decode(record.value))
  }

  /** The plugin's reads, with a `latest` that refuses to pass a page which has changed. */
  get reads(): Reads {
    const { after, latest } = this.#reads
    // Without `latest`, a fall cannot be seen.
    if (latest === undefined) return this.#reads
    return {
      after: (position, wanted) =>
        Effect.map(after(position, wanted), (answer) => {
          this.#answer = answer
          return answer
        }),
      latest: Effect.tap(latest, (newest) => this.#check(newest)),
    }
  }

  /** Emits a batch together with the record of its last page. */
  readonly emit = (batch: SourceBatch): Effect.Effect<void> =>
    Effect.suspend(() => {
      const page = this.#answer.findLast(({ number }) => number <= batch.upTo.primary)
      this.#answer = []
      this.#cursor = batch.upTo
      if (page === undefined) return this.#run.emit(batch)
      return this.#emitWith(batch, { position: page.number, checksums: checksumsOf(page), state: "read" })
    })

  #emitWith(batch: SourceBatch, lastPage: LastPage): Effect.Effect<void> {
    const forget = this.#stored
    const records = [{ key: KEY, value: RECORDS.lastPage.encode(lastPage), cursor: batch.upTo }]
    this.#lastPage = lastPage
    this.#stored = records
    return this.#run.emit({ ...batch, records, forget })
  }

  /** A batch that only carries records. */
  get #emptyBatch(): Effect.Effect<SourceBatch> {
    return Effect.map(this.#run.interests, ({ version }) => ({
      events: [],
      upTo: this.#cursor,
      resume: [],
      interests: version,
    }))
  }

  #store(lastPage: LastPage): Effect.Effect<void> {
    return Effect.flatMap(this.#emptyBatch, (batch) => this.#emitWith(batch, lastPage))
  }

  readonly #check = Effect.fnUntraced(function* (
    this: RenumberingGuard,
    newest: number,
  ): Effect.fn.Return<void, SourceError> {
    const lastPage = this.#lastPage
    if (lastPage === undefined) return
    const { position, state } = lastPage
    if (newest < position) {
      if (state === "read") yield* this.#store({ ...lastPage, state: "fallen" })
      return
    }
    if (state === "read") return

    const { positions } = yield* readKept(this.#reads, { from: position, mayExpireUpTo: position, wanted: 1 })
    const [now] = positions
    const isReplaced = now?.number === position && !hasSameEvents(now, lastPage)
    if (!isReplaced) return yield* this.#store({ ...lastPage, state: "read" })
    const records = [{ key: RECREATED, value: RECORDS.recreated.encode(position), cursor: this.#cursor }]
    yield* this.#run.emit({ ...(yield* this.#emptyBatch), records, forget: this.#stored })
    return yield* refusalOf(position)
  })
}
