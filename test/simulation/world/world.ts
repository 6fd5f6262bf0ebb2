/*
 * A deterministic world. Importing this file replaces time, randomness and TCP for the whole process, so import it before
 * the product, and never into a worker of vitest. One timer runs at a time, and none while a file is being read or written.
 * The order of all work thus depends only on the seed.
 */
import { createHook } from "node:async_hooks"
import { syncBuiltinESMExports } from "node:module"
import { replaceNetwork, resetNetwork } from "./network.ts"
import { replaceProcesses, resetProcesses } from "./processes.ts"
import { replaceRandomness } from "./randomness.ts"
import { type Machine, resetScheduler, scheduler } from "./scheduler.ts"
import { leaveSeedBehind, replaceTime } from "./time.ts"

const real = { setImmediate, setTimeout }

replaceTime()
replaceRandomness()
replaceNetwork()
replaceProcesses()
syncBuiltinESMExports()

/** Node settles promises between two immediates, so this many turns can share one round of its event loop. */
const TURNS_PER_ROUND = 32

/** A seed that needs more turns is in an endless loop. */
const MOST_TURNS = 3_000_000

const activeRequests: () => ReadonlyArray<unknown> = Reflect.get(process, "_getActiveRequests")

/** The reads and writes of whole files that are under way. Node does not list them among its active requests. */
const fileJobs = new Set<number>()

createHook({
  trackPromises: false,
  init: (id, type, _, resource) => {
    if (type === "FSREQCALLBACK" && resource.constructor.name.endsWith("FileJob")) fileJobs.add(id)
  },
  before: (id) => void fileJobs.delete(id),
}).enable()

const isBusy = (): boolean => scheduler.realWork.length > 0 || fileJobs.size > 0 || activeRequests().length > 0

/** Plays work from the beginning of time. It fails if the work cannot end, or if anything throws uncaught. */
export const inWorld = async <A>(seed: number, machine: Machine, work: () => Promise<A>): Promise<A> => {
  leaveSeedBehind()
  resetScheduler(seed, machine)
  const { promise, resolve, reject } = Promise.withResolvers<A>()
  let isOver = false
  const turn = () => {
    if (isOver || isBusy()) return
    if (!scheduler.takeTurn()) reject(new Error("everything waits, and no timer is left"))
    if (scheduler.turns > MOST_TURNS) reject(new Error(`it has not ended after ${MOST_TURNS} turns`))
  }
  const round = async () => {
    await Promise.all(scheduler.realWork.splice(0))
    if (isOver) return
    if (isBusy()) return void real.setTimeout(round, 1)
    for (let i = 0; i < TURNS_PER_ROUND; i++) real.setImmediate(turn)
    real.setImmediate(round)
  }
  process.on("uncaughtException", reject)
  setImmediate(() => work().then(resolve, reject))
  void round()
  try {
    return await promise
  } finally {
    isOver = true
    process.off("uncaughtException", reject)
    resetProcesses()
    resetNetwork()
  }
}
