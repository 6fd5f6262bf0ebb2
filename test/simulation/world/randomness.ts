/* Replaces Node's sources of chance: random numbers, and the moments at which other threads finish. */
import crypto from "node:crypto"
import { EventEmitter } from "node:events"
import threads from "node:worker_threads"
import { scheduler, sleep } from "./scheduler.ts"

const randomBytes = (length: number): Buffer =>
  Buffer.from(Array.from({ length }, () => scheduler.random.between(0, 255)))

const randomUUID = (): string =>
  randomBytes(16)
    .toString("hex")
    .replace(/(.{8})(.{4}).(.{3}).(.{3})/, "$1-$2-4$3-8$4-")

const randomInt = (first: number, end?: number): number =>
  end === undefined ? scheduler.random.between(0, first - 1) : scheduler.random.between(first, end - 1)

/** Stands for the product's only thread, which copies SQLite's log. Commits do that too. */
class IdleWorker extends EventEmitter {
  postMessage(message: string): void {
    setTimeout(() => this.emit(message === "close" ? "exit" : "message"), 1)
  }
}

export const replaceRandomness = (): void => {
  Math.random = () => scheduler.random.next()
  Object.assign(crypto, { randomUUID, randomBytes, randomInt })
  Object.assign(globalThis.crypto, { randomUUID })
  Object.assign(threads, { Worker: IdleWorker })
  for (const name of ["digest", "importKey", "sign", "verify"] as const) {
    const real = crypto.subtle[name]
    const inOwnTurn = (...args: Array<unknown>) => {
      const result: Promise<unknown> = Reflect.apply(real, crypto.subtle, args)
      scheduler.realWork.push(Promise.allSettled([result]))
      return sleep(0).then(() => result)
    }
    Object.assign(crypto.subtle, { [name]: inOwnTurn })
  }
}
