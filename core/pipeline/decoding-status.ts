import type { Decoding, SourceBatch } from "../plugin/source.ts"

/**
 * Whether the selector of one revision of a monitor fits the events that arrive. It outlives the runs of the source: a
 * subject that decoded once is right, and later events that only look like it are no error.
 */
export class DecodingStatus {
  readonly #problems = new Map<string, string | null>()

  note({ subject, problem }: Decoding): void {
    if (this.#problems.get(subject) !== null) this.#problems.set(subject, problem)
  }

  /** What does not decode and what to change; null if nothing is known to be wrong. */
  get error(): string | null {
    return [...this.#problems.values()].filter((problem) => problem !== null).join("; ") || null
  }
}

/** Lists that were noted already: a source repeats its list with each batch. */
const noted = new WeakSet<ReadonlyArray<Decoding>>()

/** Passes what a batch says about decoding on to the monitors that it was read for. */
export const noteDecoding = (
  monitors: ReadonlyMap<string, { readonly decoding: DecodingStatus }>,
  { decoding }: SourceBatch,
): void => {
  if (decoding === undefined || noted.has(decoding)) return
  noted.add(decoding)
  for (const one of decoding) monitors.get(one.interest)?.decoding.note(one)
}
