/*
 * Stores where the audit stands. Every batch moves one record to just before the first block that is not audited, so no
 * block is committed without the note that its audit is owed. The audit's finds are committed before the batch that passes
 * them, so a crash can only repeat some blocks.
 *
 * A rollback to before that record deletes it, and rightly so: all blocks that are left have been audited.
 */
import type { Anchor, RecordId, Resume, SourceBatch } from "../../../../../core/plugin/index.ts"
import { nextOf, startOf } from "../../../../../core/plugin/index.ts"
import { RECORDS } from "../../stored.ts"

const POSITION: RecordId = { key: RECORDS.auditPosition.key(), value: RECORDS.auditPosition.encode("receipts") }

const BEGUN: RecordId = { key: RECORDS.auditBegun.key(), value: RECORDS.auditBegun.encode("begun") }

export class AuditPosition {
  readonly #resume: Resume
  #hasBegun: boolean

  constructor(resume: Resume) {
    this.#resume = resume
    this.#hasBegun = resume.records.some(({ key }) => key === BEGUN.key)
  }

  get hasBegun(): boolean {
    return this.#hasBegun
  }

  /**
   * The first block that earlier runs have not audited. Nothing is stored if the audit was off or idle until now, or ran under
   * 0.6.0 or an earlier release. It then begins with the journal, before which pruned matches would look new.
   */
  firstOwed(oldest: Anchor): number {
    const { records, cursor, depth, start } = this.#resume
    const first = this.#hasBegun
      ? nextOf(records.find(({ key }) => key === POSITION.key)?.cursor ?? cursor)
      : Math.max(oldest.primary, nextOf(cursor) - depth)
    return Math.max(first, nextOf(start ?? startOf(0)))
  }

  /** The records that move the position before a block, or that remove it if no block is owed. */
  moveTo(block: number | undefined): Required<Pick<SourceBatch, "records" | "forget">> {
    const hadBegun = this.#hasBegun
    this.#hasBegun = block !== undefined
    if (block === undefined) return { records: [], forget: hadBegun ? [POSITION, BEGUN] : [] }
    const begun = hadBegun ? [] : [{ ...BEGUN, cursor: startOf(0) }]
    return { records: [{ ...POSITION, cursor: startOf(block) }, ...begun], forget: [] }
  }
}
