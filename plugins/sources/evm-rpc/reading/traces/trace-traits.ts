/*
 * What has been learned about the traces of a node. It is kept in memory for as long as the source is, also across
 * reorgs. Times are in ms since 1970.
 */
import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import { TRACE_METHODS, type TraceMethod } from "./parsing/methods.ts"

/** Whether a node can trace. Nothing waits for one that `lacks` traces, and it is asked last. */
type Support = "unknown" | "lacks" | "traces"

/**
 * What a node answered for a block, with all its methods. `unsupported`: it has none of them. `refused`: it gave another
 * reason. Both count only if it still serves its head.
 */
type Answer = "traced" | "unsupported" | "refused"

/** The next state, by the state and the answer. A node that has traced once never counts as lacking traces. */
const NEXT: Readonly<Record<Support, Readonly<Record<Answer, Support>>>> = {
  unknown: { traced: "traces", unsupported: "lacks", refused: "unknown" },
  lacks: { traced: "traces", unsupported: "lacks", refused: "unknown" },
  traces: { traced: "traces", unsupported: "traces", refused: "traces" },
}

/** How long a trace proves that its node can trace. Shorter than the retries before a block is skipped. */
const EVIDENCE_MS = 500

/** Failing blocks that are remembered for each node. */
const REMEMBERED = 1024

export class TraceTraits {
  #support: Support = "unknown"
  #methods: ReadonlyArray<TraceMethod> = TRACE_METHODS
  #newest = -1
  /** When the node last traced the newest block. */
  #newestAt = 0
  /** By block hash: since when it has answered the block's traces with errors. */
  readonly #failingSince = new BoundedMap<string, number>(REMEMBERED)

  get support(): Support {
    return this.#support
  }

  /** The trace methods in the order in which to try them. The one that last worked is first. */
  get methods(): ReadonlyArray<TraceMethod> {
    return this.#methods
  }

  /** The newest block that it traced; -1 if none. */
  get newest(): number {
    return this.#newest
  }

  hasJustTracedAfter(block: number, now: number): boolean {
    return this.#newest > block && now - this.#newestAt < EVIDENCE_MS
  }

  /** Notes that a method was the first to give a trace of a block, so that it is tried first from now on. */
  noteMethod(method: TraceMethod): void {
    this.#methods = [method, ...TRACE_METHODS.filter((other) => other !== method)]
  }

  noteTrace(block: number, now: number): void {
    this.#support = NEXT[this.#support].traced
    if (block < this.#newest) return
    this.#newest = block
    this.#newestAt = now
  }

  noteRefusal(answer: Exclude<Answer, "traced">): void {
    this.#support = NEXT[this.#support][answer]
  }

  /** Notes that the node answered the traces of a block with errors. Returns for how long it has, in ms. */
  noteErrors(hash: string, now: number): number {
    return now - this.#failingSince.getOrInsert(hash, now)
  }
}
