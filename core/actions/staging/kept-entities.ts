import type { AnyEntity } from "@mikro-orm/core"
import { metaOf } from "./changes.ts"
import { currentRun } from "./contexts.ts"
import type { StagedRun } from "./staged-run.ts"

const watched = new WeakSet<AnyEntity>()

/** Makes an entity tell any other run that changes it. A program may keep it in a cache, but only its own run writes it. */
export const watchForOtherRuns = (entity: AnyEntity, owner: StagedRun): void => {
  if (watched.has(entity)) return
  watched.add(entity)
  const { comparableProps, className } = metaOf(entity)
  for (const { name } of comparableProps) {
    const property = Object.getOwnPropertyDescriptor(entity, name)
    if (!property?.configurable || !(property.writable || property.set)) continue
    let value: unknown = property.value
    const { get = () => value, set: store = (next: unknown) => void (value = next) } = property
    const set = (next: unknown) => {
      const run = currentRun()
      if (run?.phase === "running" && run !== owner) {
        if (owner.phase !== "committed")
          run.refuse(
            `this entity ${className} belongs to another run: find it again in each run, instead of keeping it`,
          )
        run.noteBorrowed(entity)
      }
      store.call(entity, next)
    }
    Object.defineProperty(entity, name, { get, set })
  }
}
