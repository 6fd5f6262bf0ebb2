/*
 * The records of a hold, which model/hold/hold.ts explains. The writes belong to no network, so `read` runs them, and each
 * statement commits by itself. Their order makes sure that a crash between two leaves too much on hold, and never too little.
 */
import { Option, Schema } from "effect"
import { HOLD_CAUSES, type HoldCause, type HoldRecord, type StoredHolds } from "../../model/hold/record.ts"
import { type Hold, holdOf, type ReleasePlan } from "../../model/hold/hold.ts"
import { asksForPayment, MonitorDefinition } from "../../model/resource.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { HoldEntity } from "../entities/holds.ts"
import { MAKES_CHANGING_CALLS } from "../events.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { GREATEST, LEAST, sql } from "../sql.ts"
import { rewindPreviewSql } from "./rewind-preview.ts"

export interface HoldOperations {
  readonly holds: () => Read<StoredHolds>
  /** The hold as the database alone tells it, without a program's actions and plugins. */
  readonly expectedHold: () => Read<Hold | null>
  /** Stores what waits for a record. It can only begin to hold payouts, and only cease to hold networks. */
  readonly updateHold: (record: HoldRecord) => Read<void>
  /** Deletes a record for which nothing has waited. */
  readonly forgetHold: (record: HoldRecord) => Read<void>
  /** Carries out a release. A record that has begun anew since it was read stays as it is. */
  readonly releaseHolds: (plan: ReleasePlan) => Read<void>
  /** Marks networks as held, unless no record holds networks any more. */
  readonly holdNetworks: (networks: ReadonlyArray<string>) => Read<void>
  /** Stores the head that a network sees on resuming, unless it has one. */
  readonly putResumedHead: (network: string, head: number) => Read<void>
  /** The networks whose stored monitors ask for `payment`. It stands in for their ledgers where no monitor is compiled. */
  readonly paymentNetworks: () => Read<ReadonlyArray<string>>
}

const h = columnsOf(HoldEntity)
const RECORD = rowOf({
  ...h,
  cause: h.cause.narrow<HoldCause>(),
  holdsPayouts: h.holdsPayouts.map(Boolean),
  holdsNetworks: h.holdsNetworks.map(Boolean),
  hasReadOn: h.hasReadOn.map(Boolean),
})

const INSERT = `INSERT INTO blockwatcher_holds AS h (cause, began_at, missing_since, holds_payouts, holds_networks, has_read_on)
  VALUES ($1, $2, $3, 0, $4, $5)`

export const holdSql = {
  holds: sql`SELECT ${RECORD} FROM blockwatcher_holds WHERE cause > ''`,
  heldNetworks: sql`SELECT network, is_held, resumed_head FROM pipelines
    WHERE network > '' AND (is_held = 1 OR resumed_head IS NOT NULL)`,
  beginHold: sql`${INSERT} ON CONFLICT (cause) DO UPDATE SET began_at = excluded.began_at,
    missing_since = ${LEAST}(h.missing_since, excluded.missing_since),
    holds_networks = ${GREATEST}(h.holds_networks, excluded.holds_networks)`,
  updateHold: sql`UPDATE blockwatcher_holds
    SET holds_payouts = ${GREATEST}(holds_payouts, $3), holds_networks = ${LEAST}(holds_networks, $4)
    WHERE cause = $1 AND began_at = $2`,
  forgetHold: sql`DELETE FROM blockwatcher_holds WHERE cause = $1 AND began_at = $2 AND holds_payouts = 0`,
  endHold: sql`DELETE FROM blockwatcher_holds WHERE cause = $1 AND began_at = $2`,
  holdNetwork: sql`UPDATE pipelines SET is_held = 1 WHERE network = $1 AND is_held = 0
    AND EXISTS (SELECT 1 FROM blockwatcher_holds WHERE cause > '' AND holds_networks = 1)`,
  resetHeldNetworks: sql`UPDATE pipelines SET is_held = 0, resumed_head = NULL
    WHERE network > '' AND (is_held = 1 OR resumed_head IS NOT NULL)`,
  putResumedHead: sql`UPDATE pipelines SET resumed_head = $2 WHERE network = $1 AND resumed_head IS NULL`,
  // The pattern spares decoding thousands of alarms.
  paymentMonitors: sql`SELECT definition FROM monitors WHERE id > '' AND definition LIKE '%"payment"%'`,
}

