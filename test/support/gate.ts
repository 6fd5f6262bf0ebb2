import { Effect, Latch } from "effect"

/** A place where fibers wait while it is closed. */
export class Gate {
  readonly #opened: Latch.Latch
  readonly #reached = Latch.makeUnsafe(false)
  #closed: boolean

  constructor(state: "open" | "closed") {
    this.#closed = state === "closed"
    this.#opened = Latch.makeUnsafe(!this.#closed)
  }

  readonly close = Effect.sync(() => {
    this.#closed = true
    this.#opened.closeUnsafe()
  })

  readonly open = Effect.sync(() => {
    this.#closed = false
    this.#opened.openUnsafe()
  })

  readonly pass = Effect.suspend(() => {
    if (this.#closed) this.#reached.openUnsafe()
    return this.#opened.await
  })

  /** Succeeds when a fiber has come to the closed gate. */
  readonly reached = Effect.suspend(() => this.#reached.await)
}

/** An attempt that waits until it is let go, and tells when it began. */
export const held = () => {
  const begun = Latch.makeUnsafe(false)
  const letGo = Latch.makeUnsafe(false)
  const wait = Effect.suspend(() => {
    begun.openUnsafe()
    return letGo.await
  })
  return { wait, begun: begun.await, letGo: letGo.open }
}
