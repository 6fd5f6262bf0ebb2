import { Migration } from "@mikro-orm/migrations"

/**
 * Changes no table. It keeps 0.7.0 to 0.12.0, which share one format, from opening the database, so that no process has to
 * write what they can read.
 */
export class Lockout extends Migration {
  override up(): void {}
}
