import type { Effect } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/contract/source.ts"
import { columnsOf, cursorIn, rowOf } from "../columns.ts"
import { AnchorEntity, SourceRecordEntity } from "../entities/rows.ts"
import type { Held, StorageError } from "../error.ts"
import { NETWORK } from "../network-columns.ts"
import { type History, type Lease, type NetworkProgress, NetworkRow, type Owner } from "../network-row.ts"
import { all, type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { insertedRows, sql } from "../sql.ts"

/** A new start, if any, and the records that say where it comes from. */
export interface StartChange {
  readonly moveTo: Cursor | null
  readonly records: ReadonlyArray<SourceRecord>
  readonly forget: ReadonlyArray<RecordId>
}

export interface NetworkOperations {
  /**
   * Takes over the network with the next epoch and a new lease. The old lease must be expired or released, belong to
   * the same holder, or belong to a process that has exited. Creates the network's row if it is missing.
   */
  readonly claim: (network: string, lease: Lease) => Effect.Effect<Owner, StorageError | Held>
  /** Extends the lease to `ms` from now. */
  readonly renew: (owner: Owner, ms: number) => Write<void>
  /** Releases the lease, so that another process can claim the network at once. */
  readonly release: (owner: Owner) => Write<void>
  readonly pipeline: (network: string) => Read<NetworkProgress | null>
  /** Stores the resolved start as the first `committed` and checkpoint, unless there is one. */
  readonly begin: (owner: Owner, start: Cursor) => Write<void>
  /** Moves start, `committed` and checkpoint. Changes nothing if a network that has advanced would have to move. */
  readonly changeStart: (owner: Owner, change: StartChange) => Write<void>
  /**
   * How much of the network's past is stored. It is queued with the writes, so that it sees the result of any pruning
   * in progress.
   */
  readonly history: (owner: Owner, journalDepth: number) => Write<History>
  /** Moves the checkpoint forward; at most to `committed`, never back. */
  readonly checkpoint: (owner: Owner, cursor: Cursor) => Write<void>
  /** Records that the network has read all confirmed blocks once. From then on, changes of lists record its head. */
  readonly noteCaughtUp: (owner: Owner) => Write<void>
  /** Whether the network had a payment monitor under 0.13.0 or an earlier release, and has not said since how it reads. */
  readonly keepsReading: (network: string) => Read<boolean>
  readonly endKeptReading: (owner: Owner) => Write<void>
  /** Pauses or resumes the network. The state survives restarts. */
  readonly pause: (owner: Owner, paused: boolean) => Write<void>
  /** Recorded hashes at or before a primary, newest first. */
  readonly anchors: (network: string, atOrBefore: number, limit: number) => Read<ReadonlyArray<Anchor>>
  /** A page of a network's source records, ordered by key and value. */
  readonly records: (
    network: string,
    page: { readonly after: RecordId | null; readonly limit: number },
  ) => Read<ReadonlyArray<SourceRecord>>
}

const a = columnsOf(AnchorEntity)
const r = columnsOf(SourceRecordEntity)
const ANCHOR = rowOf({ primary: a.primaryPos, hash: a.hash })
const RECORD = rowOf({ key: r.key, value: r.value, cursor: cursorIn(r) })

export const networkSql = {
  pipeline: sql`SELECT ${NETWORK} FROM pipelines WHERE network = $1`,
  setCaughtUp: sql`UPDATE pipelines SET caught_up = $2 WHERE network = $1 AND caught_up <> $2`,
  keepsReading: sql`SELECT 1 FROM pipelines WHERE network = $1 AND keeps_reading = 1`,
  endKeptReading: sql`UPDATE pipelines SET keeps_reading = 0 WHERE network = $1`,
  anchors: sql`SELECT ${ANCHOR} FROM anchors WHERE network = $1 AND primary_pos <= $2
    ORDER BY primary_pos DESC LIMIT $3`,
  records: sql`SELECT ${RECORD} FROM source_records
    WHERE network = $1 AND (record_key, value) > ($2, $3) ORDER BY record_key, value LIMIT $4`,
  putRecords: sql`INSERT INTO source_records (network, record_key, value, primary_pos, secondary_pos)
    ${insertedRows("text", "text", "bigint", "bigint")}
    ON CONFLICT (network, record_key, value)
    DO UPDATE SET primary_pos = excluded.primary_pos, secondary_pos = excluded.secondary_pos`,
  forgetRecords: {
    sqlite: `DELETE FROM source_records WHERE network = $1 AND record_key = $2 AND value = $3`,
    postgres: `DELETE FROM source_records WHERE ctid = ANY(ARRAY(
      SELECT n.ctid FROM unnest($2::text[], $3::text[]) u(key, value)
      CROSS JOIN LATERAL (SELECT r.ctid FROM source_records r
        WHERE r.network = $1 AND r.record_key = u.key AND r.value = u.value OFFSET 0) n))`,
  },
}

/** Removes and stores source records. */
export function* keepRecords(
  network: string,
  { records = [], forget = [] }: Partial<Pick<StartChange, "records" | "forget">>,
): Queries<void> {
  yield* run(
    networkSql.forgetRecords,
    network,
    forget.map(({ key }) => key),
    forget.map(({ value }) => value),
  )
  // A statement may change a row only once, so the last duplicate wins.
  const distinct = [...new Map(records.map((record) => [JSON.stringify([record.key, record.value]), record])).values()]
  yield* run(
    networkSql.putRecords,
    network,
    distinct.map(({ key }) => key),
    distinct.map(({ value }) => value),
    distinct.map(({ cursor }) => cursor.primary),
    distinct.map(({ cursor }) => cursor.secondary),
  )
}

/**
 * The operations on networks, except `claim` and `renew`. Each database has its own, because leases go by its clock.
 */
export const networkOperations = ({ read, write }: Database): Omit<NetworkOperations, "claim" | "renew"> => {
  /** A write that needs only the network's row. */
  const update = <A>(operation: string, owner: Owner, change: (network: NetworkRow, now: number) => A): Write<A> =>
    // oxlint-disable-next-line require-yield
    write(operation, owner, function* (network, now) {
      return change(network, now)
    })

  return {
    release: (owner) => update("release", owner, (network) => network.release()),
    begin: (owner, start) => update("begin", owner, (network, now) => network.begin(start, now)),
    history: (owner, journalDepth) => update("history", owner, (network) => network.history(journalDepth)),
    checkpoint: (owner, cursor) =>
      update("checkpoint", owner, (network, now) => network.advanceCheckpoint(cursor, now)),
    pause: (owner, paused) => update("pause", owner, (network) => network.pause(paused)),

    changeStart: (owner, change) =>
      write("changeStart", owner, function* (network, now) {
        if (change.moveTo !== null) {
          if (!network.replaceStart(change.moveTo, now)) return
          yield* run(networkSql.setCaughtUp, network.id, 0)
        }
        yield* keepRecords(network.id, change)
      }),

    noteCaughtUp: (owner) =>
      write("noteCaughtUp", owner, function* ({ id }) {
        yield* run(networkSql.setCaughtUp, id, 1)
      }),

    keepsReading: (network) =>
      read("keepsReading", function* () {
        return (yield* all(networkSql.keepsReading, network)).length > 0
      }),

    endKeptReading: (owner) =>
      write("endKeptReading", owner, function* ({ id }) {
        yield* run(networkSql.endKeptReading, id)
      }),

    pipeline: (network) =>
      read("pipeline", function* () {
        const [row] = yield* NETWORK.all(networkSql.pipeline, network)
        return row === undefined ? null : new NetworkRow(network, row).progress
      }),

    anchors: (network, atOrBefore, limit) =>
      read("anchors", () => ANCHOR.all(networkSql.anchors, network, atOrBefore, limit)),

    records: (network, { after, limit }) =>
      read("records", () => RECORD.all(networkSql.records, network, after?.key ?? "", after?.value ?? "", limit)),
  }
}
