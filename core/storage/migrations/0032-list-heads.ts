import { Migration } from "@mikro-orm/migrations"

export const statements = [
  "alter table list_marks add column is_backdated integer not null default 0",
  "alter table list_marks add column changed_at bigint",
  "alter table list_marks add column min_head bigint",
  "alter table list_marks add column max_head bigint",
  "alter table pipelines add column caught_up integer not null default 0",
]

/** Lets a change of a list record the chain's head. Earlier changes record none, and so keep their meaning. */
export class ListHeads extends Migration {
  override up(): void {
    for (const statement of statements) this.addSql(statement)
    // Whether a network has caught up was not stored. Assuming so loses no deposit.
    this.addSql("update pipelines set caught_up = 1 where minted_primary is not null")
  }
}
