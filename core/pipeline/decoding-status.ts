import type { Decoding, SourceBatch } from "../plugin/source.ts"

/**
 * Tracks whether the selector of a monitor revision decodes the events that arrive, across runs of the source. Once a
 * subject has decoded it counts as correct, and similar events that fail later are not an error.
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

/** Passes a batch's decoding results to the monitors that it was read for. */
export const noteDecoding = (
  monitors: ReadonlyMap<string, { readonly decoding: DecodingStatus }>,
  { decoding }: SourceBatch,
): void => {
  if (decoding === undefined || noted.has(decoding)) return
  noted.add(decoding)
  for (const one of decoding) monitors.get(one.interest)?.decoding.note(one)
}
