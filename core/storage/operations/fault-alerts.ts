import type { PendingNotice } from "../../model/notice.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { FaultAlertEntity } from "../entities/alerts.ts"
import { type Database, type Read, run } from "../queries.ts"
import { type Sql, sql } from "../sql.ts"

/** Starts the slot of a notice. No id of a sink or name of a host has a colon. */
const NOTICE_SLOT = "notice:"

/** An alert about faults, a notice, or the sign of life of a process that sends them. See fault-alerts/store.ts. */
export interface FaultRow {
  readonly slot: string
  /** The process that may change the row. */
  readonly holder: string
  /** The row's content, as JSON. */
  readonly state: string
}

/** The row of a new notice. No process holds it, so the first that can send it takes it over. */
export const noticeRow = (notice: PendingNotice): FaultRow => ({
  slot: `${NOTICE_SLOT}${notice.id}`,
  holder: "",
  state: JSON.stringify(notice),
})

/**
 * The operations on the rows of fault alerts. Each write returns false, and changes nothing, if the row has another
 * holder.
 */
export interface FaultAlertOperations {
  readonly faultRows: () => Read<ReadonlyArray<FaultRow>>
  readonly putFaultRow: (row: FaultRow) => Read<boolean>
  /** Gives a row a new holder, if it is still as it was read. */
  readonly takeFaultRow: (row: FaultRow, holder: string) => Read<boolean>
  readonly deleteFaultRow: (slot: string, holder: string) => Read<boolean>
}

const ROW = rowOf(columnsOf(FaultAlertEntity))

export const faultAlertSql = {
  faultRows: sql`SELECT ${ROW} FROM blockwatcher_fault_alerts WHERE slot > ''`,
  putFaultRow: sql`INSERT INTO blockwatcher_fault_alerts AS a (slot, holder, state) VALUES ($1, $2, $3)
    ON CONFLICT (slot) DO UPDATE SET state = excluded.state WHERE a.holder = excluded.holder`,
  takeFaultRow: sql`UPDATE blockwatcher_fault_alerts SET holder = $4 WHERE slot = $1 AND holder = $2 AND state = $3`,
  deleteFaultRow: sql`DELETE FROM blockwatcher_fault_alerts WHERE slot = $1 AND holder = $2`,
} satisfies Record<keyof FaultAlertOperations, Sql>

/**
 * Implements `FaultAlertOperations`. The writes belong to no network. Each is one statement, which commits by itself,
 * so `read` can run it.
 */
export const faultAlertOperations = ({ read }: Database): FaultAlertOperations => {
  const change = (operation: keyof FaultAlertOperations, ...values: ReadonlyArray<string>) =>
    read(operation, function* () {
      return (yield* run(faultAlertSql[operation], ...values)) > 0
    })

  return {
    faultRows: () => read("faultRows", () => ROW.all(faultAlertSql.faultRows)),
    putFaultRow: ({ slot, holder, state }) => change("putFaultRow", slot, holder, state),
    takeFaultRow: ({ slot, holder, state }, next) => change("takeFaultRow", slot, holder, state, next),
    deleteFaultRow: (slot, holder) => change("deleteFaultRow", slot, holder),
  }
}
