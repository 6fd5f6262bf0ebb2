import { defineEntity, p } from "@mikro-orm/core"

/** One network of a Stream that is open in some process. `OpenStream` describes the columns. */
export const OpenStreamEntity = defineEntity({
  name: "OpenStream",
  tableName: "open_streams",
  properties: {
    network: p.text().primary(),
    reader: p.text().primary(),
    monitors: p.text(),
    lineage: p.text().nullable(),
    definitions: p.text().nullable(),
    since: p.bigint("number"),
    heldPosition: p.bigint("number").fieldName("held_position").nullable(),
    scanned: p.bigint("number").fieldName("scanned_primary").nullable(),
    scansTo: p.bigint("number").fieldName("last_primary").nullable(),
    until: p.bigint("number").fieldName("open_until"),
  },
})

/** The position of a monitor's last item in the feed of a network that was deleted. The monitor "" has the feed's end. */
export const DeletedFeedEntity = defineEntity({
  name: "DeletedFeed",
  tableName: "deleted_feeds",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    position: p.bigint("number"),
  },
})
