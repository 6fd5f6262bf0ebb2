import { Effect, type Scope } from "effect"
import { vi } from "vitest"

/**
 * Makes each real timer of exactly `ms` start over until a condition holds, for the scope. For example, a request's
 * timeout of 300 ms then cannot pass on a busy machine before the request has arrived.
 */
export const postponeTimeout = (ms: number, until: () => boolean): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const real = setTimeout
      return vi.spyOn(globalThis, "setTimeout").mockImplementation((callback, delay, ...args) => {
        if (delay !== ms) return real(callback, delay, ...args)
        const timer: NodeJS.Timeout = real(() => (until() ? callback(...args) : timer.refresh()), ms)
        return timer
      })
    }),
    (spy) => Effect.sync(() => spy.mockRestore()),
  ).pipe(Effect.asVoid)

/** How often a hastened timer asks whether it is due, in ms. */
const CHECK_MS = 20

/**
 * Makes each real timer of exactly `ms` fire early once a condition holds, for the scope. For example, a request's timeout of
 * 30 s then passes as soon as a proxy has swallowed the request.
 */
export const hastenTimeout = (ms: number, isDue: () => boolean): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const real = setTimeout
      return vi.spyOn(globalThis, "setTimeout").mockImplementation((callback, delay, ...args) => {
        if (delay !== ms) return real(callback, delay, ...args)
        const dueAt = performance.now() + ms
        const check = () => (isDue() || performance.now() >= dueAt ? callback(...args) : timer.refresh())
        const timer: NodeJS.Timeout = real(check, CHECK_MS)
        return timer
      })
    }),
    (spy) => Effect.sync(() => spy.mockRestore()),
  ).pipe(Effect.asVoid)
