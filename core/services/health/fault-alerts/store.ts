/*
 * Shares the alerts about faults between processes, and keeps them over a restart.
 *
 * Each alert has one holder, which alone sends it. The holder's memory is what counts, so that it can go on while the
 * database is down. Each process also renews a row of its own. If that row is gone or stands still, another process takes
 * the alerts over.
 */
import { randomBytes } from "node:crypto"
import { Effect, Option, Schema } from "effect"
import { PendingNotice } from "../../../model/notice.ts"
import { isGone, makeHolder } from "../../../storage/holder.ts"
import type { FaultRow } from "../../../storage/operations/fault-alerts.ts"
import { Storage } from "../../../storage/storage.ts"
import { alertOfNotice, FaultAlert } from "./alert.ts"
import { DATABASE } from "./root-faults.ts"
import { DUE_AFTER_MS } from "./timeline.ts"

/** How long a process's row may stand still. The reader measures this, so clocks need not agree. */
const LEASE_MS = 30_000

const Process = Schema.Struct({
  renewedAt: Schema.Finite,
  /** The ids of the faults that it sees while another process holds their alerts. */
  sees: Schema.Array(Schema.String),
  /** The id of its next alert about the database, which it will not be able to store. */
  outageId: Schema.String,
})
type Process = typeof Process.Type

const readProcess = Schema.decodeUnknownOption(Schema.fromJsonString(Process))
const readRow = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Union([FaultAlert, PendingNotice])))
const readAlert = (state: string) =>
  Option.map(readRow(state), (read) => ("notice" in read ? alertOfNotice(read) : read))

/** An alert of this process. */
export interface Held {
  alert: FaultAlert
  /** The key of its row. Processes that open the same alert choose the same one, so only the first can store it. */
  slot: string
  /** What its row holds, if it has one. */
  stored: FaultAlert | null
  attempts: number
  nextAttemptAt: number
}

const newId = (): string => randomBytes(32).toString("hex")

export const makeStore = Effect.gen(function* () {
  const storage = yield* Storage
  const holder = makeHolder()
  const held = new Set<Held>()
  /** The slots that may have a row of this process. */
  const written = new Set<string>()
  let others: ReadonlyArray<{ readonly row: FaultRow; readonly alert: FaultAlert }> = []
  /** The rows of the other processes by holder, each with the time at which its last renewal was first read. */
  let processes = new Map<string, Process & { readonly readAt: number }>()
  let outageId = newId()
  let isOutageIdUsed = false

  const hold = (slot: string, alert: FaultAlert, stored: FaultAlert | null): void =>
    void held.add({ alert, slot, stored, attempts: 0, nextAttemptAt: 0 })

  const open = (alert: Omit<FaultAlert, "id">, id = alert.group === DATABASE ? outageId : newId()): void => {
    const taken = new Set([...held, ...others.map(({ row }) => row)].map(({ slot }) => slot))
    let number = 1
    while (taken.has(`${alert.sink} ${alert.group} ${number}`)) number++
    isOutageIdUsed ||= id === outageId
    hold(`${alert.sink} ${alert.group} ${number}`, { ...alert, id }, null)
  }

  const renew = (sees: ReadonlyArray<string>, now: number) =>
    storage.putFaultRow({ slot: holder, holder, state: JSON.stringify({ renewedAt: now, sees, outageId }) })

  /** Reads the other processes and their alerts, and forgets the alerts that they have taken over. */
  const read = Effect.fnUntraced(function* (now: number) {
    const rows = yield* storage.faultRows()
    const own = new Set(rows.flatMap((row) => (row.holder === holder && row.slot !== holder ? row.slot : [])))
    for (const one of held) if (one.stored !== null && !own.has(one.slot)) held.delete(one)
    const known = processes
    processes = new Map()
    for (const row of rows.filter((row) => row.slot === row.holder && row.holder !== holder)) {
      const process = Option.getOrNull(readProcess(row.state))
      const before = known.get(row.holder)
      if (process === null) continue
      processes.set(row.holder, before?.renewedAt === process.renewedAt ? before : { ...process, readAt: now })
    }
    // A take-over that got no answer may have worked. Its row is then taken over again.
    others = rows
      .filter((row) => row.holder !== holder || !written.has(row.slot))
      .flatMap((row) => Option.toArray(readAlert(row.state)).map((alert) => ({ row, alert })))
  })

  /** Deletes the rows of the processes that have ended. Calls back for each that may have sent an alert about the database. */
  const removeEnded = Effect.fnUntraced(function* (now: number, onOutage: (id: string, since: number) => void) {
    for (const [other, process] of processes) {
      if (now - process.readAt < LEASE_MS && !isGone(other)) continue
      const isFirst = yield* storage.deleteFaultRow(other, other)
      processes.delete(other)
      const isStored = others.some(({ alert }) => alert.id === process.outageId)
      if (isFirst && !isStored && process.readAt - process.renewedAt >= DUE_AFTER_MS) {
        onOutage(process.outageId, process.renewedAt)
      }
    }
  })

  const takeOver = Effect.fnUntraced(function* (
    canSend: (sink: string) => boolean,
    onTaken: (alert: FaultAlert) => void,
  ) {
    for (const { row, alert } of others) {
      if (processes.has(row.holder) || !canSend(alert.sink)) continue
      if (!(yield* storage.takeFaultRow(row, holder))) continue
      others = others.filter((other) => other.row !== row)
      written.add(row.slot)
      hold(row.slot, alert, alert)
      onTaken(alert)
    }
  })

  /** Stores what has changed. An alert that another process has opened first is dropped, unless it may have been sent. */
  const write = Effect.gen(function* () {
    for (const one of held) {
      while (one.alert !== one.stored && held.has(one)) {
        const { slot, alert } = one
        written.add(slot)
        if (yield* storage.putFaultRow({ slot, holder, state: JSON.stringify(alert) })) one.stored = alert
        else if (one.stored === null && one.attempts > 0) one.slot = newId()
        else held.delete(one)
      }
    }
    for (const slot of written.difference(new Set(held.values().map(({ slot }) => slot)))) {
      yield* storage.deleteFaultRow(slot, holder)
      written.delete(slot)
    }
    if (isOutageIdUsed) outageId = newId()
    isOutageIdUsed = false
  })

  return {
    held,
    /** The alerts of other processes, as of the last read. */
    others: (): ReadonlyArray<FaultAlert> => others.map(({ alert }) => alert),
    seenByOthers: (): ReadonlySet<string> => new Set(processes.values().flatMap(({ sees }) => sees)),
    /**
     * Forgets the other processes, so that their leases start again. They cannot renew during an outage of the
     * database.
     */
    forgetProcesses: (): void => processes.clear(),
    open,
    renew,
    read,
    removeEnded,
    takeOver,
    write,
    /** Stores the alerts and deletes this process's own row, so that another process can take them over at once. */
    leave: Effect.flatMap(write, () => storage.deleteFaultRow(holder, holder)),
  }
})

export type Store = Effect.Success<typeof makeStore>
