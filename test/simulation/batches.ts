/* Half of the seeds run their actions in batches. Each start of such a program is a release that chooses the sizes anew. */
import { Random } from "../../server/devnet/simulated/random.ts"
import { type ActionConstructors, withBatches } from "../support/batches.ts"

/** Small sizes fill up, and leave events for the next run. Without a size, an action runs singly until the next start. */
const SIZES = [undefined, 1, 2, 3, 10, 1000, 1000]

/** The constructors of a seed's actions. `reach` hears of the situations that only batches have. */
export const constructorsOf = (
  seed: number,
  log: (text: string) => void = () => {},
  reach: (name: string) => void = log,
): ActionConstructors => {
  const random = new Random(seed, "batches")
  const usesBatches = random.pick([false, true])
  const sizes = new Map<string, number | undefined>()
  const sizeOf = (action: string) => {
    if (!usesBatches) return undefined
    const size = random.pick(SIZES)
    log(`the batch of ${action}: ${size ?? "none"}`)
    if (sizes.has(action) && (sizes.get(action) === undefined) !== (size === undefined))
      reach(size === undefined ? "an action that stops using batches" : "an action that starts using batches")
    sizes.set(action, size)
    return size
  }
  return withBatches(sizeOf, (action, { length }) => {
    log(`${action} gets a batch of ${length}`)
    if (length > 1) reach("a batch of several events")
  })
}
