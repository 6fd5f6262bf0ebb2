/* Processes within the world, which can be killed or frozen between any two turns. */
import fs from "node:fs"
import { createRequire } from "node:module"
import os from "node:os"
import type { Driver } from "../../../core/storage/sqlite/native.ts"
import { type Owner, scheduler, Timer } from "./scheduler.ts"

export type SqliteConnection = Driver & { readonly open: boolean; readonly name: string; close(): void }

/** The product's driver. Another copy of SQLite in this process would not see its locks. */
export const Sqlite: new (path: string, options: { timeout: 0 }) => SqliteConnection = createRequire(import.meta.url)(
  "better-sqlite3",
)

/** Above the ids of real processes. */
const FIRST_PID = 5_000_001

const processes: Array<SimulatedProcess> = []

/** The product lists the runtimes of a process there, and a killed one never takes itself off. */
const forgetRuntimes = (): void => void Reflect.get(globalThis, Symbol.for("blockwatcher/running-databases"))?.splice(0)

/** Kills and forgets all processes, for the next seed. */
export const resetProcesses = (): void => {
  for (const one of processes.splice(0)) one.kill()
  forgetRuntimes()
}

/** Owns the timers, sockets and database connections that are made in its turns. */
export class SimulatedProcess implements Owner {
  readonly pid = FIRST_PID + processes.length
  readonly handles: Owner["handles"] = new Set()
  isDead = false
  /** The timers that became due while it was frozen. Null unless it is frozen. */
  #overdue: Array<Timer> | null = null
  #countdown: { turns: number; readonly happen: () => void } | null = null
  readonly #death = Promise.withResolvers<null>()

  constructor() {
    processes.push(this)
    forgetRuntimes()
  }

  get connections(): ReadonlyArray<SqliteConnection> {
    return [...this.handles]
      .filter((handle): handle is SqliteConnection => handle instanceof Sqlite)
      .filter(({ open }) => open)
  }

  /** Runs work in this process. The result is null if the process dies first. */
  run<A>(work: () => Promise<A>): Promise<A | null> {
    const caller = scheduler.owner
    const answer = new Promise<A>((resolve) => {
      const start = async () => {
        const result = work()
        await Promise.allSettled([result])
        void new Timer(() => resolve(result), 0, caller)
      }
      void new Timer(start, 0, this)
    })
    return Promise.race([answer, this.#death.promise])
  }

  /** Lets something happen once the process has had so many more turns. It replaces an earlier such plan. */
  afterTurns(turns: number, happen: () => void): void {
    this.#countdown = { turns, happen }
  }

  admits(timer: Timer): boolean {
    // That timer is overdue, so it comes right after this turn.
    if (this.#countdown !== null && --this.#countdown.turns === 0)
      void new Timer(this.#countdown.happen, -Infinity, null)
    this.#overdue?.push(timer)
    return !this.isDead && this.#overdue === null
  }

  /** Ends it as SIGKILL does: none of its code runs again, and an open transaction is rolled back. */
  kill(): void {
    this.isDead = true
    for (const handle of this.handles) handle.close()
    this.handles.clear()
    this.#death.resolve(null)
  }

  freeze(): void {
    this.#overdue ??= []
  }

  thaw(): void {
    for (const timer of this.#overdue ?? []) if (!timer.isCleared) scheduler.add(timer)
    this.#overdue = null
  }
}

/** What Linux shows at a path in /proc, from which the product learns that the holder of a lease has exited. */
const procFile = (path: unknown): string | undefined => {
  if (path === "/proc/sys/kernel/random/boot_id" || path === "/proc/self/ns/pid") return "world"
  const described = processes.find(({ pid }) => path === `/proc/${pid}/stat`)
  return described && `${described.pid} (node) ${described.isDead ? "Z" : "R"}${" 1".repeat(20)}`
}

export const replaceProcesses = (): void => {
  const { pid } = process
  Object.defineProperty(process, "pid", { get: () => scheduler.owner?.pid ?? pid })
  os.hostname = () => "world"
  for (const name of ["readFileSync", "readlinkSync"] as const) {
    const real = fs[name]
    Object.assign(fs, { [name]: (...args: Array<unknown>) => procFile(args[0]) ?? Reflect.apply(real, fs, args) })
  }
  const { prepare } = Sqlite.prototype
  Sqlite.prototype.prepare = function (this: SqliteConnection, sql: string) {
    scheduler.owner?.handles.add(this)
    return prepare.call(this, sql)
  }
}
