import { Effect } from "effect"
import { type DeliveryError, Permanent } from "../plugin/error.ts"
import type { Sink } from "../plugin/sink.ts"

/** How long deliveries wait for a new secret after the receiver has refused the current one. */
const WAIT_MS = 60_000

/** Ends the reason of a refusal, followed by a time. Dead letters are found by it, also after a restart. */
const MARK = "; sent again when the secret changes, which was read at "

export const isUnauthorized = (error: DeliveryError): boolean =>
  error._tag === "Permanent" && error.unauthorized === true

/** How the receiver responds to one version of a sink's `file:` secrets. All networks share it. */
export class SinkSecret {
  readonly #mark: string
  #accepted = 0
  /** The last wait, and the number of deliveries that were accepted before it. */
  #wait: { readonly until: number; readonly accepted: number } | null = null
  #gaveUpAt = Number.NEGATIVE_INFINITY

  /** @param readAt when the files were read, in ms */
  constructor(readAt: number) {
    this.#mark = MARK + new Date(readAt).toISOString()
  }

  /** The number of deliveries that the receiver has accepted with this secret. */
  get accepted(): number {
    return this.#accepted
  }

  /** Wraps a sink to count its successes and mark its refusals. */
  observe(sink: Sink): Sink {
    return {
      ...sink,
      // A class may define it as a getter, which is not spread.
      timeoutMs: sink.timeoutMs,
      deliver: (event, delivery) =>
        Effect.mapBoth(sink.deliver(event, delivery), {
          onSuccess: () => void this.#accepted++,
          onFailure: (error) =>
            isUnauthorized(error) ? new Permanent({ reason: error.reason + this.#mark, unauthorized: true }) : error,
        }),
    }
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

  /** Whether a dead letter with this reason was refused with an earlier secret. */
  supersedes(reason: string): boolean {
    return reason.includes(MARK) && !reason.endsWith(this.#mark)
  }
}
