/* Ends holds for the operators whose books need no correction, and reports each hold that has no cause. */
import { Effect } from "effect"
import { type HoldCause, Resources } from "../../../core/index.ts"
import type { Scene } from "./scene.ts"

/** The release at a first start. A network on a real chain would otherwise wait as soon as it has a ledger. */
export const releaseNewDatabase = Resources.use(({ releaseHold }) => releaseHold())

export class Doubts {
  readonly #causes = new Set<HoldCause>()
  readonly #scene: Pick<Scene, "log" | "reach" | "report">

  constructor(scene: Pick<Scene, "log" | "reach" | "report">) {
    this.#scene = scene
  }

  /** Notes that the seed has done what may start a hold. */
  note(cause: HoldCause): void {
    this.#causes.add(cause)
  }

  /** Reads the hold, and reports it if the seed has given no cause for it. */
  readonly check = Effect.gen({ self: this }, function* () {
    const hold = yield* (yield* Resources).hold
    if (hold !== null && !this.#causes.has(hold.cause)) this.#scene.report(`needless: ${hold.text}`)
    return hold
  })

  /** Releases as much as the runtime allows now. Returns what is still on hold. */
  readonly release = Effect.gen({ self: this }, function* () {
    const { hold: current, releaseHold } = yield* Resources
    const hold = yield* this.check
    if (hold === null) return null
    const options = { nothingLost: hold.cause === "left_open", reading: hold.payouts && hold.networks.length > 0 }
    yield* releaseHold(options).pipe(
      Effect.map(() => this.#scene.reach(`a release of ${hold.cause}`)),
      Effect.catchTag("Conflict", ({ reason }) => Effect.sync(() => this.#scene.log(`no release: ${reason}`))),
    )
    return yield* current
  })
}
