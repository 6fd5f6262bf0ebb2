import { Migration } from "@mikro-orm/migrations"

export const statements = [
  "drop index blockwatcher_events_id",
  "create unique index blockwatcher_events_id on blockwatcher_events (id) where match_id is null",
  "drop index blockwatcher_events_match",
  // An event's id mostly begins with its match's, so only the rest of it is needed to keep the ids unique.
  `create unique index blockwatcher_events_match on blockwatcher_events (match_id, life, replace(id, match_id, ''))
    where match_id is not null`,
]

/**
 * Puts each event into one index of hashes instead of two. In a large table, each entry of such an index changes a page of
 * its own. A program's own store has no events of matches, and so needs no change.
 */
export class EventIndexes extends Migration {
  override up(): void {
    for (const statement of statements) this.addSql(statement)
  }
}
