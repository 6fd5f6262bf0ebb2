/*
 * `await` does not run an Effect, so an `async` hook could succeed without having sent anything. It does look for `then`,
 * though, which a getter can notice. The getter gives nothing: a real `then` would run every Effect that any `async`
 * function of the process returns.
 */
import { Effect } from "effect"

/**
 * One Effect of each prototype, since they have no common one. Exits are left out, because promises rightly resolve to
 * them.
 */
const oneOfEachKind = (): ReadonlyArray<object> => {
  const work = Effect.sync(() => {})
  const next = () => work
  const handlers = { onSuccess: next, onFailure: next }
  return [
    work,
    Effect.suspend(next),
    Effect.withFiber(next),
    Effect.callback(() => {}),
    Effect.flatMap(work, next),
    Effect.catchCause(work, next),
    Effect.match(work, handlers),
    Effect.matchCause(work, handlers),
    Effect.matchCauseEffect(work, handlers),
    Effect.exit(work),
    Effect.onExit(work, next),
    Effect.whileLoop({ while: () => false, body: next, step: () => {} }),
  ]
}

const EVALUATE = "~effect/Effect/evaluate"

const runs = new WeakMap<object, { count: number }>()

/** Returns a test of whether a fiber has run the Effect since, as in `Effect.runPromise(await build())`. */
export const watchRuns = (effect: object): (() => boolean) => {
  const counter = runs.get(effect) ?? { count: 0 }
  if (!runs.has(effect)) {
    runs.set(effect, counter)
    const evaluate: (fiber: unknown) => unknown = Reflect.get(effect, EVALUATE)
    Reflect.defineProperty(effect, EVALUATE, {
      value(fiber: unknown) {
        counter.count++
        return evaluate.call(this, fiber)
      },
    })
  }
  const before = counter.count
  return () => counter.count > before
}

let isWatching = false

/**
 * Makes `await` of any Effect call `notice`. Only the first call counts. It is not done at import, so that a process
 * which calls no hook keeps its Effects as they are.
 */
export const watchAwaitedEffects = (notice: (effect: object) => void): void => {
  if (isWatching) return
  isWatching = true
  for (const effect of oneOfEachKind()) {
    // oxlint-disable-next-line unicorn/no-thenable
    Object.defineProperty(Object.getPrototypeOf(effect), "then", {
      configurable: true,
      get() {
        return void notice(this)
      },
      set(value) {
        // oxlint-disable-next-line unicorn/no-thenable
        Object.defineProperty(this, "then", { value, configurable: true, enumerable: true, writable: true })
      },
    })
  }
}
