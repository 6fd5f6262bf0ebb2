import { type Cursor, isAfter } from "../../model/cursor.ts"
import type { SourceBatch } from "../../plugin/source.ts"

/** Which revision of the lists a run has read its batches with. A revision is the number of an entry in their log. */
export class Revisions {
  /** The first version of the interests with each revision. */
  #versions = [{ version: 0, revision: 0 }]
  /** The end of the last batch of each revision. What earlier runs have read counts as read without any entry. */
  #batches: Array<{ readonly revision: number; upTo: Cursor }>

  constructor(resume: Cursor) {
    this.#batches = [{ revision: 0, upTo: resume }]
  }

  get published(): number {
    return this.#versions.at(-1)!.revision
  }

  /** The revision of the last batch. Later batches have none before it. */
  get emitted(): number {
    return this.#batches.at(-1)!.revision
  }

  publish(version: number, revision: number): void {
    this.#versions.push({ version, revision })
  }

  /** The revision that a version of the interests was published with. */
  of(interests: number): number {
    return this.#versions.findLast(({ version }) => version <= interests)?.revision ?? 0
  }

  onEmitted({ interests, upTo }: SourceBatch): void {
    const last = this.#batches.at(-1)!
    // A batch that only stores records may have a newer version than the ranges that were read ahead.
    if (!isAfter(upTo, last.upTo)) return
    while (this.#versions.length > 1 && this.#versions[1]!.version <= interests) this.#versions.shift()
    const { revision } = this.#versions[0]!
    if (revision === last.revision) last.upTo = upTo
    else this.#batches.push({ revision, upTo })
  }

  /** The last primary that was emitted without an entry. */
  lastWithout(seq: number): number {
    return this.#batches.findLast(({ revision }) => revision < seq)!.upTo.primary
  }

  /** Keeps only what `lastWithout` needs for the entries after this one. */
  forgetBefore(seq: number): void {
    this.#batches = this.#batches.slice(this.#batches.findLastIndex(({ revision }) => revision <= seq))
  }
}
