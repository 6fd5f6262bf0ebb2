import { hash } from "node:crypto"
import { Effect } from "effect"
import { newestOf } from "../../../../rules/gates/emission.ts"
import { type Cursor, isAfter } from "../../../../model/cursor.ts"
import { encodePayload, type Match } from "../../../../model/sink-event.ts"
import { merge } from "../../../../model/ranges.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { COMMIT_SIZE } from "../../../../flow/pipeline/chunks.ts"
import type { Backfill, BackfilledMatch, BackfillStep, UnreadRange } from "../../../../storage/storage.ts"
import type { Capacity } from "./stepper.ts"

type Emissions = BackfillStep["emissions"]

export const FIRST_PIECE = 4

/**
 * How many matches the next piece has. A live match waits at its sink behind one piece, so a slow sink gets single
 * matches. Otherwise pieces double until they fill a transaction. The time that the last piece took does not count,
 * because on a busy machine it is long for any size, and small pieces only add to the work.
 */
export const nextPieceSize = (size: number, { isSinkSlow }: Capacity): number =>
  isSinkSlow ? 1 : Math.min(COMMIT_SIZE, 2 * size)

/** The most ranges of unread blocks. Beyond it, the last range includes the readable blocks in between. */
const MAX_SKIPPED = 100

const MAX_PROBLEMS = 10

/** Collects what a backtest reports into the pieces that a backfill stores. */
export class Pieces {
  readonly #job: Backfill
  readonly #to: Cursor
  #size = FIRST_PIECE
  #ready: Array<ReadonlyArray<BackfilledMatch>> = []
  #count = 0
  /** The last emission, which may get more members. */
  #open: { readonly id: string | null; readonly members: Array<BackfilledMatch> } | null = null
  /** The emission that did not fit, and begins the next piece. */
  #rest: ReadonlyArray<BackfilledMatch> | null = null
  #skipped: ReadonlyArray<UnreadRange>
  #problems: ReadonlyArray<string>

  /**
   * Continues with the skipped ranges and problems that the job has stored.
   * @param to where the scan ends. It reads whole blocks, so it may find more.
   */
  constructor(job: Backfill, to: Cursor) {
    this.#job = job
    this.#to = to
    this.#skipped = job.findings.skipped
    this.#problems = job.findings.problems
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  get findings() {
    return { skipped: this.#skipped, problems: this.#problems }
  }

  /** Adds a match. If that fills a piece, it returns the primary with which the next one begins. Call `take` then. */
  add(member: BackfilledMatch, emission: string | null): number | null {
    if (emission !== null && emission === this.#open?.id) {
      this.#open.members.push(member)
      return null
    }
    const next = this.#close(true)
    this.#open = { id: emission, members: [member] }
    return next
  }

  /** Closes the open emission, because all that was added is complete, and notes the problems so far. */
  pass(problems: ReadonlyArray<string>): void {
    this.#close(false)
    this.#problems = [...new Set([...this.#job.findings.problems, ...problems])].slice(0, MAX_PROBLEMS)
  }

  skip({ from, to, reason }: Omit<UnreadRange, "monitor">): void {
    this.#skipped = merge([...this.#skipped, { from, to, reason }], MAX_SKIPPED)
  }

  take(): Emissions {
    const piece = this.#ready
    this.#ready = this.#rest === null ? [] : [this.#rest]
    this.#count = this.#rest?.length ?? 0
    this.#rest = null
    return piece
  }

  /** Sets the size of the next piece. */
  adapt(capacity: Capacity): void {
    this.#size = nextPieceSize(this.#size, capacity)
  }

  #close(mayCut: boolean): number | null {
    if (this.#open === null) return null
    const { members } = this.#open
    this.#open = null
    const cursor = newestOf(members)
    if (cursor.primary < this.#job.next || (!members[0]!.isStored && isAfter(cursor, this.#to))) return null
    // Only a large block is divided, so that a cancelled backfill can be continued with a whole one.
    const isNewBlock = this.#count > 0 && cursor.primary > newestOf(this.#ready.at(-1)!).primary
    if (mayCut && this.#count >= (isNewBlock ? this.#size : COMMIT_SIZE)) {
      this.#rest = members
      return cursor.primary
    }
    this.#ready.push(members)
    this.#count += members.length
    return null
  }
}

/**
 * Gives a backfill's resolving match a new id if an earlier revision or backfill has stored another match under its id.
 * Otherwise storage would drop the resolution.
 */
export const withOwnResolutions = Effect.fnUntraced(function* ({ network, monitor }: Backfill, emissions: Emissions) {
  const resolving = emissions
    .flat()
    .flatMap(({ alert, cursor }) => (alert?.status === "resolved" ? cursor.primary : []))
  if (resolving.length === 0) return emissions
  const { storage } = yield* OwnedNetwork
  const payloads = yield* storage.payloads(network, Math.min(...resolving), Math.max(...resolving), [monitor])
  const stored = new Map(payloads.map((payload): Match => JSON.parse(payload)).map((match) => [match.id, match]))
  return emissions.map((members) =>
    members.map((match) => {
      const { alert, event } = match
      const other = stored.get(match.id)
      if (alert?.status !== "resolved" || other === undefined || other.alert?.id === alert.id) return match
      const id = hash("sha256", JSON.stringify(["resolved by", match.id, alert.id]), "hex")
      return { ...match, id, payload: encodePayload({ id, monitor, network, event, alert }) }
    }),
  )
})
