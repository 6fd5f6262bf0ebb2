import { Migration } from "@mikro-orm/migrations"

export const statements = [
  "alter table monitors add column missed_from bigint",
  "alter table monitors add column missed_to bigint",
]

/** Records the blocks that were read before a monitor was added. For existing monitors that is unknown, so they miss none. */
export class MissedBlocks extends Migration {
  override up(): void {
    for (const statement of statements) this.addSql(statement)
  }
}
