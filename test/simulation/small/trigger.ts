import { beforeEachRequest } from "../world/network.ts"
import { Timer } from "../world/scheduler.ts"
import { STEP_MS } from "./scene.ts"

/** A point that the server passes again and again, at which a step can happen. */
export class Trigger {
  #onPass: (() => void) | null = null

  static ofRequestsTo(...urls: ReadonlyArray<string>): Trigger {
    const trigger = new Trigger()
    for (const url of urls) beforeEachRequest(url, () => trigger.pass())
    return trigger
  }

  pass(): void {
    this.#onPass?.()
  }

  /** Lets something happen when the point has been passed so often, or else after a little more than one poll. */
  after(passes: number, happen: () => unknown): Promise<unknown> {
    return new Promise((resolve) => {
      const fire = () => {
        this.#onPass = null
        timer.close()
        resolve(happen())
      }
      const timer = new Timer(fire, 1.2 * STEP_MS)
      this.#onPass = () => --passes === 0 && fire()
    })
  }
}
