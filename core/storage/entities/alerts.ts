import { defineEntity, p } from "@mikro-orm/core"

/** The alerts of one revision of a monitor, or of a backfill. */
export const AlertSeriesEntity = defineEntity({
  name: "AlertSeries",
  tableName: "alert_series",
  properties: {
    network: p.text().primary(),
    series: p.bigint("number").primary(),
    monitor: p.text(),
    revision: p.text(),
    expectsKeys: p.integer().fieldName("expects_keys"),
    listVersion: p.bigint("number").fieldName("list_version"),
    endReason: p.text().fieldName("end_reason").nullable(),
    endPrimary: p.bigint("number").fieldName("end_primary").nullable(),
  },
})

/** The state of an alert key from a cursor on. */
export const AlertStateEntity = defineEntity({
  name: "AlertState",
  tableName: "alert_states",
  properties: {
    network: p.text().primary(),
    series: p.bigint("number").primary(),
    gateKey: p.text().fieldName("gate_key").primary(),
    primaryPos: p.bigint("number").fieldName("primary_pos").primary(),
    secondaryPos: p.bigint("number").fieldName("secondary_pos").primary(),
    seenPrimary: p.bigint("number").fieldName("seen_primary"),
    seenSecondary: p.bigint("number").fieldName("seen_secondary"),
    since: p.bigint("number").nullable(),
    opened: p.text().nullable(),
    firing: p.text().nullable(),
    status: p.text(),
    lastPrimary: p.bigint("number").fieldName("last_primary"),
    lastSecondary: p.bigint("number").fieldName("last_secondary"),
    expires: p.bigint("number").nullable(),
    silenced: p.text().nullable(),
    reminders: p.bigint("number").nullable(),
    remindedAt: p.bigint("number").fieldName("reminded_at").nullable(),
    acknowledgement: p.text().nullable(),
  },
})

/** A reminder of a firing alert, with what a rollback needs to undo it. */
export const AlertReminderEntity = defineEntity({
  name: "AlertReminder",
  tableName: "alert_reminders",
  properties: {
    network: p.text().primary(),
    primaryPos: p.bigint("number").fieldName("primary_pos").primary(),
    series: p.bigint("number").primary(),
    gateKey: p.text().fieldName("gate_key").primary(),
    firedPrimary: p.bigint("number").fieldName("fired_primary"),
    firedSecondary: p.bigint("number").fieldName("fired_secondary"),
    reminder: p.bigint("number"),
    previousAt: p.bigint("number").fieldName("previous_at"),
  },
})

/** What a destination needs to correct or resolve a message that it has sent. */
export const ReceiptEntity = defineEntity({
  name: "Receipt",
  tableName: "receipts",
  properties: {
    network: p.text().primary(),
    sink: p.text().primary(),
    receiptKey: p.text().fieldName("receipt_key").primary(),
    life: p.bigint("number").primary(),
    status: p.text(),
    alertKey: p.text().fieldName("alert_key").nullable(),
    value: p.text().nullable(),
    monitor: p.text(),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    matchPk: p.bigint("number").fieldName("match_pk"),
    seq: p.bigint("number"),
    lastsUntil: p.bigint("number").fieldName("lasts_until").nullable(),
  },
})

/** An alert that a receiver has been told of, and whose end it has not. */
export const OpenIncidentEntity = defineEntity({
  name: "OpenIncident",
  tableName: "open_incidents",
  properties: {
    network: p.text().primary(),
    sink: p.text().primary(),
    receiver: p.text().primary(),
    alertId: p.text().fieldName("alert_id").primary(),
    monitor: p.text(),
  },
})

/** An alert about faults, or the sign of life of a process that sends them. */
export const FaultAlertEntity = defineEntity({
  name: "FaultAlert",
  tableName: "blockwatcher_fault_alerts",
  properties: { slot: p.text().primary(), holder: p.text(), state: p.text() },
})
