/* Replaces Node's timers and clocks. */
import { performance } from "node:perf_hooks"
import timers from "node:timers"
import timerPromises from "node:timers/promises"
import { scheduler, sleep, Timer } from "./scheduler.ts"

/** Every seed begins at this time. */
const EPOCH = Date.UTC(2027, 0, 1)

/**
 * `performance.now()` at the start of the seed. Modules remember its readings, so it never goes back. It stays between
 * two powers of two, so that sums with it are rounded alike in every seed.
 */
let origin = 2 ** 40

/** Puts all earlier readings of `performance.now()` into the distant past. */
export const leaveSeedBehind = (): void => void (origin += 2 ** 22 * (1 + Math.ceil(scheduler.now / 2 ** 22)))

type Callback = (...args: Array<unknown>) => void

const delayOf = (ms: unknown): number => Math.max(1, Math.trunc(Number(ms) || 1))

/**
 * Whether this is the timer that drives all of undici's own timeouts. Whether undici starts it depends on earlier seeds,
 * so it never runs. The product gives each request a timeout of its own.
 */
const isUndicisClock = ({ name }: Callback, ms: unknown): boolean => ms === 499 && name.startsWith("onTick")

const clear = (timer?: Timer): void => void timer?.close?.()

const TIMERS = {
  setTimeout: (callback: Callback, ms?: number, ...args: Array<unknown>) => {
    const timer = new Timer(() => callback(...args), delayOf(ms))
    return isUndicisClock(callback, ms) ? timer.close() : timer
  },
  setInterval: (callback: Callback, ms?: number, ...args: Array<unknown>) => {
    const timer: Timer = new Timer(() => {
      timer.refresh()
      callback(...args)
    }, delayOf(ms))
    return timer
  },
  setImmediate: (callback: Callback, ...args: Array<unknown>) => new Timer(() => callback(...args), 0),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
}

const wallTime = (): number => EPOCH + Math.floor(scheduler.now)

export const replaceTime = (): void => {
  Object.assign(globalThis, TIMERS)
  Object.assign(timers, TIMERS)
  Object.assign(timerPromises, {
    setImmediate: (value: unknown) => sleep(0).then(() => value),
    setTimeout: (ms: number, value: unknown, { signal }: { readonly signal?: AbortSignal } = {}) =>
      new Promise((resolve, reject) => {
        TIMERS.setTimeout(resolve, ms, value)
        signal?.addEventListener("abort", () => reject(signal.reason))
      }),
  })
  Date.now = wallTime
  globalThis.Date = new Proxy(Date, {
    construct: (target, args, subclass) => Reflect.construct(target, args.length > 0 ? args : [wallTime()], subclass),
  })
  process.hrtime.bigint = () => BigInt(scheduler.now * 1e6)
  performance.now = () => origin + scheduler.now
  performance.eventLoopUtilization = () => {
    const { now, idleMs } = scheduler
    return { idle: idleMs, active: origin + now - idleMs, utilization: 1 - idleMs / now }
  }
  Object.defineProperty(performance, "nodeTiming", { get: () => ({ idleTime: origin + scheduler.idleMs }) })
}
