import { type DeliveryError, Permanent } from "../../plugin/contract/error.ts"
import type { DeadCause } from "../../storage/dead-letter.ts"

/** How long deliveries wait for a new secret after the receiver has refused the current one. */
const WAIT_MS = 60_000

/** Ends the reason of a refusal, followed by a time. It tells an operator that the dead letter needs no replay. */
const MARK = "; sent again when the secret changes, which was read at "

export const isUnauthorized = (error: DeliveryError): boolean =>
  error._tag === "Permanent" && error.unauthorized === true

/** How the receiver responds to one version of a sink's `file:` secrets. All networks share it. */
export class SinkSecret {
  /** The cause of the dead letters that its refusal leaves. */
  readonly cause: DeadCause
  readonly #mark: string
  #accepted = 0
  /** The last wait, and the number of deliveries that were accepted before it. */
  #wait: { readonly until: number; readonly accepted: number } | null = null
  #gaveUpAt = Number.NEGATIVE_INFINITY

  /** @param readAt when the files were read, in ms */
  constructor(readAt: number) {
    const time = new Date(readAt).toISOString()
    this.cause = `secret:${time}`
    this.#mark = MARK + time
  }

  /** The number of deliveries that the receiver has accepted with this secret. */
  get accepted(): number {
    return this.#accepted
  }

  /** Counts a success, and adds to a refusal what happens next. */
  observe(failure: DeliveryError | null): DeliveryError | null {
    if (failure === null) this.#accepted++
    if (failure === null || !isUnauthorized(failure)) return failure
    return new Permanent({ reason: failure.reason + this.#mark, unauthorized: true })
  }

  /**
   * Until when a delivery that is refused now waits, in ms. Another wait begins only after a success and a minute without
   * such dead letters, so that a receiver that forbids some matches does not delay the others again and again.
   */
  waitUntil(now: number): number {
    if (this.#wait === null || (this.#accepted > this.#wait.accepted && now - this.#gaveUpAt >= WAIT_MS)) {
      this.#wait = { until: now + WAIT_MS, accepted: this.#accepted }
    }
    return this.#wait.until
  }

  /** Reports that a refused delivery becomes a dead letter. */
  gaveUp(now: number): void {
    this.#gaveUpAt = now
    this.#wait = { until: now, accepted: this.#accepted }
  }

  /** Whether a dead letter with this cause was refused with an earlier secret. */
  supersedes(cause: DeadCause): boolean {
    return cause.startsWith("secret:") && cause !== this.cause
  }
}
