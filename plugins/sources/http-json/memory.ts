import { compareCursors, type Cursor, type RecordId, type SourceRecord } from "../../../core/plugin/index.ts"
import type { TryDecode } from "../../shared/unreadable.ts"
import { RECORDS } from "./stored.ts"

const DAY_MS = 86_400_000

/**
 * How long an entry is kept after its last write. An unchanged one is written only once a day, so this is a day more
 * than the promised 30.
 */
const KEEP_MS = 31 * DAY_MS

/** The most entries of a network. An element that two monitors follow has two. */
const MAX_ENTRIES = 200_000

/** The length of the numbered parts in which a text is stored, because a record holds up to 1,000 characters. */
const PART = 990

export interface Entry {
  /** What is remembered. It is ASCII, so that it can be split anywhere. */
  readonly text: string
  readonly cursor: Cursor
}

const recordsOf = (key: string, { text, cursor }: Entry): Array<SourceRecord> =>
  Array.from({ length: Math.floor(text.length / PART) + 1 }, (_, i) => ({
    key: RECORDS.part.key({ entry: key }),
    value: RECORDS.part.encode({ index: i, text: text.slice(i * PART, (i + 1) * PART) }),
    cursor,
  }))

/**
 * What earlier answers held, as a map that is stored in source records. An entry has the cursor of its event, so both
 * are committed together. The records that it replaces are deleted by a later batch: until then, the newest counts.
 */
export class Memory {
  /** The entries by key, oldest first. */
  readonly #entries = new Map<string, Entry>()
  readonly #unsaved: Array<SourceRecord> = []
  readonly #obsolete: Array<RecordId> = []
  readonly #listed = new Set<string>()
  readonly #unreadable: Array<RecordId> = []
  readonly #tryDecode: TryDecode

  constructor(records: ReadonlyArray<SourceRecord>, tryDecode: TryDecode) {
    this.#tryDecode = tryDecode
    const sorted = records.toSorted((a, b) => compareCursors(a.cursor, b.cursor) || (a.value < b.value ? -1 : 1))
    const readable: Array<SourceRecord> = []
    for (const { key, value, cursor } of sorted) {
      const part = tryDecode(key, cursor.primary, () => RECORDS.part.decode(value))
      if (part === null) {
        this.#unreadable.push({ key, value })
        continue
      }
      readable.push({ key, value, cursor })
      const before = this.#entries.get(key)
      const start = before !== undefined && compareCursors(before.cursor, cursor) === 0 ? before.text : ""
      this.#entries.delete(key)
      this.#entries.set(key, { text: start + part.text, cursor })
    }
    for (const record of readable) {
      if (compareCursors(record.cursor, this.#entries.get(record.key)!.cursor) < 0) this.#obsolete.push(record)
    }
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key)
  }

  /** Decodes an entry. The result is null if there is none, or if it is damaged. */
  decode<Value>(key: string, decode: (entry: Entry) => Value): Value | null {
    const entry = this.#entries.get(key)
    return entry === undefined ? null : this.#tryDecode(key, entry.cursor.primary, () => decode(entry))
  }

  set(key: string, entry: Entry): void {
    this.delete(key)
    this.#entries.set(key, entry)
    for (const record of recordsOf(key, entry)) this.#unsaved.push(record)
  }

  delete(key: string): void {
    const entry = this.#entries.get(key)
    if (entry !== undefined) for (const record of recordsOf(key, entry)) this.#obsolete.push(record)
    this.#entries.delete(key)
  }

  /** Like `set` for an element of the current answer, but writes only if needed. */
  setListed(key: string, entry: Entry): void {
    this.#listed.add(key)
    const before = this.#entries.get(key)
    if (before?.text !== entry.text || entry.cursor.primary - before.cursor.primary >= DAY_MS) this.set(key, entry)
  }

  /**
   * Forgets the entries that are no longer listed, and are too old or too many. Call it after each answer. Only a
   * complete answer shows what is no longer listed, so pass null for another.
   */
  expire(now: number | null): void {
    for (const [key, { cursor }] of this.#entries) {
      if ((now === null || now - cursor.primary < KEEP_MS) && this.#entries.size <= MAX_ENTRIES) break
      if (!this.#listed.has(key)) this.delete(key)
    }
    this.#listed.clear()
  }

  takeUnsaved(): ReadonlyArray<SourceRecord> {
    return this.#unsaved.splice(0)
  }

  takeObsolete(): ReadonlyArray<RecordId> {
    const replaced = this.#obsolete.splice(0).filter(({ key, value }) => {
      const part = RECORDS.part.decode(value)
      const from = part.index * PART
      const text = this.#entries.get(key)?.text
      return text === undefined || from > text.length || text.slice(from, from + PART) !== part.text
    })
    return [...this.#unreadable.splice(0), ...replaced]
  }
}