export function* readHolds(): Queries<StoredHolds> {
  const found = yield* RECORD.all(holdSql.holds)
  const records = found.toSorted((a, b) => HOLD_CAUSES.indexOf(a.cause) - HOLD_CAUSES.indexOf(b.cause))
  const networks = records.length === 0 ? [] : yield* all<[string, number, number | null]>(holdSql.heldNetworks)
  return {
    records,
    heldNetworks: networks.flatMap(([network, isHeld]) => (isHeld === 1 ? [network] : [])),
    resumedHeads: new Map(networks.flatMap(([network, , head]) => (head === null ? [] : [[network, head]]))),
  }
}

/** Stores a record. If its cause has one already, that begins anew, and keeps the earlier time of loss. */
export function* beginHold(
  cause: HoldCause,
  now: number,
  missingSince: number | null,
  hasReadOn = false,
): Queries<void> {
  // With these causes the networks keep reading, because credits must not stop for a crash or a failover.
  const readsOn = cause === "left_open" || cause === "commits_lost"
  yield* run(holdSql.beginHold, cause, Math.floor(now), missingSince, Number(!readsOn), Number(readsOn || hasReadOn))
}

/** Reads the stored monitors that ask for `payment`. A damaged one is left out, and the server reports it. */
export function* readPaymentMonitors(): Queries<ReadonlyArray<MonitorDefinition>> {
  const parse = Schema.decodeUnknownOption(Schema.fromJsonString(MonitorDefinition))
  const rows = yield* all<[string]>(holdSql.paymentMonitors)
  return rows.flatMap(([text]) => Option.toArray(parse(text))).filter(asksForPayment)
}

function* readPaymentNetworks(): Queries<ReadonlyArray<string>> {
  const enabled = (yield* readPaymentMonitors()).filter((monitor) => monitor.enabled)
  return [...new Set(enabled.map(({ network }) => network))]
}

/**
 * Reads the hold as the database alone tells it, for the commands that run without a server. They cannot see the keys in a
 * program's event store, so any changing call counts as a payout.
 */
export function* readExpectedHold(): Queries<Hold | null> {
  const paysOut = (yield* all(rewindPreviewSql.changingCalls, MAKES_CHANGING_CALLS)).length > 0
  return holdOf(yield* readHolds(), { ledgerNetworks: yield* readPaymentNetworks(), paysOut })
}

function* update({ cause, beganAt, holdsPayouts, holdsNetworks }: HoldRecord): Queries<void> {
  yield* run(holdSql.updateHold, cause, beganAt, Number(holdsPayouts), Number(holdsNetworks))
}

export const holdOperations = ({ read }: Database): HoldOperations => ({
  holds: () => read("holds", readHolds),

  expectedHold: () => read("expectedHold", readExpectedHold),

  updateHold: (record) => read("updateHold", () => update(record)),

  forgetHold: ({ cause, beganAt }) =>
    read("forgetHold", function* () {
      yield* run(holdSql.forgetHold, cause, beganAt)
    }),

  releaseHolds: ({ ends, letsRead }) =>
    read("releaseHolds", function* () {
      for (const record of letsRead) yield* update({ ...record, holdsNetworks: false })
      for (const { cause, beganAt } of ends) yield* run(holdSql.endHold, cause, beganAt)
      // A record that stays marks its networks again.
      if (ends.length + letsRead.length > 0) yield* run(holdSql.resetHeldNetworks)
    }),

  holdNetworks: (networks) =>
    read("holdNetworks", function* () {
      for (const network of networks) yield* run(holdSql.holdNetwork, network)
    }),

  putResumedHead: (network, head) =>
    read("putResumedHead", function* () {
      yield* run(holdSql.putResumedHead, network, head)
    }),

  paymentNetworks: () => read("paymentNetworks", readPaymentNetworks),
})
