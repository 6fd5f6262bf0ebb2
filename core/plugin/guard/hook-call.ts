/* One call of a user's function, as the `async` code within it finds it: its signal, its services and its mistakes. */
import { AsyncLocalStorage } from "node:async_hooks"
import { setMaxListeners } from "node:events"
import { Context, Effect, type Scope } from "effect"
import type { Egress } from "../egress.ts"
import type { Secrets } from "../secrets.ts"
import { watchAwaitedEffects, watchRuns } from "./awaited-effects.ts"
import { isThenable, WrongResult } from "./shape.ts"

const calls = new AsyncLocalStorage<HookCall | undefined>()

/**
 * How often one call may be seen to await an Effect that has not run since. A returned Effect is noticed once for each
 * promise that it passes. More is a loop, which would block the process.
 */
const MAX_NOTICED = 100

const notice = (effect: object) => calls.getStore()?.notice(effect)

interface Awaited {
  readonly effect: object
  readonly hasRun: () => boolean
}

/** Returns the Effect that logs a warning, or nothing if that has been logged already. */
export type Warning = () => Effect.Effect<void> | undefined

/** What happens when a function awaits an Effect. By default, it fails when it ends. */
export interface CallOptions {
  /** Set for a function that may run for ever. It fails at once. */
  readonly isEndless?: boolean
  /** If this is set, the function goes on, and the warning is logged. */
  readonly warning?: Warning
}

export class HookCall {
  readonly services: Context.Context<never>
  readonly #hook: string
  readonly #options: CallOptions
  /** The controller of the call's signal. It is made on demand, because it costs more than most calls. */
  #controller: AbortController | undefined
  /**
   * The Effects that the function has awaited. Null once it has ended, because a socket or timer keeps the context of
   * the call that made it.
   */
  #noticed: Array<Awaited> | null = null
  #reject: ((error: unknown) => void) | undefined

  constructor(hook: string, services: Context.Context<never>, options: CallOptions = {}) {
    this.#hook = hook
    this.services = services
    this.#options = options
    watchAwaitedEffects(notice)
  }

  /**
   * The call's abort signal. There is none once the function has ended, so that a timer which it has started can still
   * do the work of later calls.
   */
  get signal(): AbortSignal | undefined {
    return this.#noticed === null ? undefined : this.#control().signal
  }

  #control(): AbortController {
    if (this.#controller === undefined) setMaxListeners(0, (this.#controller = new AbortController()).signal)
    return this.#controller
  }

  abort(): void {
    this.#control().abort()
  }

  /** Runs the function. Its promise rejects if it has awaited an Effect that it neither runs nor returns. */
  run(call: () => unknown): unknown {
    this.#noticed = []
    let isPromised = false
    try {
      const result = calls.run(this, call)
      isPromised = !Effect.isEffect(result) && isThenable(result)
      return isPromised ? this.#watch(result) : result
    } finally {
      if (!isPromised) this.#noticed = null
    }
  }

  #watch(promise: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#reject = reject
      const ending = (settle: typeof resolve) => (outcome: unknown) => {
        const skipped = this.#skipped()
        this.#noticed = null
        // A TypeError mostly comes from using the Effect as its value. Other errors say more than the mistake.
        const isHidden = settle === resolve || outcome instanceof TypeError
        if (isHidden && skipped.some(({ effect }) => effect !== outcome)) reject(this.#mistake())
        else settle(outcome)
      }
      outsideHooks(() => Promise.resolve(promise).then(ending(resolve), ending(reject)))
    })
  }

  /** The Effects that the function has awaited, and not run so far. */
  #skipped(): Array<Awaited> {
    return this.#noticed?.filter(({ hasRun }) => !hasRun()) ?? []
  }

  notice(effect: object): void {
    if (this.#noticed === null) return
    const { isEndless, warning } = this.#options
    if (warning !== undefined) {
      const log = warning()
      if (log !== undefined) outsideHooks(() => Effect.runForkWith(this.services)(log))
      return
    }
    this.#noticed = [...this.#skipped(), { effect, hasRun: watchRuns(effect) }]
    const count = this.#noticed.length
    if (count > MAX_NOTICED) throw this.#mistake()
    if (count !== 1 || !isEndless) return
    // By then, a function that has returned the Effect has ended, and one that runs it has begun to.
    setImmediate(() => {
      if (this.#skipped().length === 0) return
      this.#reject?.(this.#mistake())
      this.abort()
    })
  }

  /** Throws if the calling function has awaited an Effect, and so left out a part of its work. */
  static refuseAfterMistake(): void {
    const call = calls.getStore()
    if (call !== undefined && call.#skipped().length > 0) throw call.#mistake()
  }

  /** The services of the calling function, if it is this hook and has not ended. */
  static servicesOf(hook: string): Context.Context<never> | undefined {
    const call = calls.getStore()
    return call !== undefined && call.#hook === hook && call.#noticed !== null ? call.services : undefined
  }

  #mistake(): WrongResult {
    return new WrongResult(
      `${this.#hook} awaited an Effect, which does not run it; return it, or pass it to runEffect or Effect.runPromise`,
    )
  }
}

/** Runs work that a hook starts in the runtime, so that the fibers that it wakes do not count as part of the hook. */
export const outsideHooks = <A>(work: () => A): A => calls.run(undefined, work)

/** In an `async` hook: aborts when the runtime stops waiting for it, as after a timeout. Elsewhere it never aborts. */
export const hookSignal = (): AbortSignal => calls.getStore()?.signal ?? new AbortController().signal

/**
 * Runs an Effect as a part of the calling `async` hook: with its services, and until its signal aborts. Rejects with the
 * Effect's error. `make` has all three services.
 */
export const runEffect = async <A>(effect: Effect.Effect<A, unknown, Egress | Secrets | Scope.Scope>): Promise<A> => {
  const { services = Context.empty(), signal } = calls.getStore() ?? {}
  signal?.throwIfAborted()
  return outsideHooks(() => Effect.runPromiseWith(services)(effect as Effect.Effect<A, unknown>, { signal }))
}
