import { Effect } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { Signal } from "../../base/signal.ts"
import { shortened } from "../../base/text.ts"
import { type Owner, type SinkNote, Storage } from "../../storage/storage.ts"

/** After a write, further notes are collected for this long. */
const COALESCE = "1 second"

const MAX_REASON = 2_000

/**
 * Collects how a network's attempts end, and stores it for readers on all servers. The outcomes of deliveries cannot carry
 * it: while a durable buffer retries, there are none.
 */
export class SinkNotes {
  readonly #unwritten = new Map<string, SinkNote>()
  readonly #noted = new Signal()

  delivered(sink: string, at: number): void {
    this.#add(sink, { deliveredAt: at, isFailing: false })
  }

  failed(sink: string, at: number, reason: string): void {
    this.#add(sink, { failure: { at, reason: shortened(reason, MAX_REASON) }, isFailing: true })
  }

  counted(sink: string, rows: number, lastSeq: number): void {
    this.#add(sink, { counted: { rows, lastSeq } })
  }

  #add(sink: string, note: SinkNote): void {
    this.#unwritten.set(sink, { ...this.#unwritten.get(sink), ...note })
    this.#noted.notify()
  }

  /**
   * Stores the collected notes. It never fails, because the network's other writes get the same error and report it.
   */
  flush(owner: Owner): Effect.Effect<void, never, Storage> {
    return Storage.use((storage) => {
      const notes = new Map(this.#unwritten)
      const forget = () => {
        for (const [sink, note] of notes) if (this.#unwritten.get(sink) === note) this.#unwritten.delete(sink)
      }
      if (notes.size === 0) return Effect.void
      return Effect.match(storage.noteSinks(owner, notes), {
        onSuccess: forget,
        onFailure: (error) => (error._tag === "StorageError" && error.retryable ? undefined : forget()),
      })
    })
  }

  /** Writes until interrupted. */
  run(owner: Owner): Effect.Effect<never, never, Storage> {
    return backgroundJob("store the activity of sinks", this.flush(owner), {
      before: () => (this.#unwritten.size === 0 ? this.#noted.next : Effect.void),
      after: COALESCE,
    })
  }
}
