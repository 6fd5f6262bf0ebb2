import { type Cursor, isAfter } from "../../../../../core/plugin/index.ts"
import type { ReadBatch } from "../../reading/batches.ts"
import type { Range } from "../../reading/range-reads.ts"
import type { Routing } from "../../routing/routing.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { identityOf, type LogIdentity, newLogs } from "../../wire/log-identity.ts"
import { cursorOfLog, FIRST_LOG, type Log } from "../../wire/logs.ts"

export interface EmittedRange extends Range {
  /**
   * The routing with which the blocks were read. It is null for blocks that an earlier run emitted, which are audited
   * with the current interests.
   */
  readonly routing: Routing | null
  /** The known hashes, always including that of the last block. */
  readonly hashes: ReadonlyMap<number, string>
  /** The cursor after which the batch began. Logs at or before it belong to an earlier batch. */
  readonly after: Cursor
  /** The emitted logs by block; null if an earlier run emitted them. */
  readonly seen: ReadonlyMap<number, ReadonlyArray<LogIdentity>> | null
  /** The node that returned the logs. */
  readonly by: RpcNode | null
}

/** The next blocks to compare, all from one emitted range. */
export interface DueBlocks extends Range {
  readonly piece: EmittedRange
}

/** How many blocks the queue holds. A single range may exceed this. */
const CAPACITY = 1024

const positionOf = (block: number, index: number): number => block * 2 ** 22 + index

/** The logs that were not emitted with their blocks, however their node numbers them. */
export const unemittedLogs = ({ seen }: EmittedRange, logs: ReadonlyArray<Log>): ReadonlyArray<Log> =>
  [...Map.groupBy(logs, ({ block }) => block)].flatMap(([block, own]) => newLogs(seen?.get(block) ?? [], own))

/** Describes an emitted batch that began at `from`. */
export const emittedRange = (
  { batch, selected, logs, by, routing }: ReadBatch,
  from: number,
  after: Cursor,
): EmittedRange => {
  const positions = new Set<number>()
  for (const { cursor } of selected)
    if (cursor.secondary >= FIRST_LOG) positions.add(positionOf(cursor.primary, cursor.secondary - FIRST_LOG))
  // A run that resumes inside a block does not emit the first logs of that block again.
  const emitted = logs.filter(
    (log) => positions.has(positionOf(log.block, log.index)) || !isAfter(cursorOfLog(log), after),
  )
  const seen = new Map(
    [...Map.groupBy(emitted, ({ block }) => block)].map(([block, own]) => [block, own.map(identityOf)]),
  )
  return {
    from,
    to: batch.upTo.primary,
    routing,
    hashes: new Map(batch.resume.map(({ primary, hash }) => [primary, hash])),
    after,
    seen,
    by,
  }
}

/** The emitted blocks that are still to be audited, in order. */
export class AuditQueue {
  readonly #pieces: Array<EmittedRange> = []
  /** How many blocks of the oldest range in the queue have been audited. */
  #done = 0
  #blocks = 0

  add(piece: EmittedRange): void {
    this.#pieces.push(piece)
    this.#blocks += piece.to - piece.from + 1
  }

  /** The first block that is still to be audited, if there is one. */
  get first(): number | undefined {
    return this.#pieces[0] && this.#pieces[0].from + this.#done
  }

  get isFull(): boolean {
    return this.#pieces.length > 1 && this.#blocks > CAPACITY
  }

  /** Up to `most` next blocks, none after `highest`; null if there are none. */
  next(most: number, highest: number): DueBlocks | null {
    const piece = this.#pieces[0]
    if (piece === undefined) return null
    const from = piece.from + this.#done
    const to = Math.min(piece.to, from + most - 1, highest)
    return to < from ? null : { piece, from, to }
  }

  /** Marks these blocks as done. */
  advance({ piece, from, to }: DueBlocks): void {
    if (this.#pieces[0] !== piece) return
    const blocks = to - from + 1
    this.#done += blocks
    this.#blocks -= blocks
    if (piece.from + this.#done <= piece.to) return
    this.#pieces.shift()
    this.#done = 0
  }

  /** Drops the oldest pieces until there is capacity, and returns their blocks. */
  dropOldest(): ReadonlyArray<DueBlocks> {
    const dropped: Array<DueBlocks> = []
    while (this.isFull) {
      const due = this.next(Infinity, Infinity)!
      this.advance(due)
      dropped.push(due)
    }
    return dropped
  }
}
